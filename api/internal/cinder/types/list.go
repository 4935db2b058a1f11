package types

import (
	"cmp"
	"iter"
	"slices"
	"strconv"
	"strings"

	"github.com/lockstep-storage/lockstep/api/internal/cinder/kit"
	"github.com/lockstep-storage/lockstep/api/internal/web"
	"github.com/lockstep-storage/lockstep/fsm"
)

// listedType is a volume type with its position by creation. The oldest type is at 1.
type listedType struct {
	fsm.VolumeType

	at uint64
}

// listedTypes holds all volume types, oldest first.
type listedTypes []fsm.VolumeType

func (all listedTypes) get(id string) (listedType, bool) {
	i := slices.IndexFunc(all, func(t fsm.VolumeType) bool { return t.ID == id })
	if i < 0 {
		return listedType{}, false
	}
	return listedType{all[i], uint64(i + 1)}, true
}

// before yields the wanted types at positions below end, newest first. An end of 0 yields
// all.
func (all listedTypes) before(end uint64, wanted func(*fsm.VolumeType) bool) iter.Seq[listedType] {
	return func(yield func(listedType) bool) {
		for i, t := range slices.Backward(all) {
			at := uint64(i + 1)
			if (end != 0 && at >= end) || !wanted(&t) {
				continue
			}
			if !yield(listedType{t, at}) {
				return
			}
		}
	}
}

// visibilityFilter returns the is_public filter for lists of volume types and group types. It selects the
// public types, unless an administrator asks for the private ones, or with "none" for all.
func visibilityFilter(x *kit.Exchange) (wanted func(private bool) bool, err error) {
	if !x.Admin || !x.Query.Has("is_public") {
		return func(private bool) bool { return !private }, nil
	}

	asked := x.Query.Get("is_public")
	if strings.EqualFold(asked, "none") {
		return func(bool) bool { return true }, nil
	}
	wantsPublic, err := web.ParseBool("is_public", asked)
	if err != nil {
		return nil, web.BadRequest("Invalid is_public filter [%s]", web.Cut(asked))
	}
	return func(private bool) bool { return private != wantsPublic }, nil
}

// listTypes answers GET types, newest first.
func listTypes(x *kit.Exchange) error {
	wanted, err := visibilityFilter(x)
	if err != nil {
		return err
	}
	p, err := x.UncountedPage()
	if err != nil {
		return err
	}

	x.IgnoreClosedFilters(p, "volume_type")
	delete(p.Filters, "is_public")
	delete(p.Filters, "project_id") // types belong to no project
	all := listedTypes(kit.AllTypes(x.State))

	// A private type also counts as public for the projects that may use it.
	listed := func(t *fsm.VolumeType) bool {
		return wanted(t.Private) || wanted(!x.State.TypeOpenTo(t, x.Project))
	}

	// In this list, Cinder ignores a marker that the caller cannot see.
	if p.Marked {
		marker, found := all.get(p.Marker)
		p.Marked = found && (x.Admin || listed(&marker.VolumeType))
	}

	return kit.List(x, p, kit.Lister[listedType]{
		Noun: "volume_types", Links: "volume_type_links", Get: all.get, Missing: kit.NoType, Open: kit.OpenFilters("volume_type"),
		Rows:  func(before uint64) iter.Seq[listedType] { return all.before(before, listed) },
		ID:    func(t listedType) string { return t.ID },
		Index: func(t listedType) uint64 { return t.at },
		Row:   func(t *listedType) any { return typeDetail(x, &t.VolumeType) },
		Filters: map[string]func(listedType) any{
			"id":          func(t listedType) any { return t.ID },
			"name":        func(t listedType) any { return t.Name },
			"description": func(t listedType) any { return t.Description },
			"extra_specs": func(t listedType) any { return seenSpecs(x, &t.VolumeType) },
		},
		Sorts: map[string]func(a, b listedType) int{
			"name":        func(a, b listedType) int { return fsm.CompareText(a.Name, b.Name) },
			"description": func(a, b listedType) int { return fsm.CompareText(a.Description, b.Description) },
			"is_public": func(a, b listedType) int {
				return cmp.Compare(strconv.FormatBool(a.Private), strconv.FormatBool(b.Private))
			},
			"updated_at": func(a, b listedType) int { return cmp.Compare(a.UpdatedAt, b.UpdatedAt) },
		},
	})
}

// listGroupTypes answers GET group_types, newest first.
func listGroupTypes(x *kit.Exchange) error {
	wanted, err := visibilityFilter(x)
	if err != nil {
		return err
	}

	p, err := x.Page()
	if err != nil {
		return err
	}
	p.Filters = map[string]string{} // Cinder has no other filters here
	p.Count = false
	if err := x.EnsureFresh(); err != nil {
		return err
	}

	return kit.List(x, p, kit.Lister[fsm.GroupType]{
		Noun: "group_types", Links: "group_type_links", Missing: kit.NoGroupType,
		Rows: func(before uint64) iter.Seq[fsm.GroupType] {
			return groupTypes(x.State, before, wanted)
		},
		Get:   func(id string) (fsm.GroupType, bool) { return seenGroupType(x, id) },
		ID:    func(t fsm.GroupType) string { return t.ID },
		Index: func(t fsm.GroupType) uint64 { return t.Index },
		Row:   func(t *fsm.GroupType) any { return groupTypeRow(x, t) },
		Sorts: map[string]func(a, b fsm.GroupType) int{
			"name":       func(a, b fsm.GroupType) int { return fsm.CompareText(a.Name, b.Name) },
			"updated_at": func(a, b fsm.GroupType) int { return cmp.Compare(a.UpdatedAt, b.UpdatedAt) },
		},
	})
}

// groupTypes yields the group types created before the log index before, newest first.
// An index of 0 yields all. The reserved type comes last.
func groupTypes(state *fsm.State, before uint64, wanted func(private bool) bool) iter.Seq[fsm.GroupType] {
	all := slices.DeleteFunc(slices.Collect(state.GroupTypes()), func(t fsm.GroupType) bool { return t.Retained })
	if kit.ReservedGroupType(state) == kit.ReservedGroupTypeID {
		all = append(all, reservedGroupType())
	}
	slices.SortStableFunc(all, func(a, b fsm.GroupType) int { return cmp.Compare(b.Index, a.Index) })
	return func(yield func(fsm.GroupType) bool) {
		for _, t := range all {
			if (before == 0 || t.Index < before) && wanted(t.Private) && !yield(t) {
				return
			}
		}
	}
}
