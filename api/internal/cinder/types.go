package cinder

import (
	"cmp"
	"fmt"
	"iter"
	"net/http"
	"slices"
	"strconv"
	"strings"

	"github.com/google/uuid"

	"github.com/lockstep-storage/lockstep/api/internal/web"
	"github.com/lockstep-storage/lockstep/fsm"
	"github.com/lockstep-storage/lockstep/fsm/explain"
)

func defaultType() fsm.VolumeType {
	return fsm.VolumeType{ID: fsm.DefaultTypeID, Name: fsm.DefaultTypeName, Description: "Default Volume Type"}
}

// volumeType returns a volume type by ID or name.
func volumeType(state *fsm.State, idOrName string) (fsm.VolumeType, bool) {
	t, ok := state.TypeNamed(idOrName)
	if t.ID == fsm.DefaultTypeID {
		return defaultType(), true
	}
	return t, ok
}

// allTypes returns all volume types, oldest first.
func allTypes(state *fsm.State) []fsm.VolumeType {
	all := slices.Collect(state.VolumeTypes())
	if t, _ := volumeType(state, fsm.DefaultTypeName); t.ID == fsm.DefaultTypeID {
		all = append(all, t)
	}
	slices.SortStableFunc(all, func(a, b fsm.VolumeType) int { return cmp.Compare(a.CreatedAt, b.CreatedAt) })
	return all
}

// volumeType returns a volume type by ID or name if the caller may see it. Only
// administrators see private types.
func (x *exchange) volumeType(idOrName string) (fsm.VolumeType, bool) {
	t, ok := volumeType(x.State, idOrName)
	if !ok || t.Private && !x.Admin { //mutant:private-type-named
		return fsm.VolumeType{}, false
	}
	return t, true
}

// wantedType returns the volume type that a request names, or Cinder's error if the
// caller cannot see it.
func (x *exchange) wantedType(idOrName string) (fsm.VolumeType, error) {
	t, ok := x.volumeType(idOrName)
	switch {
	case ok:
		return t, nil
	case uuid.Validate(idOrName) == nil:
		return fsm.VolumeType{}, noType(idOrName)
	}
	return fsm.VolumeType{}, web.NewFault(http.StatusNotFound, "Volume type with name %s could not be found.", idOrName)
}

func noType(id string) error {
	return web.NewFault(http.StatusNotFound, "Volume type %s could not be found.", id)
}

// typeRow returns a volume type in Cinder's format.
func typeRow(t *fsm.VolumeType) map[string]any {
	return map[string]any{
		"id": t.ID, "name": t.Name, "is_public": !t.Private, "os-volume-type-access:is_public": !t.Private,
		"description": orNull(t.Description), "extra_specs": metadata(t.ExtraSpecs),
	}
}

// typeDetail returns a volume type in full for an administrator. For other users it
// omits the extra specs that are not public.
func (x *exchange) typeDetail(t *fsm.VolumeType) map[string]any {
	row := typeRow(t)
	if x.Admin {
		row["qos_specs_id"] = nil
		return row
	}
	row["extra_specs"] = metadata(x.seenSpecs(t))
	return row
}

// seenSpecs returns the extra specs of a type that the caller may see.
func (x *exchange) seenSpecs(t *fsm.VolumeType) []fsm.KeyValue {
	if x.Admin {
		return t.ExtraSpecs
	}
	return slices.DeleteFunc(slices.Clone(t.ExtraSpecs), func(kv fsm.KeyValue) bool {
		return !slices.Contains([]string{"replication_enabled", "multiattach", "RESKEY:availability_zones"}, kv.Key)
	})
}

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
func (all listedTypes) before(end uint64, wanted func(private bool) bool) iter.Seq[listedType] {
	return func(yield func(listedType) bool) {
		for i, t := range slices.Backward(all) {
			if at := uint64(i + 1); (end == 0 || at < end) && wanted(t.Private) && !yield(listedType{t, at}) {
				return
			}
		}
	}
}

// listsTypes returns a filter for lists of volume types and group types. It selects the
// public ones unless an administrator sets is_public.
func (x *exchange) listsTypes() (wanted func(private bool) bool, err error) {
	asked, public := x.Query.Get("is_public"), true
	if x.Admin && x.Query.Has("is_public") {
		if strings.EqualFold(asked, "none") {
			return func(bool) bool { return true }, nil
		}
		if public, err = web.ParseBool("is_public", asked); err != nil {
			return nil, web.BadRequest("Invalid is_public filter [%s]", web.Cut(asked))
		}
	}
	return func(private bool) bool { return private != public }, nil
}

// mayFollow reports whether a list may continue after the type that the marker names.
func (x *exchange) mayFollow(t listedType, found bool) bool { return found && (x.Admin || !t.Private) }

