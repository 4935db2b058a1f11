package v1

import (
	"fmt"
	"net/http"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/lockstep-storage/lockstep/api/client"
	"github.com/lockstep-storage/lockstep/api/internal/web"
	"github.com/lockstep-storage/lockstep/api/operator/copies"
	"github.com/lockstep-storage/lockstep/fsm"
	"github.com/lockstep-storage/lockstep/fsm/explain"
)

// likePointID matches the names that a command could take for the ID of a point.
var likePointID = regexp.MustCompile(`^(` + fsm.KeptPrefix + `)?[0-9a-f]{8}(-[0-9a-f-]*)?$`)

// keepOwnPoints removes from the view of a history what a member may not see: the points that have, or had, a disk of
// another project, and the words of the driver.
func keepOwnPoints(x *web.Exchange, view *client.PointHistory) {
	if x.Operates() {
		return
	}
	history := x.State.PointHistory(view.Cluster, view.Set)
	isForeign := func(id string) bool {
		p, _ := history.PointOrSave(id)
		return !x.State.OwnsDisks(x.Project, p.Disks) //mutant:owner-lists-foreign-points
	}
	view.Points = slices.DeleteFunc(view.Points, func(p client.Point) bool { return isForeign(p.ID) })
	view.Unsaved = slices.DeleteFunc(view.Unsaved, func(r client.PointSave) bool { return isForeign(r.ID) })
	for i := range view.Unsaved {
		view.Unsaved[i].Problem = ""
	}
	view.Problem = ""
}

// ownPoints returns the caller's points that have a disk of a subject, also those that a volume has from another instance.
func ownPoints(x *web.Exchange, subject copySubject) client.PointHistories {
	histories := historiesOf(x.State, subject)
	for _, id := range subject.volumes {
		for _, history := range x.State.PointHistoriesOf(id) {
			if !hasHistory(histories, history) {
				histories = append(histories, history)
			}
		}
	}
	return ownViews(x, subject, histories)
}

// ownViews returns the caller's part of some histories. The views lack the disks that only Nova knows.
func ownViews(x *web.Exchange, subject copySubject, histories []fsm.PointHistory) client.PointHistories {
	found := client.PointHistories{Subject: subject.id}
	for _, history := range histories {
		set := setOfHistory(x.State, &history)
		view := historyView(x.State, history, set, presentDisks(x.State, set))
		keepOwnPoints(x, &view)
		found.Histories = append(found.Histories, view)
	}
	return found
}

// chooseOwnPoint returns the point that a name, an ID or a time means.
func chooseOwnPoint(x *web.Exchange, subject copySubject, asked client.OwnRestore) (copies.Choice, error) {
	typed := asked.Point
	matches := copies.WithID(ownPoints(x, subject), typed)
	if at, err := client.ParseMoment(typed, time.Now()); len(matches) == 0 && err == nil {
		if time.Until(at) > client.PointClockSkew {
			return copies.Choice{}, web.FieldFault("point", typed, explain.Clock(at)+" is in the future: give an earlier time, in UTC.")
		}
		matches = ownPointsAt(x, subject, at)
	}

	p, err := onlyMatch(matches, subject, typed)
	if err == nil && !p.GapAt.IsZero() && !asked.AllowGap { //mutant:owner-restores-into-a-gap
		err = needsConsent("allow_gap", "the last point before that time is much older, from %s; to use it, pass --allow-gap", explain.Clock(p.At))
	}
	return p, err
}

// ownPointsAt returns the saved point that the list shows with a time, or else the points of the history for that time.
func ownPointsAt(x *web.Exchange, subject copySubject, at time.Time) []copies.Choice {
	found := ownViews(x, subject, historiesOf(x.State, subject))
	for _, history := range found.Histories {
		for _, p := range history.Points {
			if p.Name != "" && p.At.Unix() == at.Unix() {
				return copies.WithID(found, p.ID)
			}
		}
	}
	selectPoints(x.State, &found, fsm.TimeOf(at))
	return copies.Selected(found, at)
}

