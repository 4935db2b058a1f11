package manage

import (
	"slices"

	"github.com/lockstep-storage/lockstep/api/internal/cinder/kit"
	"github.com/lockstep-storage/lockstep/api/internal/web"
	"github.com/lockstep-storage/lockstep/fsm"
)

// keyMetadata names the key of encrypted data. Cinder's request has no such field, but every client can send metadata.
const keyMetadata = "encryption_key_id"

// adoptKey gives a managed volume a copy of the key that its metadata name. The original stays in Barbican, so
// deleting a failed or mistaken adoption loses no key.
func adoptKey(x *kit.Exchange, v *fsm.Volume, t *fsm.VolumeType) (err error) {
	var key string
	if i := slices.IndexFunc(v.Metadata, func(kv fsm.KeyValue) bool { return kv.Key == keyMetadata }); i >= 0 {
		key = v.Metadata[i].Value
		v.Metadata = slices.Delete(v.Metadata, i, i+1)
	}
	switch {
	case key == "" && t.Encrypted():
		return web.BadRequest("Invalid volume type: %s is encrypted. Name the volume's key with the metadata %s.", t.Name, keyMetadata)
	case key != "" && !t.Encrypted():
		return web.BadRequest("Invalid volume type: %s is not encrypted. Name an encrypted type, or omit %s.", t.Name, keyMetadata)
	}
	v.KeyID, err = x.Keys().ForVolume(v.ID).Copy(key)
	return err
}