// listTypes answers GET types, newest first.
func (h *Handlers) listTypes(x *exchange) error {
	wanted, err := x.listsTypes()
	if err != nil {
		return err
	}
	p, err := x.page()
	if err != nil {
		return err
	}
	delete(p.filters, "is_public")
	delete(p.filters, "project_id") // types belong to no project
	p.uncounted(x)
	if err := x.EnsureFresh(); err != nil {
		return err
	}
	all := listedTypes(allTypes(x.State))
	p.marked = p.marked && x.mayFollow(all.get(p.marker)) // Cinder ignores an unknown marker here
	return list(x, p, lister[listedType]{
		noun: "volume_types", links: "volume_type_links", get: all.get, missing: noType, open: []string{"extra_specs"},
		rows:  func(before uint64) iter.Seq[listedType] { return all.before(before, wanted) },
		id:    func(t listedType) string { return t.ID },
		index: func(t listedType) uint64 { return t.at },
		row:   func(t *listedType) any { return x.typeDetail(&t.VolumeType) },
		filters: map[string]func(listedType) any{
			"id":          func(t listedType) any { return t.ID },
			"name":        func(t listedType) any { return t.Name },
			"description": func(t listedType) any { return t.Description },
			"extra_specs": func(t listedType) any { return t.ExtraSpecs },
		},
		sorts: map[string]func(a, b listedType) int{
			"id":          func(a, b listedType) int { return cmp.Compare(a.ID, b.ID) },
			"name":        func(a, b listedType) int { return compareText(a.Name, b.Name) },
			"description": func(a, b listedType) int { return compareText(a.Description, b.Description) },
			"is_public": func(a, b listedType) int {
				return cmp.Compare(strconv.FormatBool(a.Private), strconv.FormatBool(b.Private))
			},
			"created_at": func(a, b listedType) int { return cmp.Compare(a.at, b.at) },
			"updated_at": func(a, b listedType) int { return cmp.Compare(a.UpdatedAt, b.UpdatedAt) },
		},
	})
}

// typeByID returns the volume type that the path names.
func (x *exchange) typeByID() (fsm.VolumeType, error) {
	if err := x.EnsureFresh(); err != nil {
		return fsm.VolumeType{}, err
	}
	id := x.Param("id")
	if id == "default" {
		t, ok := x.volumeType(fsm.DefaultTypeName)
		if !ok {
			return t, noType(id)
		}
		return t, nil
	}
	t, ok := x.volumeType(id)
	if !ok || t.ID != id { // the path takes no names
		return t, noType(id)
	}
	return t, nil
}

// showType answers GET types/{id} and GET types/default.
func (h *Handlers) showType(x *exchange) error {
	t, err := x.typeByID()
	if err != nil {
		return err
	}
	row := x.typeDetail(&t)
	if x.Param("id") == "default" {
		delete(row, "os-volume-type-access:is_public")
	}
	return x.JSON(http.StatusOK, map[string]any{"volume_type": row})
}

func (h *Handlers) showExtraSpecs(x *exchange) error {
	t, err := x.typeByID()
	if err != nil {
		return err
	}
	return x.JSON(http.StatusOK, map[string]any{"extra_specs": metadata(x.seenSpecs(&t))})
}

// createType answers POST types.
func (h *Handlers) createType(x *exchange) error {
	body, err := x.valid("type_create")
	if err != nil {
		return err
	}
	asked := body.Sub("volume_type")
	public, err := asked.Flag("os-volume-type-access:is_public", "true")
	if err != nil {
		return err
	}
	specs, err := pairsOf(asked, "extra_specs")
	if err != nil {
		return err
	}
	t := fsm.VolumeType{ID: x.NewID("type"), Name: asked.Text("name"), Description: described(asked, "description"), Private: !public, ExtraSpecs: specs}
	if err := x.Commit(t.ID, fsm.CreateVolumeType{Type: t}); err != nil {
		return fmt.Errorf("create volume type %s: %w", t.Name, err)
	}
	return x.JSON(http.StatusOK, map[string]any{"volume_type": typeRow(&t)})
}

// deleteType answers DELETE types/{id}.
func (h *Handlers) deleteType(x *exchange) error {
	t, err := x.typeByID()
	if err != nil {
		return err
	}
	if t.Name == fsm.DefaultTypeName {
		return web.BadRequest("The volume type %s is a default volume type and cannot be deleted.", t.ID)
	}
	err = x.Commit(t.ID, fsm.DeleteVolumeType{ID: t.ID})
	if r, ok := web.RefusedFor(err, fsm.ErrConflict); ok {
		return web.BadRequest("%s", explain.Refusal(r))
	}
	if err != nil {
		return fmt.Errorf("delete volume type %s: %w", t.ID, err)
	}
	x.empty(http.StatusAccepted, web.TypeHTML)
	return nil
}
