package ui

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"time"

	"github.com/google/uuid"

	"github.com/lockstep-storage/lockstep/api/client"
	"github.com/lockstep-storage/lockstep/api/internal/web"
	"github.com/lockstep-storage/lockstep/api/operator/advice"
	"github.com/lockstep-storage/lockstep/api/operator/copies"
)

const (
	mayListPoints   = "lockstep:points:get"
	mayRestorePoint = "lockstep:points:restore"
	mayCopyPoint    = "lockstep:points:copy"
	mayUndelete     = "lockstep:deleted_volumes:restore"
)

// The form of a restore waits for its rollback.
const (
	restoreTime      = 15 * time.Minute
	restoreLookEvery = 500 * time.Millisecond
)

// copyForm is an [action] on one copy of a subject.
type copyForm struct {
	action  client.CopyAction
	policy  string
	propose func(ctx context.Context, c *client.Client, list client.CopyList, id string) (proposal, error)
}

func copyForms() []copyForm {
	return []copyForm{
		{client.ActionRestorePoint, mayRestorePoint, ofPoint(proposeRestore)},
		{client.ActionCopyPoint, mayCopyPoint, ofPoint(proposePointCopy)},
		{client.ActionDiscardKept, "lockstep:points:discard", ofPoint(proposeDiscard)},
		{client.ActionRestoreSnapshot, "volume:create", ofListed(client.ActionRestoreSnapshot, proposeNewVolume)},
		{client.ActionRestoreBackup, "backup:restore", ofListed(client.ActionRestoreBackup, proposeNewVolume)},
		{client.ActionUndeleteBackup, mayUndelete, ofListed(client.ActionUndeleteBackup, proposeUndeletion)},
		{client.ActionUndeleteVolume, mayUndelete, ofListed(client.ActionUndeleteVolume, proposeUndeletion)},
	}
}

func copyFormPath(subject string, action client.CopyAction, id string) string {
	return copiesPath(subject) + "/" + string(action) + "/" + url.PathEscape(id)
}

// routes returns the routes of the form, for users who have its policy and another.
func (f copyForm) routes(h *Handlers, other string) []web.Route {
	path := root + "/copies/:id/" + string(f.action) + "/:copy"
	access := web.Needs(other, f.policy)
	open := func(x *web.Exchange) error {
		return h.askAction(x, f.actionFor(x), &filled{Key: uuid.NewString()}, http.StatusOK)
	}
	send := func(x *web.Exchange, values url.Values) error { return h.sendAction(x, f.actionFor(x), values) }
	return []web.Route{
		{Method: http.MethodGet, Path: path, Access: access, Handle: open},
		{Method: http.MethodPost, Path: path, Access: access, Handle: change(send)},
	}
}

// actionFor returns the action on the copy that the path of a request names.
func (f copyForm) actionFor(x *web.Exchange) action {
	subject := x.Param("id")
	id := x.Param("copy")
	propose := func(ctx context.Context, c *client.Client, _ advice.Task) (proposal, error) {
		list, err := c.Copies(ctx, subject)
		if err != nil {
			return proposal{}, err
		}
		list.Name = cmp.Or(strings.TrimSpace(list.Name), list.Subject)
		p, err := f.propose(ctx, c, list, id)
		p.Back = cmp.Or(p.Back, copiesPath(list.Subject))
		return p, err
	}
	path := strings.TrimPrefix(copyFormPath(subject, f.action, id), root)
	return action{path: path, label: copies.WayOf(f.action, client.Copy{}).Label, policy: f.policy, propose: propose}
}

// chooseTime answers GET /ui/copies/{id}/at. It leads to a form with a fixed time, because "2h" would select
// another point by the time that the user sends the form.
func chooseTime(x *web.Exchange) error {
	at, err := client.ParseMoment(x.Query.Get("time"), time.Now())
	if err != nil {
		return web.BadRequest("The time %q %s. Go back, and correct it.", web.Cut(x.Query.Get("time")), err)
	}
	action := client.ActionRestorePoint
	if x.Query.Has("copy") {
		action = client.ActionCopyPoint
	}
	return redirect(x, copyFormPath(x.Param("id"), action, at.Format(time.RFC3339Nano)))
}

// ofPoint returns the proposal for the point with an ID, or for the one that stands for a time.
func ofPoint(propose func(p copies.Choice, name string) proposal) func(context.Context, *client.Client, client.CopyList, string) (proposal, error) {
	return func(ctx context.Context, c *client.Client, list client.CopyList, id string) (proposal, error) {
		chosen, err := findPoints(ctx, c, list.Subject, id)
		switch {
		case err != nil:
			return proposal{}, err
		case len(chosen) == 0:
			return nothingToDo("", "%s has no recovery point for %s. Choose one from its list.", list.Name, web.Cut(id))
		case len(chosen) > 1:
			return nothingToDo("", "%s has recovery points in several clusters. Choose one from its list.", list.Name)
		}
		return propose(chosen[0], list.Name), nil
	}
}

