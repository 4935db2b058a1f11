package cinder

import (
	"cmp"
	"fmt"
	"net/http"
	"slices"
	"strconv"
	"strings"

	"github.com/lockstep-storage/lockstep/api/internal/web"
	"github.com/lockstep-storage/lockstep/fsm"
	"github.com/lockstep-storage/lockstep/fsm/explain"
)

// msgForceInvalid is Cinder's message, with Cinder's spelling.
const msgForceInvalid = "Since microversion 3.66 the 'force' flag is invalid for this request.  For backward compatability, " + //nolint:misspell // scripts match it
	"however, when the 'force' flag is passed with a value evaluating to True, it is silently ignored."

func noSnapshot(id string) error {
	return web.NewFault(http.StatusNotFound, "Snapshot %s could not be found.", id)
}

// snapshotRow returns a snapshot in Cinder's short format.
func snapshotRow(sn *fsm.Snapshot) map[string]any {
	return map[string]any{
		"id": sn.ID, "created_at": stamp(sn.CreatedAt), "updated_at": stamp(sn.UpdatedAt), "name": orNull(sn.Name),
		"description": orNull(sn.Description), "volume_id": sn.VolumeID, "status": sn.Status, "size": sn.Size,
		"metadata": metadata(sn.Metadata),
	}
}

// snapshotCreated returns a snapshot in the format of the answer to its creation.
func (x *exchange) snapshotCreated(sn *fsm.Snapshot) map[string]any {
	row := snapshotRow(sn)
	if x.version >= withSnapshotGroup {
		row["group_snapshot_id"] = nil
	}
	if x.version >= withSnapshotUser {
		row["user_id"] = sn.UserID
	}
	if x.version >= withConsumesQuota {
		row["consumes_quota"] = true
	}
	return row
}

func (x *exchange) snapshotDetail(sn *fsm.Snapshot) map[string]any {
	row := x.snapshotCreated(sn)
	row["os-extended-snapshot-attributes:project_id"] = sn.ProjectID
	row["os-extended-snapshot-attributes:progress"] = "0%"
	if sn.Whole {
		row["os-extended-snapshot-attributes:progress"] = "100%"
	}
	return row
}

// listSnapshots answers GET snapshots.
func (h *Handlers) listSnapshots(x *exchange) error { return x.snapshotList(snapshotRow) }

func (x *exchange) snapshotList(row func(*fsm.Snapshot) map[string]any) error {
	p, err := x.page()
	if err != nil {
		return err
	}
	if x.version < withSnapshotMetadata {
		delete(p.filters, "metadata")
	}
	if x.version < withSnapshotNameSort && slices.ContainsFunc(p.orders, func(o order) bool { return o.key == "name" }) {
		return web.FieldFault("sort", "name", prefixInvalid+"Invalid sort key")
	}
	if err := x.EnsureFresh(); err != nil {
		return err
	}
	ofVolume := volumeFilters(x.State)
	return list(x, p, lister[fsm.Snapshot]{
		noun: "snapshots", rows: x.State.Snapshots, get: x.State.Snapshot, missing: noSnapshot,
		id:    func(sn fsm.Snapshot) string { return sn.ID },
		index: func(sn fsm.Snapshot) uint64 { return sn.Index },
		row:   func(sn *fsm.Snapshot) any { return row(sn) },
		open:  []string{"name", "status", "volume_id", "metadata", "availability_zone", "consumes_quota"},
		sorts: map[string]func(a, b fsm.Snapshot) int{
			"id":          func(a, b fsm.Snapshot) int { return cmp.Compare(a.ID, b.ID) },
			"name":        func(a, b fsm.Snapshot) int { return compareText(a.Name, b.Name) },
			"status":      func(a, b fsm.Snapshot) int { return cmp.Compare(a.Status, b.Status) },
			"volume_id":   func(a, b fsm.Snapshot) int { return cmp.Compare(a.VolumeID, b.VolumeID) },
			"volume_size": func(a, b fsm.Snapshot) int { return cmp.Compare(a.Size, b.Size) },
			"created_at":  func(a, b fsm.Snapshot) int { return cmp.Compare(a.Index, b.Index) },
			"updated_at":  func(a, b fsm.Snapshot) int { return cmp.Compare(a.UpdatedAt, b.UpdatedAt) },
		},
		filters: map[string]func(fsm.Snapshot) any{
			"id":         func(sn fsm.Snapshot) any { return sn.ID },
			"name":       func(sn fsm.Snapshot) any { return orNull(sn.Name) },
			"status":     func(sn fsm.Snapshot) any { return string(sn.Status) },
			"volume_id":  func(sn fsm.Snapshot) any { return sn.VolumeID },
			"project_id": func(sn fsm.Snapshot) any { return sn.ProjectID },
			"user_id":    func(sn fsm.Snapshot) any { return sn.UserID },
			"metadata":   func(sn fsm.Snapshot) any { return sn.Metadata },

			"display_name":      func(sn fsm.Snapshot) any { return sn.Name },
			"volume_size":       func(sn fsm.Snapshot) any { return strconv.FormatInt(sn.Size, 10) },
			"availability_zone": func(fsm.Snapshot) any { return zone },
			"consumes_quota":    func(fsm.Snapshot) any { return func(want string) bool { return isTrue(want) } },
			"cluster_name":      snapshotOf(x.State, ofVolume["cluster_name"]),
			"host":              snapshotOf(x.State, ofVolume["host"]),
			"volume_type_id":    snapshotOf(x.State, ofVolume["volume_type_id"]),
		},
	})
}

