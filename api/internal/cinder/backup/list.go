package backup

import (
	"cmp"
	"strconv"

	"github.com/lockstep-storage/lockstep/api/internal/cinder/kit"
	"github.com/lockstep-storage/lockstep/fsm"
)

// listBackups answers GET backups.
func listBackups(x *kit.Exchange) error { return list(x, summary) }

func list(x *kit.Exchange, row func(*kit.Exchange, *fsm.VolumeBackup) map[string]any) error {
	p, err := x.Page()
	if err != nil {
		return err
	}
	x.IgnoreClosedFilters(p, "backup")
	if err := x.EnsureFresh(); err != nil {
		return err
	}
	return kit.List(x, p, kit.Lister[fsm.VolumeBackup]{
		Noun: "backups", Rows: x.State.VisibleBackups, OfProject: x.State.ProjectBackups, Get: x.State.VisibleBackup, Missing: kit.NoBackup,
		Open: kit.OpenFilters("backup"), Filters: filters(), Sorts: sorts(x.Version),
		ID:    func(b fsm.VolumeBackup) string { return b.ID },
		Index: func(b fsm.VolumeBackup) uint64 { return b.Index },
		Row:   func(b *fsm.VolumeBackup) any { return row(x, b) },
	})
}

func filters() map[string]func(fsm.VolumeBackup) any {
	return map[string]func(fsm.VolumeBackup) any{
		"id":                func(b fsm.VolumeBackup) any { return b.ID },
		"name":              func(b fsm.VolumeBackup) any { return kit.OrNull(b.Name) },
		"display_name":      func(b fsm.VolumeBackup) any { return kit.OrNull(b.Name) },
		"status":            func(b fsm.VolumeBackup) any { return string(b.Status) },
		"volume_id":         func(b fsm.VolumeBackup) any { return b.VolumeID },
		"snapshot_id":       func(b fsm.VolumeBackup) any { return kit.OrNull(b.SnapshotID) },
		"parent_id":         func(b fsm.VolumeBackup) any { return kit.OrNull(b.ParentID) },
		"project_id":        func(b fsm.VolumeBackup) any { return b.ProjectID },
		"user_id":           func(b fsm.VolumeBackup) any { return b.UserID },
		"size":              func(b fsm.VolumeBackup) any { return strconv.FormatInt(b.Size, 10) },
		"container":         func(b fsm.VolumeBackup) any { return b.Container },
		"service":           func(b fsm.VolumeBackup) any { return b.Service },
		"availability_zone": func(b fsm.VolumeBackup) any { return b.Zone },
		"metadata":          func(b fsm.VolumeBackup) any { return b.Metadata },
	}
}

func sorts(version kit.Microversion) map[string]func(a, b fsm.VolumeBackup) int {
	all := map[string]func(a, b fsm.VolumeBackup) int{
		"display_name":      func(a, b fsm.VolumeBackup) int { return fsm.CompareText(a.Name, b.Name) },
		"status":            func(a, b fsm.VolumeBackup) int { return cmp.Compare(a.Status, b.Status) },
		"volume_id":         func(a, b fsm.VolumeBackup) int { return cmp.Compare(a.VolumeID, b.VolumeID) },
		"size":              func(a, b fsm.VolumeBackup) int { return cmp.Compare(a.Size, b.Size) },
		"object_count":      func(a, b fsm.VolumeBackup) int { return cmp.Compare(a.Objects, b.Objects) },
		"container":         func(a, b fsm.VolumeBackup) int { return cmp.Compare(a.Container, b.Container) },
		"availability_zone": func(a, b fsm.VolumeBackup) int { return cmp.Compare(a.Zone, b.Zone) },
		"data_timestamp":    func(a, b fsm.VolumeBackup) int { return cmp.Compare(a.DataAt, b.DataAt) },
		"updated_at":        func(a, b fsm.VolumeBackup) int { return cmp.Compare(a.UpdatedAt, b.UpdatedAt) },
	}
	if version >= withNameSort {
		all["name"] = all["display_name"]
	}
	return all
}