// allDisksOf returns the disks that the instances of a set write to. It refuses a set that is not the caller's alone.
func (h *Handlers) allDisksOf(x *web.Exchange, set *fsm.PointSet) ([]client.PointDisk, error) {
	disks := presentDisks(x.State, set)
	ofNova, err := h.unreplicatedDisks(x, set)
	if err != nil {
		return nil, novaFault("tell the disks of the instance", err)
	}
	disks = append(disks, ofNova...)
	if slices.ContainsFunc(disks, func(d client.PointDisk) bool { return !x.Sees(d.ProjectID) }) {
		return nil, &fsm.Refusal{Code: fsm.ErrConflict, Reason: fsm.SetSpansProjects}
	}
	return disks, nil
}

// saveOwnPoint answers POST /v1/own/instances/{id}/points.
func (h *Handlers) saveOwnPoint(x *web.Exchange, subject copySubject) error {
	var asked client.OwnSave
	if err := x.Decode(h.schemas, "own_save", &asked); err != nil {
		return err
	}
	id := x.NewID("save")
	if !x.Repeated {
		cmd, err := h.saveCommand(x, subject, asked)
		if err != nil {
			return err
		}
		cmd.ID = id
		if err := x.Commit(cmd.Set, cmd); err != nil {
			return err
		}
	}
	return h.answerTasks(x, subject, id)
}

func (h *Handlers) saveCommand(x *web.Exchange, subject copySubject, asked client.OwnSave) (fsm.SavePoint, error) {
	cmd := fsm.SavePoint{Name: strings.TrimSpace(asked.Name), Owner: ownerFor(x)}
	if _, err := client.ParseMoment(cmd.Name, time.Now()); err == nil || cmd.Name == "" || likePointID.MatchString(cmd.Name) {
		return cmd, web.FieldFault("name", asked.Name, "name must not be blank, or look like an ID, a time or a duration: "+
			"begin it with a word, as in before-upgrade.")
	}

	// Of the sets in several clusters, the largest is saved. The disks of the others are left out.
	var set *fsm.PointSet
	for _, history := range historiesOf(x.State, subject) {
		present := setOfHistory(x.State, &history)
		if present != nil && subject.isIn(present) && (set == nil || len(present.Volumes) > len(set.Volumes)) {
			set = present
		}
	}
	if set == nil {
		return cmd, web.NewFault(http.StatusConflict, "%[1]s is no instance with replicated disks, so it cannot be saved; "+
			"to see what it lacks, type: openstack server protection show %[1]s", subject.id)
	}
	cmd.Cluster = set.Cluster
	cmd.Set = set.ID
	cmd.Volumes = x.State.SavableVolumes(set)

	disks, err := h.allDisksOf(x, set)
	left := slices.DeleteFunc(disks, func(d client.PointDisk) bool { return slices.Contains(cmd.Volumes, d.VolumeID) })
	if len(left) > 0 && len(cmd.Volumes) > 0 && !asked.AllowPartial { //mutant:save-overlooks-a-disk
		return cmd, needsConsent("allow_partial", "these disks are unreplicated, blocked, migrating or on other storage, and cannot be saved: %s; "+
			"to save the others, pass --allow-partial", copies.Disks(client.Copy{Disks: left}))
	}
	return cmd, err
}

// restoreOwnPoint answers POST /v1/own/instances/{id}/restore.
func (h *Handlers) restoreOwnPoint(x *web.Exchange, subject copySubject) error {
	var asked client.OwnRestore
	if err := x.Decode(h.schemas, "own_restore", &asked); err != nil {
		return err
	}
	return x.Within(client.PointsTime, func() error {
		if x.Repeated {
			return h.answerTasks(x, subject, fsm.KeptPrefix+x.NewID("kept"))
		}
		p, err := chooseOwnPoint(x, subject, asked)
		if err != nil {
			return err
		}
		history := x.State.PointHistory(p.History.Cluster, p.History.Set)
		if err := h.checkOwnRestore(x, subject, p, &history, asked); err != nil {
			return err
		}

		restore := client.PointRestore{Point: p.ID, Volumes: p.Restores}
		keepAs, err := h.requestRollback(x, &history, restore, ownerFor(x))
		if err != nil {
			return err
		}
		return h.answerTasks(x, subject, keepAs)
	})
}

