package v1

import (
	"cmp"
	"context"
	"fmt"
	"net/http"
	"slices"
	"strings"

	"github.com/lockstep-storage/lockstep/api/auth"
	"github.com/lockstep-storage/lockstep/api/client"
	"github.com/lockstep-storage/lockstep/api/internal/cover"
	"github.com/lockstep-storage/lockstep/api/internal/web"
	"github.com/lockstep-storage/lockstep/api/operator/copies"
	"github.com/lockstep-storage/lockstep/fsm"
)

// The routes below /v1/own are an owner's view of the operations on copies. Their paths have only the ID of an instance,
// and the node chooses the point and words the answer, so that a client needs no logic. The log applies her limits.

const (
	ownInstancePath = "/v1/own/instances/:id"
	ownDeletedPath  = "/v1/own/deleted-volumes"
)

func (h *Handlers) ownRoutes() []web.Route {
	const (
		get  = http.MethodGet
		post = http.MethodPost
		done = http.StatusNoContent
		path = ownInstancePath
	)
	mayRead := web.Needs("lockstep:own:get", "volume:get_all")
	mayChange := func(asInCinder string) web.Access { return web.Needs("lockstep:own:recover", asInCinder) }
	return []web.Route{
		{Method: get, Path: path, Access: mayRead, Handle: h.ofSubject(h.showOwnInstance)},
		{Method: get, Path: path + "/copies", Access: mayRead, Handle: h.ofSubject(h.listOwnCopies)},
		{Method: get, Path: path + "/tasks/:task", Access: mayRead, Handle: h.ofSubject(h.showOwnTask)},
		{Method: post, Path: path + "/points", Access: mayChange("volume:create_snapshot"), Handle: h.ofSubject(h.saveOwnPoint)},
		{Method: post, Path: path + "/restore", Access: mayChange("volume:revert_to_snapshot"), Waits: true, Handle: h.ofSubject(h.restoreOwnPoint)},
		{Method: post, Path: path + "/copies", Access: mayChange("volume:create"), Handle: h.ofSubject(h.copyOwnPoint)},
		{Method: post, Path: path + "/discard", Access: mayChange("volume:delete_snapshot"), Done: done, Handle: h.ofSubject(h.discardOwnPoint)},
		{Method: get, Path: ownDeletedPath, Access: mayRead, Handle: shown(listOwnDeleted)},
		{Method: post, Path: ownDeletedPath + "/:id/restore", Access: mayChange("volume:create"), Done: done, Handle: undeleteOwnVolume},
	}
}

// ofSubject finds the subject that the path names, and words the errors of a handler for an owner.
func (h *Handlers) ofSubject(handle func(*web.Exchange, copySubject) error) web.Handler {
	return func(x *web.Exchange) error {
		if err := x.Within(h.Timeout, x.EnsureFresh); err != nil {
			return err
		}
		subject, exists := h.subjectWithID(x, x.Param("id"))
		if !exists {
			return noOwnSubject(x)
		}
		x.ActsOn = &auth.Target{Project: subject.project}
		return forOwner(x, handle(x, subject), subject.id)
	}
}

func noOwnSubject(x *web.Exchange) error {
	return notFound("id", x.Param("id"), fmt.Sprintf("Lockstep has no disk of an instance or a volume with the ID %q in your project; "+
		"to check the ID, type: openstack server list", web.Cut(x.Param("id"))))
}

// ownerFor returns the field Owner of a command. Unlike [askingOwner], it lets a member change nothing before the log
// format has her limits.
func ownerFor(x *web.Exchange) string {
	if x.Operates() {
		return ""
	}
	return x.Project
}

// showOwnInstance answers GET /v1/own/instances/{id}.
func (h *Handlers) showOwnInstance(x *web.Exchange, subject copySubject) error {
	clear(x.Query) // a filter would leave out disks
	census, err := h.census(x)
	if err != nil {
		return err
	}
	census.IsForOwner = true
	ctx, cancel := context.WithTimeout(x.Context(), novaGlance)
	defer cancel()
	report, volumes := judgeSubject(ctx, census, h.cloud(), subject)
	if report.ID == "" || !x.Sees(report.Project) {
		return noOwnSubject(x)
	}

	own := client.OwnInstance{
		ID: report.ID, Name: cmp.Or(report.Name, subject.name), Project: report.Project, Verdict: report.Verdict,
		Causes: []client.OwnCause{}, Disks: []client.OwnDisk{},
	}
	withCause := map[string][]string{} // the names of disks, by the code
	for _, id := range volumes {
		v, _ := x.State.Volume(id)
		if disk, isCovered := census.Disk(&v); isCovered && x.Sees(v.OwningProject()) {
			name := addOwnDisk(&own, &disk)
			withCause[disk.Cause.Code] = append(withCause[disk.Cause.Code], name)
		}
	}
	for _, cause := range report.Causes {
		if names := withCause[cause.Code]; len(names) > 0 {
			cause.Message = strings.Join(names, ", ") + ": " + cause.Message
		}
		own.Causes = append(own.Causes, client.OwnCause{Code: cause.Code, Message: cause.Message, Remedy: ownersRemedy(cause)})
	}

	// The instance is as old as its oldest disk. A disk without a replica has the zero time, which is the oldest.
	if len(own.Disks) > 0 && own.Verdict != client.Unprotected {
		own.DataAt = slices.MinFunc(own.Disks, func(a, b client.OwnDisk) int { return a.DataAt.Compare(b.DataAt) }).DataAt
	}
	return x.JSON(http.StatusOK, own)
}

