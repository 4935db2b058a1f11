package volume

import (
	"cmp"
	"fmt"
	"maps"
	"strconv"
	"strings"

	"github.com/lockstep-storage/lockstep/api/internal/cinder/kit"
	"github.com/lockstep-storage/lockstep/api/internal/web"
	"github.com/lockstep-storage/lockstep/fsm"
)

// Filters returns the value that each filter of a list compares.
func Filters(state *fsm.State) map[string]func(fsm.Volume) any {
	typeID := typeIDs(state)
	return map[string]func(fsm.Volume) any{
		"id":     func(v fsm.Volume) any { return v.ID },
		"name":   func(v fsm.Volume) any { return kit.OrNull(v.Name) },
		"status": func(v fsm.Volume) any { return string(v.ShownStatus()) },
		"size":   func(v fsm.Volume) any { return strconv.FormatInt(v.Size, 10) },
		"host": func(v fsm.Volume) any {
			return func(want string) bool { return web.MatchesHost(v.Host, kit.WithoutPool(want)) && inPool(&v, want) }
		},
		"cluster_name": func(v fsm.Volume) any {
			return func(want string) bool { return v.Cluster == kit.WithoutPool(want) && inPool(&v, want) }
		},
		"metadata":        func(v fsm.Volume) any { return v.Metadata },
		"glance_metadata": func(v fsm.Volume) any { return imagePairs(&v) },
		"bootable": func(v fsm.Volume) any {
			return func(want string) bool {
				is, err := web.ParseBool("bootable", want)
				return err == nil && is == v.Bootable
			}
		},
		"migration_status": func(v fsm.Volume) any {
			return cmp.Or(v.MigrationStatus, "None") // null differs from an empty string
		},
		"multiattach":         func(v fsm.Volume) any { return func(want string) bool { return kit.IsTrue(want) == v.Multiattach } },
		"volume_type_id":      func(v fsm.Volume) any { return typeID(v.VolumeType) },
		"consumes_quota":      func(fsm.Volume) any { return func(want string) bool { return kit.IsTrue(want) } },
		"display_name":        func(v fsm.Volume) any { return kit.OrNull(v.Name) },
		"display_description": func(v fsm.Volume) any { return kit.OrNull(v.Description) },
		"source_volid":        func(v fsm.Volume) any { return kit.OrNull(v.SourceVolumeID) },
		"snapshot_id":         func(v fsm.Volume) any { return kit.OrNull(v.SnapshotID) },
		"availability_zone":   func(v fsm.Volume) any { return state.ZoneOf(&v) },
		"replication_status":  func(v fsm.Volume) any { return string(v.ReplicationStatus) },
		"volume_type":         func(v fsm.Volume) any { return v.VolumeType },
		"group_id":            func(v fsm.Volume) any { return kit.OrNull(v.GroupID) },
		"project_id":          func(v fsm.Volume) any { return v.ProjectID },
		"user_id":             func(v fsm.Volume) any { return v.UserID },
	}
}