func findPoints(ctx context.Context, c *client.Client, subject, id string) ([]copies.Choice, error) {
	if at, err := time.Parse(time.RFC3339Nano, id); err == nil {
		return copies.UpTo(ctx, c, subject, at)
	}
	found, err := c.Points(ctx, subject)
	return copies.Discardable(found, id), err
}

// consent returns a checkbox without which a form is refused.
func consent(name, label, text string) field {
	return field{Name: name, Label: label, Options: []string{text}, Several: true}
}

func gapConsent(p copies.Choice) []field {
	if p.GapWarning() == "" {
		return nil
	}
	return []field{consent("allow_gap", "Gap in the history", "Use the much older point")}
}

// momentOfPoint does not change when the point is renewed, which would outdate a form that shows it.
func momentOfPoint(p copies.Choice) string { return moment(p.Since()) }

func proposeRestore(p copies.Choice, name string) proposal {
	if err := p.CheckVolume(); err != nil {
		return proposal{Question: capital(err.Error())}
	}
	fields := gapConsent(p)
	if p.IsPartial() {
		fields = append(fields, consent("allow_partial", "Missing disks", "Restore the other disks"))
	}
	return proposal{
		Question: "Return " + name + " to the recovery point " + copies.ShortPointID(p.ID) + "?",
		Stakes:   append(p.RestoreStakes(momentOfPoint(p)), "The next page loads when the disks have returned."),
		Fields:   fields,
		Confirm:  name,
		Verb:     "Restore",
		unseen:   lastRollbackOf(p.History),
		do: func(s submission) error {
			return s.x.Outlast(restoreTime, func(func() bool) error { return restore(s.x.Context(), s, p) })
		},
	}
}

// lastRollbackOf changes when a rollback begins or ends. So an old form cannot undo what was written since.
func lastRollbackOf(h client.PointHistory) string {
	if h.Rollback == nil {
		return ""
	}
	return fmt.Sprint(h.Rollback.KeptAs, len(h.Rollback.Remaining) > 0)
}

// restore begins a rollback or joins it, waits for its end, and releases Nova's locks.
func restore(ctx context.Context, s submission, p copies.Choice) error {
	c, err := s.apiFor("rollback")
	if err != nil {
		return err
	}
	begun, err := c.RestorePoint(ctx, p.History, p.Point)
	if err != nil {
		return err
	}

	ended, err := awaitRollback(ctx, c, p, begun)
	if err != nil {
		return objection(http.StatusConflict, "%s", err)
	}
	if c, err = s.apiFor("unlock"); err != nil {
		return err
	}
	if err := p.Finish(ctx, c, ended); err != nil {
		return objection(http.StatusConflict, "%s", strings.ReplaceAll(err.Error(), "\n", "; "))
	}
	return nil
}

// awaitRollback returns a rollback once it has ended. It gives up when a try fails for a new cause, so that the user
// learns of it.
func awaitRollback(ctx context.Context, c *client.Client, p copies.Choice, begun client.Rollback) (client.Rollback, error) {
	const next = "the instance stays locked until its disks have returned"
	ticker := time.NewTicker(restoreLookEvery)
	defer ticker.Stop()
	for {
		now, err := p.Progress(ctx, c, begun)
		switch {
		case client.Passing(err), client.IdentityUnavailable(err), ctx.Err() != nil: // the rollback continues
		case err != nil || len(now.Remaining) == 0:
			return now, err
		case now.Problem != "" && now.Problem != begun.Problem:
			return now, fmt.Errorf("%s; the members keep trying, and %s", advice.RollbackProgress(now), next)
		}
		select {
		case <-ticker.C:
		case <-ctx.Done():
			return now, errors.New("the restore continues, and " + next)
		}
	}
}

func proposePointCopy(p copies.Choice, name string) proposal {
	if len(p.Disks) == 0 {
		return proposal{Question: "The data of that recovery point has gone with its volumes. Choose another."}
	}
	stakes := []string{"Each disk that you choose becomes a new volume, with the data of " + momentOfPoint(p) + ". " +
		"It belongs to the project that had the disk then, and may exceed its quota. The instance is not modified."}
	if warning := p.GapWarning(); warning != "" {
		stakes = append(stakes, capital(warning)+".")
	}
	if missing := p.MissingDisks(); len(missing) > 0 {
		stakes = append(stakes, "The point has no data of these disks: "+p.DiskNames(missing)+".")
	}

	disks := field{Name: "disk", Label: "Disks", Several: true}
	for _, d := range p.Disks {
		option := fmt.Sprintf("%s, %d GiB", d.VolumeID, d.Size)
		if name := copies.DiskName(d); name != d.VolumeID {
			option = name + ": " + option
		}
		disks.Options = append(disks.Options, option)
	}
	return proposal{
		Question: "Copy the recovery point " + copies.ShortPointID(p.ID) + " of " + name + " to new volumes?",
		Stakes:   stakes,
		Fields:   append([]field{disks}, gapConsent(p)...),
		Verb:     "Copy",
		do: func(s submission) error {
			s.Back = rescuesPath(p.History.Cluster)
			return copyDisks(s, p, disks)
		},
	}
}

