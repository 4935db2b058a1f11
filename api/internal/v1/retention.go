package v1

import (
	"cmp"
	"fmt"
	"net/http"
	"slices"
	"time"

	"github.com/lockstep-storage/lockstep/api/client"
	"github.com/lockstep-storage/lockstep/api/internal/web"
	"github.com/lockstep-storage/lockstep/fsm"
	"github.com/lockstep-storage/lockstep/fsm/explain"
	"github.com/lockstep-storage/lockstep/fsm/preflight"
)

func (h *Handlers) retentionRoutes() []web.Route {
	const (
		get  = http.MethodGet
		post = http.MethodPost
		del  = http.MethodDelete
		done = http.StatusNoContent
	)

	mayRead := web.Needs("lockstep:deleted_volumes:get")
	maySet := web.Needs("lockstep:retention:set")
	mayRestore := web.Needs("lockstep:deleted_volumes:restore")
	mayPurge := web.Needs("lockstep:deleted_volumes:purge")

	return []web.Route{
		{Method: get, Path: "/v1/retention", Access: mayRead, Handle: shown(showRetention)},
		{Method: http.MethodPut, Path: "/v1/retention", Access: maySet, Handle: h.setRetention},
		{Method: get, Path: "/v1/retention/changes", Access: mayRead, Handle: shown(listDelayedChanges)},
		{Method: del, Path: "/v1/retention/changes", Access: maySet, Done: done, Handle: cancelDelayedChanges},
		{Method: get, Path: "/v1/deleted-volumes", Access: mayRead, Handle: shown(listDeletedVolumes)},
		{Method: post, Path: "/v1/deleted-volumes/:id/restore", Access: mayRestore, Done: done, Handle: restoreDeletedVolume},
		{Method: del, Path: "/v1/deleted-volumes/:id", Access: mayPurge, Done: done, Handle: purgeDeletedVolume},
		{Method: get, Path: "/v1/deleted-backups", Access: mayRead, Handle: shown(listDeletedBackups)},
		{Method: post, Path: "/v1/deleted-backups/:id/restore", Access: mayRestore, Done: done, Handle: restoreDeletedBackup},
		{Method: del, Path: "/v1/deleted-backups/:id", Access: mayPurge, Done: done, Handle: purgeDeletedBackup},
	}
}

// showRetention answers GET /v1/retention.
func showRetention(x *web.Exchange) (any, error) {
	if err := x.EnsureFresh(); err != nil {
		return nil, err
	}
	return retentionOf(x.State), nil
}

func retentionOf(state *fsm.State) client.Retention {
	policy := state.RetentionPolicy()
	view := client.Retention{
		Scope: string(policy.Scope), Period: policy.Period.String(), Limit: client.RetainUnlimited, Lock: client.RetentionUnlocked,
	}
	if policy.WithinQuota {
		view.Limit = client.RetainWithinQuota
	}
	if policy.WithinPool {
		view.Limit = client.RetainWithinPool
	}
	if policy.Lock > 0 {
		view.Lock = policy.Lock.String()
	}
	if longer := policy.PeriodAfterZoneChange(); longer > policy.Period {
		view.ZoneChangedPeriod = longer.String()
	}
	return view
}

// setRetention answers PUT /v1/retention.
func (h *Handlers) setRetention(x *web.Exchange) error {
	var asked client.Retention
	if err := x.Decode(h.schemas, "retention_set", &asked); err != nil {
		return err
	}
	cmd, err := retentionChange(asked)
	if err := cmp.Or(err, x.EnsureFresh()); err != nil {
		return err
	}

	cmd.RequestedBy = x.Requester()
	if err := x.Commit("the retention policy", cmd); err != nil {
		return err
	}
	return x.JSON(http.StatusOK, retentionOf(x.State))
}

