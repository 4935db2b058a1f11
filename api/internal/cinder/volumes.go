package cinder

import (
	"cmp"
	"fmt"
	"net/http"
	"strconv"

	"github.com/lockstep-storage/lockstep/api/internal/web"
	"github.com/lockstep-storage/lockstep/fsm"
	"github.com/lockstep-storage/lockstep/fsm/explain"
)

// Cinder has one message for all volumes that cannot be deleted in their current state. A
// forced deletion names no status, and keeps the space after it.
const (
	msgVolumeBusy = "Invalid volume: Volume status must be available or error or error_restoring or error_extending or error_managing and" + msgMustNot
	msgForcedBusy = "Invalid volume: Volume " + msgMustNot
	msgMustNot    = " must not be migrating, attached, belong to a group, have snapshots, awaiting a transfer," +
		" or be disassociated from snapshots after volume transfer."
)

// zone is the only availability zone.
const zone = "nova"

func noVolume(id string) error {
	return web.NewFault(http.StatusNotFound, "Volume %s could not be found.", id)
}

func volumeFilters(state *fsm.State) map[string]func(fsm.Volume) any {
	return map[string]func(fsm.Volume) any{
		"id":     func(v fsm.Volume) any { return v.ID },
		"name":   func(v fsm.Volume) any { return orNull(v.Name) },
		"status": func(v fsm.Volume) any { return string(v.Status) },
		"size":   func(v fsm.Volume) any { return strconv.FormatInt(v.Size, 10) },
		"host": func(v fsm.Volume) any {
			return func(want string) bool { return web.MatchesHost(v.Host, withoutPool(want)) }
		},
		"cluster_name": func(v fsm.Volume) any { return func(want string) bool { return v.Cluster == withoutPool(want) } },
		"metadata":     func(v fsm.Volume) any { return v.Metadata },
		// Volumes cannot be created from images.
		"glance_metadata": func(fsm.Volume) any { return []fsm.KeyValue{} },
		"bootable": func(v fsm.Volume) any {
			return func(want string) bool {
				is, err := web.ParseBool("bootable", want)
				return err == nil && is == v.Bootable
			}
		},
		"migration_status": func(v fsm.Volume) any {
			return func(want string) bool { return want == cmp.Or(v.MigrationStatus, "None") } // null differs from an empty string
		},
		"multiattach": func(v fsm.Volume) any { return func(want string) bool { return isTrue(want) == v.Multiattach } },
		"volume_type_id": func(v fsm.Volume) any {
			t, _ := volumeType(state, v.VolumeType)
			return t.ID
		},
		"consumes_quota":      func(fsm.Volume) any { return func(want string) bool { return isTrue(want) } },
		"display_name":        func(v fsm.Volume) any { return orNull(v.Name) },
		"display_description": func(v fsm.Volume) any { return orNull(v.Description) },
		"source_volid":        func(v fsm.Volume) any { return orNull(v.SourceVolumeID) },
		"snapshot_id":         func(v fsm.Volume) any { return orNull(v.SnapshotID) },
		"availability_zone":   func(fsm.Volume) any { return zone },
		"replication_status":  func(v fsm.Volume) any { return string(v.ReplicationStatus) },
		"volume_type":         func(v fsm.Volume) any { return v.VolumeType },
		"group_id":            func(v fsm.Volume) any { return orNull(v.GroupID) },
		"project_id":          func(v fsm.Volume) any { return v.ProjectID },
		"user_id":             func(v fsm.Volume) any { return v.UserID },
	}
}

// checkVolumeFilters rejects malformed booleans, with the message that Cinder has for
// each filter.
func checkVolumeFilters(filters map[string]string) error {
	for _, name := range []string{"bootable", "multiattach"} {
		is, ok := filters[name]
		if !ok {
			continue
		}
		if _, err := web.ParseBool(name, is); err != nil {
			return web.FieldFault(name, is, fmt.Sprintf("%s'%s = %s'", prefixInvalid, name, web.Cut(is)), "true", "false")
		}
	}
	if is, ok := filters["consumes_quota"]; ok {
		if _, err := web.ParseBool("use_quota", is); err != nil {
			return err
		}
	}
	return nil
}

// volumeSorts returns the comparison for each sort key.
func volumeSorts() map[string]func(a, b fsm.Volume) int {
	return map[string]func(a, b fsm.Volume) int{
		"id":                func(a, b fsm.Volume) int { return cmp.Compare(a.ID, b.ID) },
		"name":              func(a, b fsm.Volume) int { return compareText(a.Name, b.Name) },
		"status":            func(a, b fsm.Volume) int { return cmp.Compare(a.Status, b.Status) },
		"size":              func(a, b fsm.Volume) int { return cmp.Compare(a.Size, b.Size) },
		"volume_type_id":    func(a, b fsm.Volume) int { return cmp.Compare(a.VolumeType, b.VolumeType) },
		"cluster_name":      func(a, b fsm.Volume) int { return cmp.Compare(a.Cluster, b.Cluster) },
		"user_id":           func(a, b fsm.Volume) int { return cmp.Compare(a.UserID, b.UserID) },
		"created_at":        func(a, b fsm.Volume) int { return cmp.Compare(a.Index, b.Index) },
		"updated_at":        func(a, b fsm.Volume) int { return cmp.Compare(a.UpdatedAt, b.UpdatedAt) },
		"host":              func(a, b fsm.Volume) int { return cmp.Compare(a.Host, b.Host) },
		"availability_zone": func(fsm.Volume, fsm.Volume) int { return 0 },
		"project_id":        func(a, b fsm.Volume) int { return cmp.Compare(a.ProjectID, b.ProjectID) },
		"bootable": func(a, b fsm.Volume) int {
			return cmp.Compare(strconv.FormatBool(a.Bootable), strconv.FormatBool(b.Bootable))
		},
		"replication_status": func(a, b fsm.Volume) int { return cmp.Compare(a.ReplicationStatus, b.ReplicationStatus) },
	}
}

