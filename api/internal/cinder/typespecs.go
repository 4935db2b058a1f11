package cinder

import (
	"fmt"
	"net/http"
	"slices"
	"strings"

	"github.com/lockstep-storage/lockstep/api/internal/web"
	"github.com/lockstep-storage/lockstep/fsm"
)

// storedType returns the volume type in the path, or an error if its extra specs cannot
// change.
func (x *exchange) storedType() (fsm.VolumeType, error) {
	t, err := x.typeByID()
	if err != nil {
		return t, err
	}
	if t.ID == fsm.DefaultTypeID {
		return t, web.BadRequest("The volume type %s is the default volume type and cannot be changed.", t.ID)
	}
	return t, nil
}

// respecified returns the type in the path, or an error if its extra specs cannot change
// because volumes have it.
func (x *exchange) respecified() (fsm.VolumeType, error) {
	t, err := x.storedType()
	if err == nil && x.State.TypeUsed(t.Name) {
		return t, web.BadRequest("Volume Type is currently in use.")
	}
	return t, err
}

// addExtraSpecs answers POST types/{id}/extra_specs with the added specs.
func (h *Handlers) addExtraSpecs(x *exchange) error {
	body, err := x.valid("extra_specs")
	if err != nil {
		return err
	}
	return x.setExtraSpecs(body, func(pairs []fsm.KeyValue) any { return map[string]any{"extra_specs": metadata(pairs)} })
}

// setExtraSpec answers PUT types/{id}/extra_specs/{key}.
func (h *Handlers) setExtraSpec(x *exchange) error {
	body, err := x.valid("extra_spec")
	if err != nil {
		return err
	}
	if key := body.Only(); key != x.Param("key") {
		return web.BadRequest("Request body and URI mismatch")
	}
	return x.setExtraSpecs(web.Object{"extra_specs": body.Raw()}, func(pairs []fsm.KeyValue) any { return metadata(pairs) })
}

func (x *exchange) setExtraSpecs(body web.Object, answer func([]fsm.KeyValue) any) error {
	pairs, err := pairsOf(body, "extra_specs")
	if err != nil {
		return err
	}
	t, err := x.respecified()
	if err != nil {
		return err
	}
	if err := x.Commit(t.ID, fsm.SetExtraSpecs{ID: t.ID, Set: pairs}); err != nil {
		return fmt.Errorf("extra specs of %s: %w", t.Name, err)
	}
	return x.JSON(http.StatusOK, answer(pairs))
}

func noExtraSpec(id, key string) error {
	return web.NewFault(http.StatusNotFound, "Volume Type %s has no extra specs with key %s.", id, key)
}

// showExtraSpec answers GET types/{id}/extra_specs/{key}.
func (h *Handlers) showExtraSpec(x *exchange) error {
	t, err := x.typeByID()
	if err != nil {
		return err
	}
	key := x.Param("key")
	specs := x.seenSpecs(&t)
	i := slices.IndexFunc(specs, func(kv fsm.KeyValue) bool { return kv.Key == key })
	if i < 0 {
		return noExtraSpec(t.ID, key)
	}
	return x.JSON(http.StatusOK, metadata(specs[i:i+1]))
}

// dropExtraSpec answers DELETE types/{id}/extra_specs/{key}.
func (h *Handlers) dropExtraSpec(x *exchange) error {
	t, err := x.respecified()
	if err != nil {
		return err
	}
	key := x.Param("key")
	err = x.Commit(t.ID, fsm.SetExtraSpecs{ID: t.ID, Drop: key})
	if r, ok := web.RefusedFor(err, fsm.ErrNotFound); ok && r.Field == "key" {
		return noExtraSpec(t.ID, key)
	}
	if err != nil {
		return fmt.Errorf("extra specs of %s: %w", t.Name, err)
	}
	x.empty(http.StatusAccepted, web.TypeJSON)
	return nil
}

// updateType answers PUT types/{id}.
func (h *Handlers) updateType(x *exchange) error {
	body, err := x.valid("type_update")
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
	t, err := x.storedType()
	if err != nil {
		return err
	}
	cmd := fsm.EditVolumeType{ID: t.ID, Name: maybe(asked, "name")}
	if asked.Has("description") {
		cmd.Description = new(described(asked, "description"))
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
	if t, err = x.typeByID(); err != nil {
		return err
	}
	row := typeRow(&t)
	delete(row, "os-volume-type-access:is_public") // Cinder includes it in every other answer
	return x.JSON(http.StatusOK, map[string]any{"volume_type": row})
}
