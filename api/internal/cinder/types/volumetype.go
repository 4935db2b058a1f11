package types

import (
	"fmt"
	"net/http"
	"slices"
	"strings"

	"github.com/lockstep-storage/lockstep/api/internal/cinder/kit"
	"github.com/lockstep-storage/lockstep/api/internal/web"
	"github.com/lockstep-storage/lockstep/fsm"
	"github.com/lockstep-storage/lockstep/fsm/explain"
)

// typeRow returns a volume type in Cinder's format.
func typeRow(x *kit.Exchange, t *fsm.VolumeType) map[string]any {
	row := map[string]any{"id": t.ID, "name": t.Name, "is_public": !t.Private, "description": kit.OrNull(t.Description)}
	if x.Shows(kit.TypeAccess) {
		row["os-volume-type-access:is_public"] = !t.Private
	}
	if x.Shows(kit.TypeSpecs) {
		row["extra_specs"] = kit.Metadata(seenSpecs(x, t))
	}
	return row
}

// typeDetail returns a volume type as a list shows it.
func typeDetail(x *kit.Exchange, t *fsm.VolumeType) map[string]any {
	row := typeRow(x, t)
	if x.Shows(kit.TypeQoS) {
		q, _ := x.State.QoSOfType(t.ID)
		row["qos_specs_id"] = kit.OrNull(q.ID)
	}
	return row
}

// seenSpecs returns the extra specs of a type that the caller may see.
func seenSpecs(x *kit.Exchange, t *fsm.VolumeType) []fsm.KeyValue {
	if x.Shows(kit.TypeSensitiveSpecs) {
		return t.ExtraSpecs
	}
	return slices.DeleteFunc(slices.Clone(t.ExtraSpecs), func(kv fsm.KeyValue) bool {
		return !slices.Contains([]string{"replication_enabled", "multiattach", "RESKEY:availability_zones"}, kv.Key)
	})
}

// typeByID returns the volume type that the path names.
func typeByID(x *kit.Exchange) (fsm.VolumeType, error) {
	if err := x.EnsureFresh(); err != nil {
		return fsm.VolumeType{}, err
	}
	id := x.Param("id")
	if id == "default" {
		t, ok := x.VolumeType(x.State.DefaultTypeOf(x.Project))
		if !ok {
			return t, kit.NoType(id)
		}
		return t, nil
	}
	t, ok := x.VolumeType(id)
	if !ok || t.ID != id { // the path takes no names
		return t, kit.NoType(id)
	}
	return t, nil
}

// showType answers GET types/{id} and GET types/default.
func showType(x *kit.Exchange) error {
	t, err := typeByID(x)
	if err != nil {
		return err
	}
	row := typeDetail(x, &t)
	if x.Param("id") == "default" {
		delete(row, "os-volume-type-access:is_public")
	}
	return x.JSON(http.StatusOK, map[string]any{"volume_type": row})
}

// createType answers POST types.
func createType(x *kit.Exchange) error {
	body, err := x.Valid("type_create")
	if err != nil {
		return err
	}
	asked := body.Sub("volume_type")
	public, err := asked.Flag("os-volume-type-access:is_public", "true")
	if err != nil {
		return err
	}
	specs, err := kit.PairsOf(asked, "extra_specs")
	if err != nil {
		return err
	}
	t := fsm.VolumeType{ID: x.NewID("type"), Name: asked.Text("name"), Description: kit.Described(asked, "description"), Private: !public, ExtraSpecs: specs}
	if err := x.Commit(t.ID, fsm.CreateVolumeType{Type: t}); err != nil {
		return fmt.Errorf("create volume type %s: %w", t.Name, err)
	}
	return x.JSON(http.StatusOK, map[string]any{"volume_type": typeRow(x, &t)})
}

// deleteType answers DELETE types/{id}.
func deleteType(x *kit.Exchange) error {
	t, err := typeByID(x)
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
	x.Empty(http.StatusAccepted, web.TypeHTML)
	return nil
}

// storedType returns the volume type in the path, or an error if its extra specs cannot
// change.
func storedType(x *kit.Exchange) (fsm.VolumeType, error) {
	t, err := typeByID(x)
	if err != nil {
		return t, err
	}
	if t.ID == fsm.DefaultTypeID {
		return t, web.BadRequest("The volume type %s is the default volume type and cannot be changed.", t.ID)
	}
	return t, nil
}

// updateType answers PUT types/{id}.
func updateType(x *kit.Exchange) error {
	body, err := x.Valid("type_update")
	if err != nil {
		return err
	}

	asked := body.Sub("volume_type")
	if !asked.Has("name") && !asked.Has("description") && !asked.Has("is_public") {
		return web.BadRequest("Specify volume type name, description, is_public or a combination thereof.")
	}
	if asked.Has("name") && strings.TrimSpace(asked.Text("name")) == "" {
		return web.BadRequest("Volume type name can not be empty.")
	}

	t, err := storedType(x)
	if err != nil {
		return err
	}

	cmd := fsm.EditVolumeType{ID: t.ID, Name: kit.Maybe(asked, "name")}
	if asked.Has("description") {
		cmd.Description = new(kit.Described(asked, "description"))
	}
	if asked.Has("is_public") {
		public, err := asked.Flag("is_public", "true")
		if err != nil {
			return err
		}
		cmd.Private = new(!public)
	}

	if err := x.Commit(t.ID, cmd); err != nil {
		return fmt.Errorf("volume type %s: %w", t.Name, err)
	}

	if t, err = typeByID(x); err != nil {
		return err
	}
	row := typeRow(x, &t)
	delete(row, "os-volume-type-access:is_public") // Cinder includes it in every other answer
	return x.JSON(http.StatusOK, map[string]any{"volume_type": row})
}

const msgNoExtraSpec = "Volume Type %s has no extra specs with key %s."

// extraSpecs returns the handlers of types/{id}/extra_specs.
func extraSpecs() specs {
	return specs{
		field: "extra_specs", oneSchema: "extra_spec", addStatus: http.StatusOK, dropType: web.TypeJSON,
		missing: msgNoExtraSpec, read: readExtraSpecs, edit: editExtraSpecs,
	}
}

func readExtraSpecs(x *kit.Exchange) (string, []fsm.KeyValue, error) {
	t, err := typeByID(x)
	return t.ID, seenSpecs(x, &t), err
}

func editExtraSpecs(x *kit.Exchange, set []fsm.KeyValue, drop string) error {
	t, err := storedType(x)
	if err != nil {
		return err
	}
	cmd := fsm.SetExtraSpecs{ID: t.ID, Set: set, Drop: drop}
	if cmd.AffectsVolumes() && x.State.TypeUsed(t.Name) {
		return web.BadRequest("Volume Type is currently in use.")
	}
	err = x.Commit(t.ID, cmd)
	if r, ok := web.RefusedFor(err, fsm.ErrNotFound); ok && r.Field == "key" {
		return web.NewFault(http.StatusNotFound, msgNoExtraSpec, t.ID, drop)
	}
	if err != nil {
		return fmt.Errorf("extra specs of %s: %w", t.Name, err)
	}
	return nil
}