// judgeSubject is [cover.Census.Instance], and treats a volume like an instance with that one disk.
func judgeSubject(ctx context.Context, census *cover.Census, cloud cover.Cloud, subject copySubject) (client.ServerProtection, []string) {
	if !subject.isVolume {
		report, volumes := census.Instance(ctx, cloud, subject.id)
		return report.ServerProtection, volumes
	}
	v, _ := census.State.Volume(subject.id)
	disk, _ := census.Disk(&v)
	judged := client.ServerProtection{ID: disk.ID, Project: disk.Project, Verdict: disk.Verdict}
	if disk.Cause.Code != "" {
		judged.Causes = []client.Cause{disk.Cause}
	}
	return judged, subject.volumes
}

// addOwnDisk adds a disk with its conditions, and returns its name.
func addOwnDisk(own *client.OwnInstance, disk *client.DiskReport) string {
	name := copies.DiskName(client.PointDisk{VolumeID: disk.ID, Name: disk.Name})
	own.Disks = append(own.Disks, client.OwnDisk{
		ID: disk.ID, Name: name, Size: disk.Size, Verdict: disk.Verdict, DataAt: disk.RecoveryPoint, DrilledAt: disk.DrilledAt,
	})
	cover.HideDeployment(disk.ID, disk.Conditions)
	for _, c := range disk.Conditions {
		own.Causes = append(own.Causes, client.OwnCause{Code: c.Code, Message: name + ": " + c.Cause, Remedy: c.Remedy})
	}
	return name
}

// listOwnCopies answers GET /v1/own/instances/{id}/copies.
func (h *Handlers) listOwnCopies(x *web.Exchange, subject copySubject) error {
	own := client.OwnCopies{Project: subject.project, Copies: []client.OwnCopy{}}
	for _, c := range h.copiesOf(&reporter{x: x, isForOwner: true}, subject).Copies {
		own.Copies = append(own.Copies, ownCopy(x, subject, c))
	}
	return x.JSON(http.StatusOK, own)
}

func ownCopy(x *web.Exchange, subject copySubject, c client.Copy) client.OwnCopy {
	c.Actions = slices.DeleteFunc(append([]client.CopyAction{}, c.Actions...), func(action client.CopyAction) bool { return !mayTake(x, action, &c) })
	c.Naming = web.NamingOf(x.State, c.Cluster)
	c.Store = ""

	return client.OwnCopy{
		Kind: c.Kind, ID: copies.ID(c), Name: c.Name, At: c.At, Disks: copies.Disks(c), Sites: copies.Place(c), State: c.State,
		End: copies.End(c), Note: c.Note, Command: ownersCommand(subject.id, c), Actions: c.Actions,
	}
}

// mayTake reports whether the caller may take an action that a copy allows.
func mayTake(x *web.Exchange, action client.CopyAction, c *client.Copy) bool {
	switch {
	case x.Allowed("lockstep:own:recover") != nil:
		return false
	case x.Operates():
		return true
	case action == client.ActionDiscardKept:
		history := x.State.PointHistory(c.Cluster, c.Set)
		point, _ := history.PointOrSave(c.ID)
		return x.State.RefuseOwnersDiscard(&history, &point) == nil
	case action == client.ActionUndeleteVolume:
		v, _ := x.State.Volume(c.ID)
		return x.State.RefuseOwnersUndelete(&v) == nil
	}
	return true
}

// listOwnDeleted answers GET /v1/own/deleted-volumes.
func listOwnDeleted(x *web.Exchange) (any, error) {
	if err := x.EnsureFresh(); err != nil {
		return nil, err
	}
	own := client.OwnCopies{Project: x.Project, Copies: []client.OwnCopy{}}
	if x.Project == "" {
		return own, nil
	}

	r := &reporter{x: x, isForOwner: true}
	retained := x.State.RetainedVolumesOf(x.Project)
	slices.SortStableFunc(retained, func(a, b fsm.Volume) int { return cmp.Compare(b.Retention.DeletedAt, a.Retention.DeletedAt) })
	for _, v := range retained[:min(len(retained), web.MaxLimit)] {
		c := r.deletedCopy(&v)
		c.Name = c.Disks[0].Name
		own.Copies = append(own.Copies, ownCopy(x, copySubject{id: v.ID, project: x.Project}, c))
	}
	return own, nil
}

// undeleteOwnVolume answers POST /v1/own/deleted-volumes/{id}/restore.
func undeleteOwnVolume(x *web.Exchange) error {
	id := x.Param("id")
	return forOwner(x, commitChange(x, id, fsm.UndeleteVolume{ID: id, Owner: ownerFor(x)}), id)
}
