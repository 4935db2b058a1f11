package cinder

import (
	"cmp"
	"fmt"
	"iter"
	"net/http"
	"slices"
	"strings"

	"github.com/google/uuid"

	"github.com/lockstep-storage/lockstep/api/internal/web"
	"github.com/lockstep-storage/lockstep/fsm"
)

// The reserved group type is Cinder's leftover from the migration of consistency groups.
// Clients can list it but not use it.
const (
	reservedGroupTypeName = "default_cgsnapshot_type"
	reservedGroupTypeID   = "d3fa0170-0000-4000-8000-10c557e90001"
)

func reservedGroupType() fsm.GroupType {
	description := "Default group type for migrating cgsnapshot"
	return fsm.GroupType{
		ID: reservedGroupTypeID, Name: reservedGroupTypeName, Description: &description,
		Specs: []fsm.KeyValue{{Key: "consistent_group_snapshot_enabled", Value: "<is> True"}},
	}
}

// groupType returns a group type by ID.
func groupType(state *fsm.State, id string) (fsm.GroupType, bool) {
	if id == reservedGroupTypeID {
		return reservedGroupType(), true
	}
	t, ok := state.GroupType(id)
	return t, ok && t.ID == id
}

// groupType returns a group type by ID if the caller may see it. Only administrators see
// private ones.
func (x *exchange) groupType(id string) (fsm.GroupType, bool) {
	t, ok := groupType(x.State, id)
	if !ok || t.Private && !x.Admin {
		return fsm.GroupType{}, false
	}
	return t, true
}

// wantedGroupType returns the group type that a new group requests by ID or name.
func (x *exchange) wantedGroupType(idOrName string) (fsm.GroupType, error) {
	t, ok := x.State.GroupType(idOrName)
	switch {
	case idOrName == reservedGroupTypeID || idOrName == reservedGroupTypeName:
		return t, web.BadRequest("Group_type %s is reserved for migrating CGs to groups. Migrated group can only be operated by CG APIs.", reservedGroupTypeID)
	case ok && (x.Admin || !t.Private): //mutant:private-group-type-named
		return t, nil
	case uuid.Validate(idOrName) == nil:
		return fsm.GroupType{}, noGroupType(idOrName)
	}
	return fsm.GroupType{}, web.NewFault(http.StatusNotFound, "Group type with name %s could not be found.", idOrName)
}

func noGroupType(id string) error {
	return web.NewFault(http.StatusNotFound, "Group type %s could not be found.", id)
}

// groupTypeRow returns a group type in Cinder's format. Only administrators see its
// specs.
func (x *exchange) groupTypeRow(t *fsm.GroupType) map[string]any {
	row := map[string]any{"id": t.ID, "name": t.Name, "description": t.Description, "is_public": !t.Private}
	if x.Admin {
		row["group_specs"] = metadata(t.Specs)
	}
	return row
}

// listGroupTypes answers GET group_types, newest first.
func (h *Handlers) listGroupTypes(x *exchange) error {
	wanted, err := x.listsTypes()
	if err != nil {
		return err
	}
	p, err := x.page()
	if err != nil {
		return err
	}
	p.filters, p.count = map[string]string{}, false // Cinder has no other filters here
	if err := x.EnsureFresh(); err != nil {
		return err
	}
	return list(x, p, lister[fsm.GroupType]{
		noun: "group_types", links: "group_type_links", missing: noGroupType,
		rows: func(before uint64) iter.Seq[fsm.GroupType] {
			return groupTypes(x.State, before, wanted)
		},
		get:   x.groupType,
		id:    func(t fsm.GroupType) string { return t.ID },
		index: func(t fsm.GroupType) uint64 { return t.Index },
		row:   func(t *fsm.GroupType) any { return x.groupTypeRow(t) },
		sorts: map[string]func(a, b fsm.GroupType) int{
			"id":         func(a, b fsm.GroupType) int { return cmp.Compare(a.ID, b.ID) },
			"name":       func(a, b fsm.GroupType) int { return compareText(a.Name, b.Name) },
			"created_at": func(a, b fsm.GroupType) int { return cmp.Compare(a.Index, b.Index) },
			"updated_at": func(a, b fsm.GroupType) int { return cmp.Compare(a.UpdatedAt, b.UpdatedAt) },
		},
	})
}

