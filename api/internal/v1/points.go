package v1

import (
	"cmp"
	"fmt"
	"net/http"
	"slices"
	"time"

	"github.com/lockstep-storage/lockstep/api/client"
	"github.com/lockstep-storage/lockstep/api/internal/cover"
	"github.com/lockstep-storage/lockstep/api/internal/web"
	"github.com/lockstep-storage/lockstep/fsm"
	"github.com/lockstep-storage/lockstep/fsm/explain"
)

func (h *Handlers) pointRoutes() []web.Route {
	const (
		get     = http.MethodGet
		post    = http.MethodPost
		done    = http.StatusNoContent
		cluster = "/v1/clusters/:name/points"
	)
	mayRead := web.Needs("lockstep:points:get")
	mayRestore := web.Needs("lockstep:points:restore")
	return []web.Route{
		{Method: get, Path: "/v1/copies", Access: web.Needs("volume:get_all"), Waits: true, Handle: shown(h.listCopies)},
		{Method: get, Path: "/v1/points", Access: mayRead, Waits: true, Handle: shown(h.listPoints)},
		{Method: get, Path: cluster, Access: web.Needs("lockstep:clusters:get"), Handle: shown(h.showPointStatus)},
		{Method: http.MethodPut, Path: cluster, Access: web.Needs("lockstep:points:set"), Handle: h.setPointPolicy},
		{Method: get, Path: cluster + "/:set/rollback", Access: mayRead, Handle: shown(showRollback)},
		{Method: post, Path: cluster + "/:set/rollback", Access: mayRestore, Waits: true, Handle: h.restorePoint},
		{Method: post, Path: cluster + "/:set/unlock", Access: mayRestore, Waits: true, Done: done, Handle: h.unlockRestored},
		{Method: post, Path: cluster + "/:set/copies", Access: web.Needs("lockstep:points:copy"), Handle: h.copyPoint},
		{Method: http.MethodDelete, Path: cluster + "/:set/kept/:point", Access: web.Needs("lockstep:points:discard"), Done: done, Handle: discardKeptWrites},
		{Method: http.MethodDelete, Path: cluster + "/:set/history", Access: web.Needs("lockstep:points:discard"), Done: done, Handle: discardHistory},
	}
}

// showPointStatus answers GET /v1/clusters/{name}/points.
func (h *Handlers) showPointStatus(x *web.Exchange) (any, error) {
	cluster := x.Param("name")
	if err := knownCluster(x, cluster); err != nil {
		return nil, err
	}
	status := cover.PointStatus(x.State, cluster, x.State.PointSets(cluster), time.Now())
	for _, set := range setsNamedIn(&status) {
		if name := h.instanceName(x.State, set); name != "" {
			status.Names = append(status.Names, client.SetName{Set: set, Name: name})
		}
	}
	return status, nil
}

// setsNamedIn returns the IDs of the sets that a status mentions, sorted.
func setsNamedIn(status *client.PointStatus) (sets []string) {
	for _, site := range status.Sites {
		sets = append(sets, site.AwaitedSet)
		for _, gap := range site.Gaps {
			sets = append(sets, gap.Sets...)
		}
	}
	if gap := status.HistoryGap; gap != nil {
		sets = append(sets, gap.Sets...)
	}
	for _, r := range status.Open {
		sets = append(sets, r.Set)
	}
	for _, p := range status.Kept.Points {
		sets = append(sets, p.Set)
	}
	slices.Sort(sets)
	return slices.Compact(sets)
}

// setPointPolicy answers PUT /v1/clusters/{name}/points.
func (h *Handlers) setPointPolicy(x *web.Exchange) error {
	var asked client.PointPolicy
	if err := x.Decode(h.schemas, "points_set", &asked); err != nil {
		return err
	}
	if asked == (client.PointPolicy{}) {
		return web.BadRequest("The request changes nothing: give recovery, interval, history, rate, hold or saved.")
	}
	cluster := x.Param("name")
	if err := knownCluster(x, cluster); err != nil {
		return err
	}

	policy := x.State.ClusterPoints(cluster).Policy
	policy.Recovery = cmp.Or(fsm.RecoveryChoice(asked.Recovery), policy.Recovery)
	policy.Rate = cmp.Or(asked.Rate, policy.Rate)
	policy.Hold = *cmp.Or(asked.Hold, &policy.Hold)
	if asked.Saved != nil {
		policy.Saved = cmp.Or(*asked.Saved, fsm.NoSavedPoints)
	}
	err := cmp.Or(
		changeSpan(&policy.Interval, "interval", asked.Interval, client.PointIntervalAuto),
		changeSpan(&policy.History, "history", asked.History, client.PointHistoryOff),
	)
	if err != nil {
		return err
	}

	cmd := fsm.SetPointPolicy{Cluster: cluster, Policy: policy, RequestedBy: x.Requester()}
	cmd.Pins = asked.Hold != nil && *asked.Hold && x.State.Supports(fsm.SetPointPolicy{Pins: true}) == nil
	if err := x.Commit(cluster, cmd); err != nil {
		return err
	}
	return x.Show(h.showPointStatus)
}

