package attachment

import (
	"fmt"
	"net/http"
	"slices"

	"github.com/lockstep-storage/lockstep/api/instances"
	"github.com/lockstep-storage/lockstep/api/internal/cinder/kit"
	"github.com/lockstep-storage/lockstep/api/internal/web"
	"github.com/lockstep-storage/lockstep/fsm"
	"github.com/lockstep-storage/lockstep/fsm/explain"
)

// deleteAttachment answers DELETE attachments/{id} with the volume's remaining
// attachments.
func deleteAttachment(x *kit.Exchange) error {
	a, err := findAttachment(x)
	if err != nil && x.Repeated { // the state no longer shows which volume it belonged to
		return x.JSON(http.StatusOK, map[string]any{"attachments": []any{}})
	}
	if err != nil {
		return err
	}
	if err := refuseStray(x, instances.CheckRelease, a); err != nil {
		return err
	}
	v, _ := x.State.Volume(a.VolumeID)
	if err := detach(x, &v, fsm.DeleteAttachments{VolumeID: a.VolumeID, ID: a.ID}); err != nil {
		return err
	}
	rows := []any{}
	for _, left := range x.State.Attachments(a.VolumeID) {
		rows = append(rows, attachmentRow(x, &left))
	}
	return x.JSON(http.StatusOK, map[string]any{"attachments": rows})
}

// detachVolume answers os-detach. Detaching a detached volume succeeds and changes
// nothing.
func detachVolume(x *kit.Exchange, v *fsm.Volume, args web.Object) error {
	if err := x.State.Refuse(v.ID, fsm.UseEdit); err != nil && !x.Repeated {
		return err
	}
	return answerDetach(x, "detaching", detach(x, v, fsm.DeleteAttachments{VolumeID: v.ID, ID: args.Text("attachment_id")}))
}

// forceDetach answers os-force_detach. It also ends connections that no attachment records:
// that of the connector, or without one all, unless another attachment stays.
func forceDetach(x *kit.Exchange, v *fsm.Volume, args web.Object) (err error) {
	cmd := fsm.DeleteAttachments{VolumeID: v.ID, ID: args.Text("attachment_id"), Force: true}
	switch ending, valid := endedBy(x.State, cmd); {
	case !valid: // the state refuses, so the storage must not change
	case len(args.Sub("connector")) > 0:
		err = terminate(x, v, kit.Connection{Connector: args["connector"]})
	case len(ending) == len(x.State.Attachments(v.ID)):
		err = terminate(x, v, kit.Connection{All: true})
	}
	if err != nil {
		return err
	}
	return answerDetach(x, "force detaching", detach(x, v, cmd))
}

func answerDetach(x *kit.Exchange, doing string, err error) error {
	if r, ok := web.RefusedFor(err, fsm.ErrConflict); ok {
		return web.BadRequest("Error %s volume - InvalidVolume: Invalid volume: %s", doing, explain.Refusal(r))
	}
	if err == nil {
		x.Empty(http.StatusAccepted, web.TypeJSON)
	}
	return err
}

// terminateConnection answers os-terminate_connection.
func terminateConnection(x *kit.Exchange, v *fsm.Volume, args web.Object) error {
	if err := terminate(x, v, kit.Connection{Connector: args["connector"]}); err != nil {
		return err
	}
	return x.Unchanged(http.StatusAccepted)
}

// terminate ends a connection on the storage. Only the driver knows whom that cuts off, so
// every attachment of the volume must pass the guard.
func terminate(x *kit.Exchange, v *fsm.Volume, c kit.Connection) error {
	if x.Answered() {
		return nil
	}
	if err := guard(x, x.State.Attachments(v.ID)...); err != nil || !connects(x, v) {
		return err
	}
	c.VolumeID, c.Ends = v.ID, true
	if err := x.Serving(); err != nil {
		return err
	}
	if _, err := x.Connect(x.Context(), v.ClusterName(), c); err != nil {
		return fmt.Errorf("end a connection of volume %s: %w", v.ID, err)
	}
	return nil
}

// detach ends an attachment, first on the storage and then in the state.
func detach(x *kit.Exchange, v *fsm.Volume, cmd fsm.DeleteAttachments) error {
	ending, valid := endedBy(x.State, cmd)
	if x.Answered() {
		ending = nil
	}
	// Of several attachments, only the server's may be left when the command arrives.
	if err := guard(x, ending...); err != nil {
		return err
	}
	if !valid {
		ending = nil // the state refuses
	}
	if err := disconnect(x, v, ending...); err != nil {
		return err
	}
	if err := x.Commit(v.ID, cmd); err != nil {
		return fmt.Errorf("detach volume %s: %w", v.ID, err)
	}
	disconnected(x, v, ending...)
	return nil
}

// endedBy returns the attachments that a command means, and whether the state accepts that choice.
func endedBy(state *fsm.State, cmd fsm.DeleteAttachments) (ending []fsm.Attachment, valid bool) {
	ending = state.Attachments(cmd.VolumeID)
	if cmd.ID == "" {
		return ending, len(ending) <= 1
	}
	ending = slices.DeleteFunc(ending, func(a fsm.Attachment) bool { return a.ID != cmd.ID })
	return ending, len(ending) == 1
}