func retentionChange(asked client.Retention) (fsm.SetRetention, error) {
	cmd := fsm.SetRetention{Policy: fsm.RetentionPolicy{Scope: fsm.RetentionScope(asked.Scope)}}
	period, err := durationOf("period", asked.Period)
	switch {
	case err != nil:
		return cmd, err
	case cmp.Or(asked.Scope, asked.Period, asked.Limit, asked.Lock) == "":
		return cmd, web.BadRequest("The request changes nothing: give scope, period, limit or lock.")
	case period != nil && *period == 0:
		return cmd, web.FieldFault("period", asked.Period, "period must not be zero: to turn retention off, set scope to none.")
	case period != nil:
		cmd.Policy.Period = *period
	}

	if asked.Limit != "" {
		cmd.WithinQuota = new(asked.Limit == client.RetainWithinQuota)
		cmd.WithinPool = new(asked.Limit == client.RetainWithinPool)
	}

	if asked.Lock == client.RetentionUnlocked {
		cmd.Lock = new(time.Duration)
		return cmd, nil
	}
	cmd.Lock, err = durationOf("lock", asked.Lock)
	return cmd, err
}

// listDelayedChanges answers GET /v1/retention/changes.
func listDelayedChanges(x *web.Exchange) (any, error) {
	if err := x.EnsureFresh(); err != nil {
		return nil, err
	}
	now := time.Now().UTC().Truncate(time.Second)
	views := []client.DelayedChange{}
	for c := range x.State.DelayedChanges() {
		views = append(views, client.DelayedChange{
			Kind: string(c.Kind), Subject: c.Subject, Description: describeChange(x, c),
			RequestedBy: c.RequestedBy, RequestedAt: c.RequestedAt.Time(), DueAt: dueAt(x.State, c, now),
		})
	}
	slices.SortStableFunc(views, func(a, b client.DelayedChange) int { return a.DueAt.Compare(b.DueAt) })
	return client.DelayedChangeList{Changes: views}, nil
}

// describeChange adds the names of volumes and types to the description of a change.
func describeChange(x *web.Exchange, c fsm.DelayedChange) string {
	if t, exists := x.State.VolumeType(c.Schedule.TypeID); exists {
		c.Schedule.TypeID = t.Name
	}
	c.Schedule.VolumeID = volumeWithName(x, c.Schedule.VolumeID)
	switch c.Kind {
	case fsm.ChangePurgeVolume:
		c.Subject = volumeWithName(x, c.Subject)
	case fsm.ChangePurgeBackup, fsm.ChangeForgetBackup:
		b, _ := x.State.VolumeBackup(c.Subject)
		if name := visibleVolumeName(x, b.VolumeID); name != "" {
			c.Subject += fmt.Sprintf(" of volume %q", name)
		}
	case fsm.ChangeSetRetention, fsm.ChangeSetPoints, fsm.ChangeSetSchedule, fsm.ChangeDeleteSchedule, fsm.ChangeUnfollowVolume:
	}
	return explain.DelayedChange(c)
}

// volumeWithName keeps the id and quotes the name, because tenants choose names.
func volumeWithName(x *web.Exchange, id string) string {
	if name := visibleVolumeName(x, id); name != "" {
		return fmt.Sprintf("%s (%q)", id, name)
	}
	return id
}

// visibleVolumeName is empty if the volume is gone, or if the caller may not see it.
func visibleVolumeName(x *web.Exchange, id string) string {
	if v, _ := x.State.Volume(id); x.Sees(v.ProjectID) {
		return explain.VolumeName(&v)
	}
	return ""
}

// dueAt estimates when a delayed change takes effect. A volume that expires earlier is purged then.
func dueAt(state *fsm.State, c fsm.DelayedChange, now time.Time) time.Time {
	due := state.DueAt(c, fsm.TimeOf(now)).Time().Truncate(time.Second)
	v, known := state.Volume(c.Subject)
	if c.Kind != fsm.ChangePurgeVolume || !known {
		return due
	}
	expiry := state.ExpiryOf(&v, fsm.TimeOf(now)).Time()
	if !expiry.IsZero() && expiry.Before(due) {
		return expiry
	}
	return due
}

// cancelDelayedChanges answers DELETE /v1/retention/changes.
func cancelDelayedChanges(x *web.Exchange) error {
	if err := x.Commit("the delayed changes", fsm.CancelDelayedChanges{}); err != nil {
		return err
	}
	x.WriteHeader(http.StatusNoContent)
	return nil
}

// retentionStatus returns what the status says about retention.
func retentionStatus(state *fsm.State) client.RetentionStatus {
	status := client.RetentionStatus{DelayedChanges: state.DelayedChangeCount()}
	for cl := range state.Clusters() {
		status.SizeInFullPools += preflight.RetainedInFullPools(state, cl.Name)
	}
	return status
}