// snapshotOf returns a filter that applies get to the snapshot's volume.
func snapshotOf(state *fsm.State, get func(fsm.Volume) any) func(fsm.Snapshot) any {
	return func(sn fsm.Snapshot) any {
		v, _ := state.Volume(sn.VolumeID)
		return get(v)
	}
}

// isTrue reports whether a filter's value means true.
func isTrue(want string) bool {
	yes, err := web.ParseBool("", want)
	return err == nil && yes
}

// showSnapshot answers GET snapshots/{id} and GET snapshots/detail.
func (h *Handlers) showSnapshot(x *exchange) error {
	id := x.Param("id")
	if id == "detail" {
		return x.snapshotList(x.snapshotDetail)
	}
	sn, err := x.snapshot(id)
	if err != nil {
		return err
	}
	return x.JSON(http.StatusOK, map[string]any{"snapshot": x.snapshotDetail(&sn)})
}

// snapshot returns a snapshot if the caller may see it.
func (x *exchange) snapshot(id string) (fsm.Snapshot, error) {
	return find(x, id, (*fsm.State).Snapshot, func(sn fsm.Snapshot) string { return sn.ProjectID }, noSnapshot)
}

// createSnapshot answers POST snapshots.
func (h *Handlers) createSnapshot(x *exchange) error {
	sn, force, err := x.snapshotAsked()
	if err != nil {
		return err
	}
	sn.ID = x.NewID("snapshot")
	if x.Repeated {
		return x.answerSnapshot(sn)
	}
	v, err := x.volume(sn.VolumeID)
	if err != nil {
		return err
	}
	if err := x.create(sn.ID, fsm.CreateSnapshot{Snapshot: sn, Force: force, Host: h.localFor(&v)}); err != nil {
		return snapshotRefused(sn.VolumeID, err)
	}
	return x.answerSnapshot(sn)
}

// snapshotAsked returns the snapshot that a request describes, and whether its volume may
// be in use.
func (x *exchange) snapshotAsked() (sn fsm.Snapshot, force bool, err error) {
	body, err := x.valid("snapshot_create")
	if err != nil {
		return sn, false, err
	}
	asked := body.Sub("snapshot")
	if force, err = x.forced(asked); err != nil {
		return sn, false, err
	}
	sn = fsm.Snapshot{VolumeID: asked.Text("volume_id"), ProjectID: x.Project, UserID: x.User, Description: described(asked, "description")}
	if !asked.Has("volume_id") {
		return sn, false, noVolume("None")
	}
	if sn.Name, err = short(asked, "name"); err != nil {
		return sn, false, err
	}
	sn.Metadata, err = pairsOf(asked, "metadata")
	return sn, force, err
}

