package encryption

import (
	"cmp"
	"maps"
	"net/http"
	"strconv"

	"github.com/lockstep-storage/lockstep/api/internal/cinder/kit"
	"github.com/lockstep-storage/lockstep/api/internal/web"
	"github.com/lockstep-storage/lockstep/fsm"
)

func typeInPath(x *kit.Exchange) (fsm.VolumeType, error) {
	if err := x.EnsureFresh(); err != nil {
		return fsm.VolumeType{}, err
	}
	t, ok := x.VolumeType(x.Param("id"))
	if !ok {
		return t, kit.NoType(x.Param("id"))
	}
	return t, nil
}

func missing(t *fsm.VolumeType) error {
	return web.NewFault(http.StatusNotFound, "Volume type encryption for type %s does not exist.", t.ID)
}

// specs returns the fields that a compute host needs.
func specs(e *fsm.Encryption) map[string]any {
	row := map[string]any{"provider": e.Provider, "control_location": e.ControlLocation, "cipher": kit.OrNull(e.Cipher), "key_size": nil}
	if e.KeySize > 0 {
		row["key_size"] = e.KeySize
	}
	return row
}

// showOfType answers GET types/{id}/encryption, with or without the name of a field. Any user may learn
// that a type has no encryption.
func showOfType(x *kit.Exchange) error {
	t, err := typeInPath(x)
	if err != nil {
		return err
	}

	row := map[string]any{}
	if t.Encrypted() {
		if err := x.Allowed("volume_extension:volume_type_encryption:get"); err != nil {
			return err
		}
		e := &t.Encryption
		row = specs(e)
		row["volume_type_id"] = t.ID
		row["encryption_id"] = e.ID
		row["created_at"] = kit.Stamp(e.CreatedAt)
		row["updated_at"] = kit.Stamp(e.UpdatedAt)
		row["deleted"] = false
		row["deleted_at"] = nil
	}

	key := x.Param("key")
	if key == "" {
		return x.JSON(http.StatusOK, row)
	}
	value, ok := row[key]
	if !ok {
		return missing(&t)
	}
	return x.JSON(http.StatusOK, map[string]any{key: value})
}

// showOfVolume answers GET volumes/{id}/encryption. A drill's test instance opens its copy with the volume's key.
func showOfVolume(x *kit.Exchange) error {
	if err := x.EnsureFresh(); err != nil {
		return err
	}
	twin, _ := x.TwinCopy(x.Param("id"))
	v, err := x.Volume(cmp.Or(twin.Volume, x.Param("id")))
	if err != nil {
		return err
	}
	row := map[string]any{"encryption_key_id": kit.OrNull(v.KeyID)}
	if v.KeyID != "" {
		maps.Copy(row, specs(x.State.EncryptionOf(v.VolumeType)))
	}
	if x.Param("key") == "" {
		return x.JSON(http.StatusOK, row)
	}
	if value, ok := row[x.Param("key")]; ok {
		return x.JSON(http.StatusOK, value)
	}
	return web.NewFault(http.StatusNotFound, "The encryption of this volume has no such key.")
}

// create answers POST types/{id}/encryption.
func create(x *kit.Exchange) error {
	body, err := x.Valid("encryption_create")
	if err != nil {
		return err
	}
	t, err := typeInPath(x)
	if err != nil {
		return err
	}

	switch {
	case t.ID == fsm.DefaultTypeID:
		return web.BadRequest("The built-in type %s cannot be encrypted. Encrypt another type, and make that the default.", t.Name)
	case t.Encrypted() && !x.Repeated && !x.State.TypeUsed(t.Name):
		return web.BadRequest("Volume type encryption for type %s already exists.", t.ID)
	}

	t.Encryption = fsm.Encryption{ID: x.NewID("encryption")}
	answer := map[string]any{"volume_type_id": t.ID, "encryption_id": t.Encryption.ID}
	return set(x, &t, body.Sub("encryption"), "create", answer)
}

// update answers PUT types/{id}/encryption/{key}. As in Cinder, the key may be any word.
func update(x *kit.Exchange) error {
	body, err := x.Valid("encryption_update")
	if err != nil {
		return err
	}
	t, err := encryptedType(x)
	if err != nil {
		return err
	}
	return set(x, &t, body.Sub("encryption"), "update", map[string]any{})
}

// remove answers DELETE types/{id}/encryption/{key}.
func remove(x *kit.Exchange) error {
	t, err := encryptedType(x)
	if err != nil {
		return err
	}

	t.Encryption = fsm.Encryption{}
	if err := commit(x, &t, "delete"); err != nil {
		return err
	}
	x.Empty(http.StatusAccepted, web.TypeHTML)
	return nil
}

// encryptedType returns the type in the path, or an error if it has no encryption. It returns a type in use in any
// case: Cinder reports the use first, and the commit will do so too.
func encryptedType(x *kit.Exchange) (fsm.VolumeType, error) {
	t, err := typeInPath(x)
	if err == nil && !t.Encrypted() && !x.State.TypeUsed(t.Name) {
		err = missing(&t)
	}
	return t, err
}

// set changes the fields that a request names, and adds them to its answer.
func set(x *kit.Exchange, t *fsm.VolumeType, asked web.Object, verb string, answer map[string]any) (err error) {
	e := &t.Encryption
	texts := map[string]*string{"provider": &e.Provider, "cipher": &e.Cipher, "control_location": &e.ControlLocation}
	for name, value := range asked {
		answer[name] = value
		if field := texts[name]; field != nil {
			*field = asked.Text(name)
		}
	}

	size, isPresent := asked["key_size"]
	switch {
	case asked.Has("key_size"):
		e.KeySize, err = strconv.ParseInt(web.PyStr(size), 10, 32)
		if err != nil || e.KeySize < 0 {
			return web.BadRequest("%skey_size must be an integer.", kit.PrefixInvalid)
		}
		answer["key_size"] = e.KeySize
	case isPresent: // null removes it
		e.KeySize = 0
	}

	if err := commit(x, t, verb); err != nil {
		return err
	}
	return x.JSON(http.StatusOK, map[string]any{"encryption": answer})
}

func commit(x *kit.Exchange, t *fsm.VolumeType, verb string) error {
	err := x.Commit(t.ID, fsm.SetEncryption{TypeID: t.ID, Encryption: t.Encryption})
	if r, ok := web.RefusedFor(err, fsm.ErrConflict); ok && r.Reason == fsm.VolumeTypeInUse {
		return web.BadRequest("Cannot %s encryption specs. Volume type in use.", verb)
	}
	return err
}
