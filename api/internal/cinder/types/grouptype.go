package types

import (
	"fmt"
	"net/http"
	"strings"

	"github.com/lockstep-storage/lockstep/api/internal/cinder/kit"
	"github.com/lockstep-storage/lockstep/api/internal/web"
	"github.com/lockstep-storage/lockstep/fsm"
)

func reservedGroupType() fsm.GroupType {
	description := "Default group type for migrating cgsnapshot"
	return fsm.GroupType{
		ID: kit.ReservedGroupTypeID, Name: kit.ReservedGroupTypeName, Description: &description,
		Specs: []fsm.KeyValue{{Key: "consistent_group_snapshot_enabled", Value: "<is> True"}},
	}
}

// groupType returns a group type by ID.
func groupType(state *fsm.State, id string) (fsm.GroupType, bool) {
	if id == kit.ReservedGroupTypeID {
		return reservedGroupType(), true
	}
	t, ok := state.GroupType(id)
	return t, ok && t.ID == id
}

// seenGroupType returns a group type by ID if the caller may see it. Only administrators see
// private ones.
func seenGroupType(x *kit.Exchange, id string) (fsm.GroupType, bool) {
	t, ok := groupType(x.State, id)
	if !ok || t.Private && !x.Admin {
		return fsm.GroupType{}, false
	}
	return t, true
}

// groupTypeRow returns a group type in Cinder's format.
func groupTypeRow(x *kit.Exchange, t *fsm.GroupType) map[string]any {
	row := map[string]any{"id": t.ID, "name": t.Name, "description": t.Description, "is_public": !t.Private}
	if x.Shows(kit.GroupTypeSpecs) {
		row["group_specs"] = kit.Metadata(t.Specs)
	}
	return row
}

// groupTypeByID returns the group type that the path names.
func groupTypeByID(x *kit.Exchange) (fsm.GroupType, error) {
	if err := x.EnsureFresh(); err != nil {
		return fsm.GroupType{}, err
	}
	t, ok := seenGroupType(x, x.Param("id"))
	if !ok {
		return t, kit.NoGroupType(x.Param("id"))
	}
	return t, nil
}

// storedGroupType returns the group type in the path, or an error if it cannot be
// changed.
func storedGroupType(x *kit.Exchange) (fsm.GroupType, error) {
	t, err := groupTypeByID(x)
	if err == nil && t.ID == kit.ReservedGroupType(x.State) {
		err = web.BadRequest("The group type %s is reserved and cannot be changed.", t.ID)
	}
	return t, err
}

// showGroupType answers GET group_types/{id}. There is no default type.
func showGroupType(x *kit.Exchange) error {
	if x.Param("id") == "default" {
		return web.NewFault(http.StatusNotFound, "Default group type can not be found.")
	}
	t, err := groupTypeByID(x)
	if err != nil {
		return err
	}
	return x.JSON(http.StatusOK, map[string]any{"group_type": groupTypeRow(x, &t)})
}

// createGroupType answers POST group_types.
func createGroupType(x *kit.Exchange) error {
	body, err := x.Valid("group_type_create")
	if err != nil {
		return err
	}

	asked := body.Sub("group_type")
	public, err := asked.Flag("is_public", "true")
	if err != nil {
		return err
	}
	specs, err := kit.PairsOf(asked, "group_specs")
	if err != nil {
		return err
	}
	if asked.Text("name") == kit.ReservedGroupTypeName {
		return web.NewFault(http.StatusConflict, "Group Type %s already exists.", kit.ReservedGroupTypeName)
	}

	t := fsm.GroupType{ID: x.NewID("group type"), Name: asked.Text("name"), Description: kit.Maybe(asked, "description"), Private: !public, Specs: specs}
	if err := x.Commit(t.ID, fsm.CreateGroupType{Type: t}); err != nil {
		return fmt.Errorf("create group type %s: %w", t.Name, err)
	}
	return x.JSON(http.StatusAccepted, map[string]any{"group_type": groupTypeRow(x, &t)})
}

// updateGroupType answers PUT group_types/{id}.
func updateGroupType(x *kit.Exchange) error {
	body, err := x.Valid("group_type_update")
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

	t, err := storedGroupType(x)
	if err != nil {
		return err
	}

	cmd := fsm.EditGroupType{ID: t.ID, Name: kit.Maybe(asked, "name"), Description: kit.Maybe(asked, "description")}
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

	if t, err = groupTypeByID(x); err != nil {
		return err
	}
	return x.JSON(http.StatusOK, map[string]any{"group_type": groupTypeRow(x, &t)})
}

// deleteGroupType answers DELETE group_types/{id}.
func deleteGroupType(x *kit.Exchange) error {
	t, err := storedGroupType(x)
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
	x.Empty(http.StatusAccepted, web.TypeHTML)
	return nil
}

// groupSpecs returns the handlers of group_types/{id}/group_specs.
func groupSpecs() specs {
	return specs{
		field: "group_specs", oneSchema: "group_spec", addStatus: http.StatusAccepted, dropType: web.TypeHTML,
		missing: "Group Type %s has no extra spec with key %s.", read: readGroupSpecs, edit: editGroupSpecs,
	}
}

func readGroupSpecs(x *kit.Exchange) (string, []fsm.KeyValue, error) {
	t, err := groupTypeByID(x)
	return t.ID, t.Specs, err
}

func editGroupSpecs(x *kit.Exchange, set []fsm.KeyValue, drop string) error {
	t, err := storedGroupType(x)
	if err != nil {
		return err
	}
	if err := x.Commit(t.ID, fsm.EditGroupType{ID: t.ID, Set: set, Drop: drop}); err != nil {
		return fmt.Errorf("specs of %s: %w", t.Name, err)
	}
	return nil
}