// snapshotRefused returns why a volume has no new snapshot, in Cinder's words if its
// status is the reason.
func snapshotRefused(volume string, err error) error {
	r, ok := web.RefusedFor(err, fsm.ErrConflict)
	switch {
	case !ok || r.Field != "status":
		return fmt.Errorf("create snapshot of %s: %w", volume, err)
	case r.Value == string(fsm.StatusError):
		return web.BadRequest("Invalid volume: The snapshot cannot be created when the volume is in %s status.", r.Value)
	}
	return web.BadRequest("Invalid volume: Volume %s status must be available, but current status is: %s.", volume, r.Value)
}

// answerSnapshot answers with a snapshot whose creation has begun.
func (x *exchange) answerSnapshot(sn fsm.Snapshot) error {
	if created, ok := x.State.Snapshot(sn.ID); ok {
		sn = created
		sn.Status, sn.UpdatedAt = fsm.StatusCreating, 0 // see asBegun
	}
	return x.JSON(http.StatusAccepted, map[string]any{"snapshot": x.snapshotCreated(&sn)})
}

// forced reports whether the request may snapshot a volume in use. From 3.66 on it
// always may, and force=false is an error.
func (x *exchange) forced(asked web.Object) (bool, error) {
	def := "false"
	if x.version >= withoutForcedSnapshot {
		def = "true"
	}
	force, err := asked.Flag("force", def)
	if err == nil && !force && x.version >= withoutForcedSnapshot {
		return false, web.BadRequest(msgForceInvalid)
	}
	return force, err
}

// deleteSnapshot answers DELETE snapshots/{id}.
func (h *Handlers) deleteSnapshot(x *exchange) error {
	sn, err := x.snapshot(x.Param("id"))
	if err != nil {
		return err
	}
	v, err := x.volume(sn.VolumeID)
	if err != nil {
		return err
	}
	err = x.Commit(sn.ID, fsm.DeleteSnapshot{ID: sn.ID, Host: h.localFor(&v)})
	r, ok := web.RefusedFor(err, fsm.ErrConflict)
	if ok && r.Field == "status" {
		return web.BadRequest("Invalid snapshot: Snapshot status must be available or error and must not be part of a group.")
	}
	if ok && r.Field == "site" {
		return web.BadRequest("Invalid snapshot: %s", explain.Refusal(r))
	}
	if err != nil {
		return fmt.Errorf("delete snapshot %s: %w", sn.ID, err)
	}
	x.empty(http.StatusAccepted, web.TypeHTML)
	return nil
}

// snapshotStatuses returns the statuses that Cinder lets an administrator set.
func snapshotStatuses() []string {
	return []string{"error", "available", "creating", "deleting", "deleted", "updating", "error_deleting", "unmanaging", "backing-up", "restoring"}
}

// actOnSnapshot answers POST snapshots/{id}/action.
func (h *Handlers) actOnSnapshot(x *exchange) error {
	name, body, err := x.Action()
	if err != nil {
		return err
	}
	switch name {
	case "os-reset_status":
	case "os-force_delete":
		return h.deleteSnapshot(x)
	default:
		return web.NoAction(name)
	}
	if err := x.check("action_snapshot_reset"); err != nil {
		return err
	}
	asked := body.Sub(name).Text("status")
	status := strings.ToLower(asked)
	if !slices.Contains(snapshotStatuses(), status) {
		return web.FieldFault("status", status, fmt.Sprintf("Snapshot status: %s is invalid, valid statuses are: (%s).", web.Cut(asked), web.PyQuoteAll(snapshotStatuses())), snapshotStatuses()...)
	}
	sn, err := x.snapshot(x.Param("id"))
	if err != nil {
		return err
	}
	if err := x.Commit(sn.ID, fsm.ResetSnapshot{ID: sn.ID, Status: fsm.VolumeStatus(status)}); err != nil {
		return fmt.Errorf("reset snapshot %s: %w", sn.ID, err)
	}
	x.empty(http.StatusAccepted, web.TypeJSON)
	return nil
}
