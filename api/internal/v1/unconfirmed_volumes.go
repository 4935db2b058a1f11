package v1

import (
	"net/http"

	"github.com/lockstep-storage/lockstep/api/client"
	"github.com/lockstep-storage/lockstep/api/internal/web"
	"github.com/lockstep-storage/lockstep/fsm"
	"github.com/lockstep-storage/lockstep/fsm/explain"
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
		all.Volumes = append(all.Volumes, unconfirmedView(x.State, doubt))
	}
	return x.JSON(http.StatusOK, all)
}

func unconfirmedView(state *fsm.State, doubt fsm.Doubt) client.UnconfirmedVolume {
	v, _ := state.Volume(doubt.VolumeID)
	shown := client.UnconfirmedVolume{
		ID: v.ID, Name: explain.VolumeName(&v), ProjectID: v.ProjectID, OwnerInDoubt: doubt.Owner, UseInDoubt: doubt.Use,
		NovaInstance: doubt.Server, NovaMayBeOlder: doubt.Recent,
	}
	if doubt.IsContradicted() && doubt.UsedBy != v.ProjectID {
		shown.UsedBy = doubt.UsedBy
	}
	for _, a := range state.Attachments(v.ID) {
		if a.Instance != "" {
			shown.Instances = append(shown.Instances, a.Instance)
		}
	}
	return shown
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
	if err := checkFromNova(x, asked); err != nil {
		return err
	}
	cmd := fsm.ConfirmVolumes{IDs: asked.Volumes, All: asked.All, ProjectID: asked.ProjectID, FromNova: asked.FromNova}
	if err := x.Commit("", cmd); err != nil {
		return err
	}
	h.Log.Warn("restored volumes confirmed", "volumes", asked.Volumes, "all", asked.All, "project", asked.ProjectID,
		"from_nova", asked.FromNova, "user", x.User)
	x.WriteHeader(http.StatusNoContent)
	return nil
}

// checkFromNova lets Nova overrule a record only for an instance of the volume's owner.
func checkFromNova(x *web.Exchange, asked client.Confirmation) error {
	if !asked.FromNova {
		return nil
	}
	if asked.All || asked.ProjectID != "" {
		return web.FieldFault("from_nova", "", "give from_nova only with volumes")
	}
	if err := x.EnsureFresh(); err != nil {
		return err
	}
	for _, id := range asked.Volumes {
		if doubt, _ := x.State.Doubt(id); doubt.Server == "" || unconfirmedView(x.State, doubt).UsedBy != "" {
			message := "volume " + id + " is not closed for an instance of its owner that only Nova names: " +
				"to see what it needs, type: lockstep state confirm"
			return &web.Fault{Status: http.StatusConflict, Code: fsm.ErrConflict, Field: "from_nova", Message: message}
		}
	}
	return nil
}
