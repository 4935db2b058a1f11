package v1

import (
	"fmt"
	"net/http"

	"github.com/lockstep-storage/lockstep/api/client"
	"github.com/lockstep-storage/lockstep/api/internal/web"
	"github.com/lockstep-storage/lockstep/fsm"
)

// setVolumeKey answers PUT /v1/volumes/{id}/key.
func (h *Handlers) setVolumeKey(x *web.Exchange) error {
	var asked client.VolumeKey
	if err := x.Decode(h.schemas, "volume_key", &asked); err != nil {
		return err
	}
	if err := h.CheckKey(x.Context(), asked.KeyID); err != nil {
		return web.FieldFault("encryption_key_id", asked.KeyID, fmt.Sprintf(
			"the nodes cannot read the key %s (%v): check its id and its access list in Barbican", asked.KeyID, err))
	}
	id := x.Param("id")
	if err := x.Commit(id, fsm.SetVolumeKey{ID: id, KeyID: asked.KeyID}); err != nil {
		return err
	}
	h.Log.Warn("volume key replaced", "volume", id, "key", asked.KeyID, "user", x.User)
	x.WriteHeader(http.StatusNoContent)
	return nil
}