// changeSpan sets a duration, unless text is empty. The word given as zero, such as "off", sets it to 0.
func changeSpan(span *time.Duration, field, text, zero string) (err error) {
	switch text {
	case "":
	case zero:
		*span = 0
	default:
		*span, err = spanOf(field, text)
	}
	return err
}

// momentOf returns the time up to which a request selects recovery points, or 0.
func momentOf(text string) (fsm.Time, error) {
	if text == "" {
		return 0, nil
	}
	at, err := time.Parse(time.RFC3339, text)
	switch {
	case err != nil || at.Unix() <= 0:
		return 0, web.FieldFault("point", text, fmt.Sprintf("point %q must be a time such as 2027-01-31T14:05:00Z.", web.Cut(text)))
	case time.Until(at) > client.PointClockSkew:
		return 0, web.FieldFault("point", text, fmt.Sprintf("point %s is in the future: give an earlier time, in UTC.", explain.Clock(at)))
	}
	return fsm.TimeOf(at), nil
}

// historyOf returns the history that the path of a request names.
func historyOf(x *web.Exchange) (fsm.PointHistory, error) {
	if err := knownCluster(x, x.Param("name")); err != nil {
		return fsm.PointHistory{}, err
	}
	return x.State.PointHistory(x.Param("name"), x.Param("set")), nil
}

func noPoint(h *fsm.PointHistory, id string) error {
	return &fsm.Refusal{Code: fsm.ErrNotFound, Reason: fsm.PointNotFound, Field: "point", Value: web.Cut(id), Args: []string{web.Cut(h.Set)}}
}

// copyPoint answers POST /v1/clusters/{name}/points/{set}/copies.
func (h *Handlers) copyPoint(x *web.Exchange) error {
	var asked client.PointCopy
	if err := x.Decode(h.schemas, "points_copy", &asked); err != nil {
		return err
	}

	id := x.NewID("volume")
	if !x.Repeated {
		history, err := historyOf(x)
		if err != nil {
			return err
		}
		from := fsm.PointSource{VolumeID: asked.VolumeID, ID: asked.Point}
		v, err := volumeFromPoint(x, &history, from)
		if err != nil {
			return err
		}
		v.ID = id
		if err := x.Commit(id, fsm.RescueVolume{Volume: v, Point: from, Owner: askingOwner(x)}); err != nil {
			return err
		}
	}

	return x.JSON(http.StatusAccepted, client.NewVolume{VolumeID: id})
}

// volumeFromPoint returns the new volume for the data that a volume had at a point.
func volumeFromPoint(x *web.Exchange, history *fsm.PointHistory, from fsm.PointSource) (fsm.Volume, error) {
	p, exists := history.Point(from.ID)
	if !exists {
		return fsm.Volume{}, noPoint(history, from.ID)
	}
	d, covered := p.Disk(from.VolumeID)
	if !covered {
		return fsm.Volume{}, notFound("volume_id", from.VolumeID,
			fmt.Sprintf("the recovery point %s has no volume %q; type: lockstep points list %s", p.ID, web.Cut(from.VolumeID), history.Set))
	}

	original, _ := x.State.Volume(d.VolumeID)
	name := explain.VolumeName(&original)
	switch {
	case original.Disk != nil:
		original = fsm.Volume{Bootable: isRootDisk(&original)}
	case original.ProjectID != d.ProjectID: // the former owner gets nothing that the new one has written
		original = fsm.Volume{Bootable: original.Bootable, VolumeType: original.VolumeType}
		name = ""
	}
	if original.VolumeType == "" {
		original.VolumeType = replicatedTypeFor(x.State, history.Cluster, d.ProjectID)
	}
	original.ProjectID = d.ProjectID
	original.Size = d.Size
	original.KeyID = d.KeyID

	v := likeOriginal(x, &original, "")
	v.Cluster = history.Cluster
	v.Name = fmt.Sprintf("%.230s-%s", cmp.Or(name, d.VolumeID), p.At.Time().UTC().Format("20060102-150405"))
	source := rescueSource{
		id:          fmt.Sprintf("point/%.64s/%.100s", p.ID, d.VolumeID),
		description: fmt.Sprintf("%.100s at the recovery point of %s", d.VolumeID, explain.Clock(p.At.Time())),
	}
	replicateRescued(x.State, &v)
	source.recordIn(&v)
	return v, nil
}

// discardKeptWrites answers DELETE /v1/clusters/{name}/points/{set}/kept/{point}.
func discardKeptWrites(x *web.Exchange) error {
	cmd := fsm.DiscardKeptWrites{Cluster: x.Param("name"), Set: x.Param("set"), Point: x.Param("point"), Owner: askingOwner(x)}
	return commitChange(x, cmd.Point, cmd)
}

// discardHistory answers DELETE /v1/clusters/{name}/points/{set}/history.
func discardHistory(x *web.Exchange) error {
	cmd := fsm.DiscardHistory{Cluster: x.Param("name"), Set: x.Param("set"), Owner: askingOwner(x)}
	return commitChange(x, cmd.Set, cmd)
}