// groupTypes yields the group types created before the log index before, newest first.
// An index of 0 yields all. The reserved type comes last.
func groupTypes(state *fsm.State, before uint64, wanted func(private bool) bool) iter.Seq[fsm.GroupType] {
	all := append(slices.Collect(state.GroupTypes()), reservedGroupType())
	slices.SortStableFunc(all, func(a, b fsm.GroupType) int { return cmp.Compare(b.Index, a.Index) })
	return func(yield func(fsm.GroupType) bool) {
		for _, t := range all {
			if (before == 0 || t.Index < before) && wanted(t.Private) && !yield(t) {
				return
			}
		}
	}
}

// groupTypeByID returns the group type that the path names.
func (x *exchange) groupTypeByID() (fsm.GroupType, error) {
	if err := x.EnsureFresh(); err != nil {
		return fsm.GroupType{}, err
	}
	t, ok := x.groupType(x.Param("id"))
	if !ok {
		return t, noGroupType(x.Param("id"))
	}
	return t, nil
}

// storedGroupType returns the group type in the path, or an error if it cannot be
// changed.
func (x *exchange) storedGroupType() (fsm.GroupType, error) {
	t, err := x.groupTypeByID()
	if err == nil && t.ID == reservedGroupTypeID {
		err = web.BadRequest("The group type %s is reserved and cannot be changed.", t.ID)
	}
	return t, err
}

// showGroupType answers GET group_types/{id}. There is no default type.
func (h *Handlers) showGroupType(x *exchange) error {
	if x.Param("id") == "default" {
		return web.NewFault(http.StatusNotFound, "Default group type can not be found.")
	}
	t, err := x.groupTypeByID()
	if err != nil {
		return err
	}
	return x.JSON(http.StatusOK, map[string]any{"group_type": x.groupTypeRow(&t)})
}

// createGroupType answers POST group_types.
func (h *Handlers) createGroupType(x *exchange) error {
	body, err := x.valid("group_type_create")
	if err != nil {
		return err
	}
	asked := body.Sub("group_type")
	public, err := asked.Flag("is_public", "true")
	if err != nil {
		return err
	}
	specs, err := pairsOf(asked, "group_specs")
	if err != nil {
		return err
	}
	if asked.Text("name") == reservedGroupTypeName {
		return web.NewFault(http.StatusConflict, "Group Type %s already exists.", reservedGroupTypeName)
	}
	t := fsm.GroupType{ID: x.NewID("group type"), Name: asked.Text("name"), Description: maybe(asked, "description"), Private: !public, Specs: specs}
	if err := x.Commit(t.ID, fsm.CreateGroupType{Type: t}); err != nil {
		return fmt.Errorf("create group type %s: %w", t.Name, err)
	}
	return x.JSON(http.StatusAccepted, map[string]any{"group_type": x.groupTypeRow(&t)})
}

// updateGroupType answers PUT group_types/{id}.
func (h *Handlers) updateGroupType(x *exchange) error {
	body, err := x.valid("group_type_update")
	if err != nil {
		return err
	}
	asked := body.Sub("group_type")
	switch {
	case asked.Has("name") && strings.TrimSpace(asked.Text("name")) == "":
		return web.BadRequest("Group type name can not be empty.")
	case !asked.Has("name") && !asked.Has("description") && !asked.Has("is_public"):
		return web.BadRequest("Specify group type name, description or a combination thereof.")
	}
	t, err := x.storedGroupType()
	if err != nil {
		return err
	}
	cmd := fsm.EditGroupType{ID: t.ID, Name: maybe(asked, "name"), Description: maybe(asked, "description")}
	if asked.Has("is_public") {
		public, err := asked.Flag("is_public", "true")
		if err != nil {
			return err
		}
		cmd.Private = new(!public)
	}
	if err := x.Commit(t.ID, cmd); err != nil {
		return fmt.Errorf("group type %s: %w", t.Name, err)
	}
	if t, err = x.groupTypeByID(); err != nil {
		return err
	}
	return x.JSON(http.StatusOK, map[string]any{"group_type": x.groupTypeRow(&t)})
}

