package v1

import (
	"net/http"

	"github.com/lockstep-storage/lockstep/api/client"
	"github.com/lockstep-storage/lockstep/api/internal/web"
	"github.com/lockstep-storage/lockstep/fsm"
)

// maxNamedUnconfirmed bounds [client.UnconfirmedVolumes].Volumes.
const maxNamedUnconfirmed = 1000

// listUnconfirmed answers GET /v1/unconfirmed-volumes.
func (h *Handlers) listUnconfirmed(x *web.Exchange) error {
	if err := x.EnsureFresh(); err != nil {
		return err
	}
	all := client.UnconfirmedVolumes{Count: x.State.DoubtCount(), Volumes: []client.UnconfirmedVolume{}}
	for doubt := range x.State.Doubts() {
		if len(all.Volumes) == maxNamedUnconfirmed {
			break
		}
		v, _ := x.State.Volume(doubt.VolumeID)
		shown := client.UnconfirmedVolume{ID: v.ID, Name: v.Name, ProjectID: v.ProjectID, OwnerInDoubt: doubt.Owner, UseInDoubt: doubt.Use}
		if doubt.Owner {
			shown.UsedBy = doubt.UsedBy
		}
		for _, a := range x.State.Attachments(v.ID) {
			if a.Instance != "" {
				shown.Instances = append(shown.Instances, a.Instance)
			}
		}
		all.Volumes = append(all.Volumes, shown)
	}
	return x.JSON(http.StatusOK, all)
}

// confirmVolumes answers POST /v1/unconfirmed-volumes/confirm.
func (h *Handlers) confirmVolumes(x *web.Exchange) error {
	var asked client.Confirmation
	if err := x.Decode(h.schemas, "volumes_confirm", &asked); err != nil {
		return err
	}
	if asked.All == (len(asked.Volumes) > 0) || (asked.All && asked.ProjectID != "") {
		return web.FieldFault("all", "", "give either all, or volumes with an optional project_id")
	}
	if err := x.Commit("", fsm.ConfirmVolumes{IDs: asked.Volumes, All: asked.All, ProjectID: asked.ProjectID}); err != nil {
		return err
	}
	h.Log.Warn("restored volumes confirmed", "volumes", asked.Volumes, "all", asked.All, "project", asked.ProjectID, "user", x.User)
	x.WriteHeader(http.StatusNoContent)
	return nil
}