// listVolumes answers GET volumes.
func (h *Handlers) listVolumes(x *exchange) error {
	return x.volumeList(x.volumeSummary)
}

func (x *exchange) volumeList(row func(*fsm.Volume) any) error {
	p, err := x.page()
	if err != nil {
		return err
	}
	if x.version < withGroupFilter {
		delete(p.filters, "group_id")
	}
	if x.version < withImageFilter {
		delete(p.filters, "glance_metadata")
	}
	times, err := x.timeFilters(p.filters)
	if err != nil {
		return err
	}
	if err := checkVolumeFilters(p.filters); err != nil {
		return err
	}
	if err := x.EnsureFresh(); err != nil {
		return err
	}
	filters := volumeFilters(x.State)
	filters[createdAt] = func(v fsm.Volume) any { return times[createdAt].of(v.CreatedAt) }
	filters[updatedAt] = func(v fsm.Volume) any { return times[updatedAt].of(v.UpdatedAt) }
	return list(x, p, lister[fsm.Volume]{
		noun: "volumes", rows: x.State.Volumes, filters: filters, sorts: volumeSorts(),
		open: []string{
			"name", "status", "metadata", "bootable", "migration_status", "availability_zone", "group_id", "size", "consumes_quota",
			createdAt, updatedAt,
		},
		get: x.State.Volume, missing: noVolume,
		id:    func(v fsm.Volume) string { return v.ID },
		index: func(v fsm.Volume) uint64 { return v.Index },
		row:   row,
	})
}

// showVolume answers GET volumes/{id}, GET volumes/detail and GET volumes/summary.
func (h *Handlers) showVolume(x *exchange) error {
	id := x.Param("id")
	switch id {
	case "detail":
		return x.volumeList(x.volumeDetail)
	case "summary":
		return h.summarizeVolumes(x)
	}
	v, err := x.volume(id)
	if err != nil {
		return err
	}
	return x.JSON(http.StatusOK, map[string]any{"volume": x.volumeDetail(&v)})
}

// volume returns a volume if the caller may see it.
func (x *exchange) volume(id string) (fsm.Volume, error) {
	return find(x, id, (*fsm.State).Volume, func(v fsm.Volume) string { return v.ProjectID }, noVolume)
}

// localFor returns the local service that should work on a volume, or "" if this node
// does not serve the volume's cluster.
func (h *Handlers) localFor(v *fsm.Volume) string {
	if v.Cluster == "" {
		return v.Host
	}
	return h.Local(v.Cluster)
}

// deleteVolume answers DELETE volumes/{id}.
func (h *Handlers) deleteVolume(x *exchange) error {
	v, err := x.volume(x.Param("id"))
	if err != nil {
		return err
	}
	cascade, force := false, false
	for name, flag := range map[string]*bool{"cascade": &cascade, "force": &force} {
		if x.Query.Has(name) {
			if *flag, err = web.ParseBool(name, x.Query.Get(name)); err != nil {
				return err
			}
		}
	}
	force = force && x.version >= withForcedDelete
	busy := msgVolumeBusy
	if force {
		busy = msgForcedBusy
		if err := x.Allowed("volume:force_delete"); err != nil {
			return err
		}
	}
	cmd := fsm.DeleteVolume{ID: v.ID, Host: h.localFor(&v), Cascade: cascade, Force: force}
	if err := x.deletion(x.Commit(v.ID, cmd), &v, busy); err != nil {
		return err
	}
	x.empty(http.StatusAccepted, web.TypeHTML)
	return nil
}

// deletion translates the error of a delete command into Cinder's words. Busy is the text
// for a volume in use.
func (x *exchange) deletion(err error, v *fsm.Volume, busy string) error {
	r, ok := web.RefusedFor(err, fsm.ErrConflict)
	if ok && r.Field == "site" {
		return web.BadRequest("Invalid volume: %s", explain.Refusal(r))
	}
	if ok && x.served(v) {
		return web.NewFault(http.StatusBadRequest, "%s", busy)
	}
	if err != nil {
		return fmt.Errorf("delete volume %s: %w", v.ID, err)
	}
	return nil
}

// served reports whether any service could still work on the volume.
func (x *exchange) served(v *fsm.Volume) bool {
	for range x.State.Members(cmp.Or(v.Cluster, v.Host)) {
		return true
	}
	return false
}
