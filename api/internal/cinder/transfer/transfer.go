package transfer

import (
	"net/http"
	"time"

	"github.com/lockstep-storage/lockstep/api/internal/cinder/kit"
	"github.com/lockstep-storage/lockstep/api/internal/web"
	"github.com/lockstep-storage/lockstep/fsm"
)

// storageTransferWait bounds how long an accepted transfer waits for the driver's call.
const storageTransferWait = 10 * time.Second

func missing(id string) error {
	return web.NewFault(http.StatusNotFound, "Transfer %s could not be found.", id)
}

// find returns a transfer if the caller may see it.
func find(x *kit.Exchange, id string) (fsm.Transfer, error) {
	return kit.Find(x, id, (*fsm.State).Transfer, func(t fsm.Transfer) string { return t.ProjectID }, missing)
}

// refusal translates a refusal of the log into Cinder's words.
func refusal(err error) error {
	return kit.Prefixed(err, map[fsm.Reason]string{
		fsm.VolumeStatusInvalid: "Invalid volume: ", fsm.VolumeInGroup: "Invalid volume: ", fsm.SnapshotNotTransferable: "Invalid snapshot: ",
	})
}

// asked returns the transfer that the body describes.
func asked(x *kit.Exchange) (t fsm.Transfer, err error) {
	schema := "transfer_create"
	if inNewer(x, withSnapshots) {
		schema = "transfer_create_355"
	}
	body, err := x.Valid(schema)
	if err != nil {
		return t, err
	}
	fields := body.Sub("transfer")
	if t.Name, err = kit.ShortText(fields, "name"); err != nil {
		return t, err
	}
	if t.NoSnapshots, err = fields.Flag("no_snapshots", "false"); err != nil {
		return t, err
	}
	v, err := x.Volume(fields.Text("volume_id"))
	t.ID, t.VolumeID, t.ProjectID = x.NewID("transfer"), v.ID, v.ProjectID
	return t, err
}

// create answers POST volume-transfers. Only this answer has the key.
func create(x *kit.Exchange) error {
	t, err := asked(x)
	if err != nil {
		return err
	}

	key := newKey()
	t.KeyHash = hashOf(t.ID, key)
	if v, _ := x.State.Volume(t.VolumeID); v.KeyID != "" && x.Version < withEncrypted {
		return web.BadRequest("Invalid volume: transferring encrypted volume is not supported")
	}
	if err := passKey(x, &t, x.Keys(), x.NodeKeys(), func(id string) error { return x.Commit(t.ID, fsm.CreateTransfer{Transfer: t, KeyID: id}) }); err != nil {
		return refusal(err)
	}

	// If this request is a repeat, the stored transfer has the key of the first attempt, which is lost.
	if t, err = find(x, t.ID); err != nil {
		return err
	}
	if !opens(&t, key) {
		return web.NewFault(http.StatusConflict,
			"An earlier attempt at this request has created transfer %s, whose key is not stored. If you lack the key, delete the transfer and create a new one.", t.ID)
	}

	row := detail(x, &t)
	row["auth_key"] = key
	return x.JSON(http.StatusAccepted, map[string]any{"transfer": row})
}

// accept answers POST volume-transfers/{id}/accept, for a user of any project who knows the key.
func accept(x *kit.Exchange) error {
	body, err := x.Valid("transfer_accept")
	if err != nil {
		return err
	}

	if err := x.EnsureFresh(); err != nil {
		return err
	}
	t, ok := x.State.Transfer(x.Param("id"))
	if !ok {
		return missing(x.Param("id"))
	}

	if !opens(&t, web.PyStr(body.Sub("accept")["auth_key"])) { //mutant:transfer-without-its-key
		return web.BadRequest("Invalid auth key: Attempt to transfer %s with invalid auth key.", t.ID)
	}
	if err := x.State.Refuse(t.VolumeID, fsm.UseTransfer); err != nil {
		return refusal(err)
	}

	if err := passKey(x, &t, x.NodeKeys(), x.Keys(), func(id string) error {
		return x.Create(t.ID, fsm.AcceptTransfer{ID: t.ID, ProjectID: x.Project, UserID: x.User, KeyID: id})
	}); err != nil {
		return refusal(err)
	}

	// Clients attach the volume as soon as they have the answer.
	x.Await(storageTransferWait, func(s *fsm.State) bool {
		pending, isPending := s.StorageTransfer(t.VolumeID)
		return !isPending || pending.FailedAt != 0
	})
	return x.JSON(http.StatusAccepted, map[string]any{"transfer": summary(x, &t)})
}

// withdraw answers DELETE volume-transfers/{id}.
func withdraw(x *kit.Exchange) error {
	t, err := find(x, x.Param("id"))
	if err != nil {
		return err
	}
	if v, _ := x.State.Volume(t.VolumeID); v.KeyID != "" && v.ProjectID != x.Project { //mutant:admin-takes-a-key
		return web.BadRequest("Invalid volume: The key of volume %s must return to its project. Delete the transfer as a user of that project.", v.ID)
	}
	if err := passKey(x, &t, x.NodeKeys(), x.Keys(), func(id string) error { return x.Commit(t.ID, fsm.DeleteTransfer{ID: t.ID, KeyID: id}) }); err != nil {
		return err
	}
	x.Empty(http.StatusAccepted, web.TypeHTML)
	return nil
}

// passKey copies the key of an encrypted volume to another account, and calls commit with the new key's ID. As in
// Cinder, the service account holds the key while the transfer is open, so the former owner cannot delete it.
func passKey(x *kit.Exchange, t *fsm.Transfer, from, to kit.Keys, commit func(id string) error) error {
	v, _ := x.State.Volume(t.VolumeID)
	id, err := from.CopyTo(to.ForVolume(v.ID), v.KeyID)
	if err != nil {
		return err
	}
	return to.Settle(commit(id), v.ID, id)
}
