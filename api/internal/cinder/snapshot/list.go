package snapshot

import (
	"cmp"
	"slices"
	"strconv"

	"github.com/lockstep-storage/lockstep/api/internal/cinder/kit"
	"github.com/lockstep-storage/lockstep/api/internal/cinder/volume"
	"github.com/lockstep-storage/lockstep/api/internal/web"
	"github.com/lockstep-storage/lockstep/fsm"
)

// listSnapshots answers GET snapshots.
func listSnapshots(x *kit.Exchange) error {
	return snapshotList(x, func(_ *kit.Exchange, sn *fsm.Snapshot) map[string]any { return snapshotRow(sn) })
}

func snapshotList(x *kit.Exchange, row func(*kit.Exchange, *fsm.Snapshot) map[string]any) error {
	p, err := x.Page()
	if err != nil {
		return err
	}

	x.IgnoreClosedFilters(p, "snapshot")
	if x.Version < withSnapshotMetadata {
		delete(p.Filters, "metadata")
	}
	if x.Version < withSnapshotNameSort && slices.ContainsFunc(p.Orders, func(o kit.Order) bool { return o.Key == "name" }) {
		return web.FieldFault("sort", "name", kit.PrefixInvalid+"Invalid sort key")
	}

	if err := x.EnsureFresh(); err != nil {
		return err
	}
	ofVolume := volume.Filters(x.State)
	return kit.List(x, p, kit.Lister[fsm.Snapshot]{
		Noun: "snapshots", Rows: x.State.Snapshots, OfProject: x.State.ProjectSnapshots, Get: x.State.VisibleSnapshot, Missing: kit.NoSnapshot,
		ID:    func(sn fsm.Snapshot) string { return sn.ID },
		Index: func(sn fsm.Snapshot) uint64 { return sn.Index },
		Row:   func(sn *fsm.Snapshot) any { return row(x, sn) },
		Open:  kit.OpenFilters("snapshot"),
		Sorts: map[string]func(a, b fsm.Snapshot) int{
			"name":         func(a, b fsm.Snapshot) int { return fsm.CompareText(a.Name, b.Name) },
			"display_name": func(a, b fsm.Snapshot) int { return fsm.CompareText(a.Name, b.Name) },
			"status":       func(a, b fsm.Snapshot) int { return cmp.Compare(a.Status, b.Status) },
			"volume_id":    func(a, b fsm.Snapshot) int { return cmp.Compare(a.VolumeID, b.VolumeID) },
			"volume_size":  func(a, b fsm.Snapshot) int { return cmp.Compare(a.Size, b.Size) },
			"updated_at":   func(a, b fsm.Snapshot) int { return cmp.Compare(a.UpdatedAt, b.UpdatedAt) },
		},
		Filters: map[string]func(fsm.Snapshot) any{
			"id":         func(sn fsm.Snapshot) any { return sn.ID },
			"name":       func(sn fsm.Snapshot) any { return kit.OrNull(sn.Name) },
			"status":     func(sn fsm.Snapshot) any { return string(sn.Status) },
			"volume_id":  func(sn fsm.Snapshot) any { return sn.VolumeID },
			"project_id": func(sn fsm.Snapshot) any { return sn.ProjectID },
			"user_id":    func(sn fsm.Snapshot) any { return sn.UserID },
			"metadata":   func(sn fsm.Snapshot) any { return sn.Metadata },

			"display_name":      func(sn fsm.Snapshot) any { return sn.Name },
			"volume_size":       func(sn fsm.Snapshot) any { return strconv.FormatInt(sn.Size, 10) },
			"availability_zone": snapshotOf(x.State, ofVolume["availability_zone"]),
			"consumes_quota":    func(fsm.Snapshot) any { return func(want string) bool { return kit.IsTrue(want) } },
			"group_snapshot_id": func(sn fsm.Snapshot) any { return sn.GroupSnapshotID },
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