// deleteGroupType answers DELETE group_types/{id}.
func (h *Handlers) deleteGroupType(x *exchange) error {
	t, err := x.storedGroupType()
	if err != nil {
		return err
	}
	err = x.Commit(t.ID, fsm.DeleteGroupType{ID: t.ID})
	if _, ok := web.RefusedFor(err, fsm.ErrConflict); ok {
		return web.BadRequest("Target group type is still in use. Group Type %s deletion is not allowed with groups present with the type.", t.ID)
	}
	if err != nil {
		return fmt.Errorf("delete group type %s: %w", t.ID, err)
	}
	x.empty(http.StatusAccepted, web.TypeHTML)
	return nil
}

// listGroupSpecs answers GET group_types/{id}/group_specs.
func (h *Handlers) listGroupSpecs(x *exchange) error {
	t, err := x.groupTypeByID()
	if err != nil {
		return err
	}
	return x.JSON(http.StatusOK, map[string]any{"group_specs": metadata(t.Specs)})
}

// showGroupSpec answers GET group_types/{id}/group_specs/{key}.
func (h *Handlers) showGroupSpec(x *exchange) error {
	t, err := x.groupTypeByID()
	if err != nil {
		return err
	}
	key := x.Param("key")
	i := slices.IndexFunc(t.Specs, func(kv fsm.KeyValue) bool { return kv.Key == key })
	if i < 0 {
		return web.NewFault(http.StatusNotFound, "Group Type %s has no extra spec with key %s.", t.ID, key)
	}
	return x.JSON(http.StatusOK, metadata(t.Specs[i:i+1]))
}

// addGroupSpecs answers POST group_types/{id}/group_specs with the added specs.
func (h *Handlers) addGroupSpecs(x *exchange) error {
	body, err := x.valid("group_specs")
	if err != nil {
		return err
	}
	pairs, err := pairsOf(body, "group_specs")
	if err != nil {
		return err
	}
	return x.setGroupSpecs(http.StatusAccepted, pairs, map[string]any{"group_specs": metadata(pairs)})
}

// setGroupSpec answers PUT group_types/{id}/group_specs/{key}.
func (h *Handlers) setGroupSpec(x *exchange) error {
	body, err := x.valid("group_spec")
	if err != nil {
		return err
	}
	if body.Only() != x.Param("key") {
		return web.BadRequest("Request body and URI mismatch")
	}
	pairs, err := pairsOf(web.Object{"group_specs": body.Raw()}, "group_specs")
	if err != nil {
		return err
	}
	return x.setGroupSpecs(http.StatusOK, pairs, metadata(pairs))
}

func (x *exchange) setGroupSpecs(status int, pairs []fsm.KeyValue, answer any) error {
	t, err := x.storedGroupType()
	if err != nil {
		return err
	}
	if err := x.Commit(t.ID, fsm.EditGroupType{ID: t.ID, Set: pairs}); err != nil {
		return fmt.Errorf("specs of %s: %w", t.Name, err)
	}
	return x.JSON(status, answer)
}

// dropGroupSpec answers DELETE group_types/{id}/group_specs/{key}.
func (h *Handlers) dropGroupSpec(x *exchange) error {
	t, err := x.storedGroupType()
	if err != nil {
		return err
	}
	if err := x.Commit(t.ID, fsm.EditGroupType{ID: t.ID, Drop: x.Param("key")}); err != nil {
		return fmt.Errorf("specs of %s: %w", t.Name, err)
	}
	x.empty(http.StatusAccepted, web.TypeHTML)
	return nil
}