// typeIDs returns a function that gives the ID of the volume type with a name. It remembers its
// results, because finding a type by its name reads all types. It is not safe for concurrent use.
func typeIDs(state *fsm.State) func(name string) string {
	known := map[string]string{}
	return func(name string) string {
		id, ok := known[name]
		if !ok {
			t, _ := kit.VolumeType(state, name)
			id = t.ID
			known[name] = id
		}
		return id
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
			return web.FieldFault(name, is, fmt.Sprintf("%s'%s = %s'", kit.PrefixInvalid, name, web.Cut(is)), "true", "false")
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
func volumeSorts(state *fsm.State) map[string]func(a, b fsm.Volume) int {
	typeID := typeIDs(state)
	return map[string]func(a, b fsm.Volume) int{
		"id":                func(a, b fsm.Volume) int { return cmp.Compare(a.ID, b.ID) },
		"name":              func(a, b fsm.Volume) int { return fsm.CompareText(a.Name, b.Name) },
		"display_name":      func(a, b fsm.Volume) int { return fsm.CompareText(a.Name, b.Name) },
		"status":            func(a, b fsm.Volume) int { return cmp.Compare(a.ShownStatus(), b.ShownStatus()) },
		"size":              func(a, b fsm.Volume) int { return cmp.Compare(a.Size, b.Size) },
		"volume_type_id":    func(a, b fsm.Volume) int { return cmp.Compare(typeID(a.VolumeType), typeID(b.VolumeType)) },
		"cluster_name":      func(a, b fsm.Volume) int { return cmp.Compare(a.Cluster, b.Cluster) },
		"user_id":           func(a, b fsm.Volume) int { return cmp.Compare(a.UserID, b.UserID) },
		"created_at":        func(a, b fsm.Volume) int { return cmp.Compare(a.Index, b.Index) },
		"updated_at":        func(a, b fsm.Volume) int { return cmp.Compare(a.UpdatedAt, b.UpdatedAt) },
		"host":              func(a, b fsm.Volume) int { return cmp.Compare(a.Host, b.Host) },
		"availability_zone": func(a, b fsm.Volume) int { return fsm.CompareText(state.ZoneOf(&a), state.ZoneOf(&b)) },
		"project_id":        func(a, b fsm.Volume) int { return cmp.Compare(a.ProjectID, b.ProjectID) },
		"bootable": func(a, b fsm.Volume) int {
			return cmp.Compare(strconv.FormatBool(a.Bootable), strconv.FormatBool(b.Bootable))
		},
		"replication_status": func(a, b fsm.Volume) int { return cmp.Compare(a.ReplicationStatus, b.ReplicationStatus) },
	}
}

// listVolumes answers GET volumes.
func listVolumes(x *kit.Exchange) error {
	return volumeList(x, volumeSummary)
}

func volumeList(x *kit.Exchange, row func(*kit.Exchange, *fsm.Volume) any) error {
	p, err := x.Page()
	if err != nil {
		return err
	}

	x.IgnoreClosedFilters(p, "volume")
	if x.Version < withGroupFilter {
		delete(p.Filters, "group_id")
	}
	if x.Version < withImageFilter {
		delete(p.Filters, "glance_metadata")
	}
	times, err := x.TimeFilters(p.Filters)
	if err != nil {
		return err
	}

	if err := checkVolumeFilters(p.Filters); err != nil {
		return err
	}
	if err := x.EnsureFresh(); err != nil {
		return err
	}

	filters := Filters(x.State)
	filters[kit.CreatedAt] = func(v fsm.Volume) any { return times[kit.CreatedAt].Of(v.CreatedAt) }
	filters[kit.UpdatedAt] = func(v fsm.Volume) any { return times[kit.UpdatedAt].Of(v.UpdatedAt) }

	// A filter that lists several values cannot use an index.
	indexed := maps.Clone(p.Filters)
	for _, name := range matchLists(x, p.Filters, filters) {
		delete(indexed, name)
	}

	l := kit.Lister[fsm.Volume]{
		Noun: "volumes", Rows: x.State.Volumes, Filters: filters, Sorts: volumeSorts(x.State),
		Open: kit.OpenFilters("volume"), Get: x.State.VisibleVolume, Missing: kit.NoVolume,
		ID:    func(v fsm.Volume) string { return v.ID },
		Index: func(v fsm.Volume) uint64 { return v.Index },
		Row:   func(v *fsm.Volume) any { return row(x, v) },
	}
	useIndexes(&l, x.State, indexed)
	return kit.List(x, p, l)
}

// inPool reports whether a volume may be in the pool that a host or a cluster ends in. The name of
// the backend stands for all its pools.
func inPool(v *fsm.Volume, name string) bool {
	backend, pool, _ := strings.Cut(name, "#")
	return pool == "" || name == kit.WithPool(backend) || cmp.Or(v.PoolName(), pool) == pool
}