// copyDisks copies the chosen disks. One that is refused does not stop the others.
func copyDisks(s submission, p copies.Choice, disks field) error {
	var problems []string
	for i, d := range p.Disks {
		if !s.Chose(disks.Name, disks.Options[i]) {
			continue
		}
		c, err := s.apiFor(d.VolumeID)
		if err != nil {
			return err
		}

		// An unanswered request keeps the key of the form, so that a repeat makes no second volume.
		_, err = c.CopyPoint(s.x.Context(), p.History, p.ID, d.VolumeID)
		if whyUnanswered(err) != "" {
			return err
		}
		if err != nil {
			problems = append(problems, copies.DiskName(d)+": "+err.Error())
		}
	}
	if len(problems) == 0 {
		return nil
	}
	chosen := len(s.Values[disks.Name])
	return objection(http.StatusConflict, "%d of %d copies have begun. %s.", chosen-len(problems), chosen, strings.Join(problems, "; "))
}

func proposeDiscard(p copies.Choice, name string) proposal {
	id := copies.ShortPointID(p.ID)
	if p.WhatStays() == "" {
		return proposal{Question: "The recovery point " + id + " has no kept writes, so it cannot be discarded."}
	}
	return proposal{
		Question: "Discard " + p.WhatStays() + " of " + name + "?",
		Stakes:   []string{p.DiscardStakes(name)},
		Confirm:  id,
		Verb:     "Discard",
		do:       func(s submission) error { return s.api.DiscardKeptWrites(s.x.Context(), p.History, p.ID) },
	}
}

// ofListed returns the proposal for the copy with an ID, if the list still allows an action on it.
func ofListed(action client.CopyAction, propose func(client.Copy) proposal) func(context.Context, *client.Client, client.CopyList, string) (proposal, error) {
	return func(_ context.Context, _ *client.Client, list client.CopyList, id string) (proposal, error) {
		at := slices.IndexFunc(list.Copies, func(c client.Copy) bool { return c.ID == id && slices.Contains(c.Actions, action) })
		if at < 0 {
			return nothingToDo("", "%s has no copy %s that allows this. Choose one from its list.", list.Name, web.Cut(id))
		}
		return propose(list.Copies[at]), nil
	}
}

func proposeNewVolume(c client.Copy) proposal {
	return proposal{
		Question: fmt.Sprintf("Copy the %s of %s to a new volume?", copies.Kind(c.Kind), copies.Disks(c)),
		Stakes:   []string{fmt.Sprintf("The new volume has the data of %s, and takes %d GiB of your own project's quota.", moment(c.At), c.Disks[0].Size)},
		Fields:   []field{{Name: "name", Label: "Name of the new volume"}},
		Verb:     "Copy",
		do: func(s submission) (err error) {
			var created client.Volume
			if c.Kind == client.CopyBackup {
				created.ID, err = s.api.RestoreVolume(s.x.Context(), c.ID, client.VolumeRestore{Name: s.Text("name")})
			} else {
				created, err = s.api.CreateVolume(s.x.Context(), client.VolumeRequest{Name: s.Text("name"), Size: c.Disks[0].Size, SnapshotID: c.ID})
			}
			s.Back = volumePath(created.ID)
			return err
		},
	}
}

func proposeUndeletion(c client.Copy) proposal {
	stakes := "It returns to project " + c.Disks[0].ProjectID + " with the same ID, even beyond the quota."
	undelete := (*client.Client).RestoreDeletedBackup
	if c.Kind == client.CopyDeletedVolume {
		stakes += " A volume that was deleted with its group brings back the whole group."
		undelete = (*client.Client).RestoreDeletedVolume
	}
	return proposal{
		Question: fmt.Sprintf("Give the %s %s back to its project?", copies.Kind(c.Kind), c.ID),
		Stakes:   []string{stakes},
		Items:    []string{copies.Disks(c) + ", with the data of " + moment(c.At)},
		Verb:     "Undelete",
		do:       func(s submission) error { return undelete(s.api, s.x.Context(), c.ID) },
	}
}