// checkOwnRestore refuses a restore that would not change what the caller has named, or would leave out a disk.
func (h *Handlers) checkOwnRestore(x *web.Exchange, subject copySubject, p copies.Choice, history *fsm.PointHistory, asked client.OwnRestore) error {
	set := setOfHistory(x.State, history)
	if len(p.Restores) == 0 || !subject.isIn(set) || p.CheckVolume() != nil {
		return web.NewFault(http.StatusConflict, "the disks of that point have been deleted, replaced or detached since; "+
			"to create volumes from it, type: %s copy %s %s", pointCommand, subject.id, copies.ShortPointID(p.ID))
	}

	disks, err := h.allDisksOf(x, set)
	left := slices.DeleteFunc(disks, func(d client.PointDisk) bool { return slices.Contains(p.Restores, d.VolumeID) })
	if len(left) > 0 && !asked.AllowPartial { //mutant:owners-restore-overlooks-a-disk
		return needsConsent("allow_partial", "the point lacks these disks, which would not match the others: %s; "+
			"to restore the others, pass --allow-partial", copies.Disks(client.Copy{Disks: left}))
	}
	return err
}

// copyOwnPoint answers POST /v1/own/instances/{id}/copies. The IDs of its steps and volumes depend on the point, so a
// repeat that finds another point for a time mixes no two points.
func (h *Handlers) copyOwnPoint(x *web.Exchange, subject copySubject) error {
	var asked client.OwnCopyRequest
	if err := x.Decode(h.schemas, "own_copy", &asked); err != nil {
		return err
	}
	p, err := chooseOwnPoint(x, subject, client.OwnRestore{Point: asked.Point, AllowGap: asked.AllowGap})
	if err != nil {
		return err
	}
	commands, err := copyCommands(x, subject, p, asked.Disks)
	if err != nil {
		return err
	}

	var ids []string
	for _, cmd := range commands {
		x.Step = cmd.Volume.ID
		if err := x.Commit(cmd.Volume.ID, cmd); err != nil {
			return err
		}
		ids = append(ids, cmd.Volume.ID)
	}
	return h.answerTasks(x, subject, ids...)
}

// copyCommands returns a command for each chosen disk of a point, or an error if the project cannot get them all.
func copyCommands(x *web.Exchange, subject copySubject, p copies.Choice, only []string) (commands []fsm.RescueVolume, _ error) {
	if subject.isVolume && len(only) == 0 {
		only = []string{subject.id}
	}
	disks, err := p.SelectDisks(only)
	if err != nil {
		return nil, web.FieldFault("disks", strings.Join(only, ", "), err.Error())
	}

	owner := ownerFor(x)
	history := x.State.PointHistory(p.History.Cluster, p.History.Set)
	var pending []fsm.Volume
	for _, d := range disks {
		from := fsm.PointSource{VolumeID: d.VolumeID, ID: p.ID}
		v, err := volumeFromPoint(x, &history, from)
		if err != nil {
			return nil, err
		}
		v.ID = x.NewID(p.ID + " " + d.VolumeID)
		if _, exists := x.State.Volume(v.ID); !exists {
			pending = append(pending, v)
		}
		commands = append(commands, fsm.RescueVolume{Volume: v, Point: from, Owner: owner})
	}
	return commands, x.State.RefuseOwnersVolumes(owner, pending)
}

// discardOwnPoint answers POST /v1/own/instances/{id}/discard.
func (h *Handlers) discardOwnPoint(x *web.Exchange, subject copySubject) error {
	var asked client.OwnDiscard
	if err := x.Decode(h.schemas, "own_discard", &asked); err != nil {
		return err
	}
	var cmd fsm.DiscardKeptWrites
	if !x.Repeated {
		found := ownPoints(x, subject)
		p, err := onlyMatch(copies.Discardable(found, asked.Point), subject, asked.Point)
		if err != nil {
			return err
		}
		cmd = fsm.DiscardKeptWrites{Cluster: p.History.Cluster, Set: p.History.Set, Point: p.ID, Owner: ownerFor(x)}
	}
	return commitChange(x, subject.id, cmd)
}

func onlyMatch(matches []copies.Choice, subject copySubject, typed string) (copies.Choice, error) {
	const message = "%q matches %s; to choose one, type: " + pointCommand + " list %s"
	switch len(matches) {
	case 0:
		return copies.Choice{}, notFound("point", typed, fmt.Sprintf(message, typed, "no usable recovery point", subject.id))
	case 1:
		return matches[0], nil
	}
	return copies.Choice{}, web.FieldFault("point", typed, fmt.Sprintf(message, typed, "several recovery points", subject.id))
}
