package volume

import (
	"fmt"
	"net/http"
	"slices"

	"github.com/lockstep-storage/lockstep/api/internal/cinder/kit"
	"github.com/lockstep-storage/lockstep/api/internal/cinder/kit/metadata"
	"github.com/lockstep-storage/lockstep/api/internal/web"
	"github.com/lockstep-storage/lockstep/fsm"
	"github.com/lockstep-storage/lockstep/fsm/explain"
)

// Cinder has one message for all volumes that cannot be deleted in their current state. A
// forced deletion names no status, and keeps the space after it.
const (
	MsgBusy       = "Invalid volume: Volume status must be available or error or error_restoring or error_extending or error_managing and" + msgMustNot
	msgForcedBusy = "Invalid volume: Volume " + msgMustNot
	msgMustNot    = " must not be migrating, attached, belong to a group, have snapshots, awaiting a transfer," +
		" or be disassociated from snapshots after volume transfer."
)

// showVolume answers GET volumes/{id}, GET volumes/detail and GET volumes/summary.
func showVolume(x *kit.Exchange) error {
	id := x.Param("id")
	switch id {
	case "detail":
		return volumeList(x, volumeDetail)
	case "summary":
		return summarizeVolumes(x)
	}
	v, err := volumeOrCopy(x, id)
	if err != nil {
		return err
	}
	return x.JSON(http.StatusOK, map[string]any{"volume": volumeDetail(x, &v)})
}

// deleteVolume answers DELETE volumes/{id}.
func deleteVolume(x *kit.Exchange) error {
	v, err := x.Volume(x.Param("id"))
	if err != nil {
		return err
	}

	flags := map[string]bool{}
	for _, name := range []string{"cascade", "force"} {
		if x.Query.Has(name) {
			if flags[name], err = web.ParseBool(name, x.Query.Get(name)); err != nil {
				return err
			}
		}
	}

	cascade := flags["cascade"]
	force := flags["force"] && x.Version >= withForcedDelete
	busy := MsgBusy
	if force {
		busy = msgForcedBusy
		if err := x.Allowed("volume:force_delete"); err != nil {
			return err
		}
	}

	if err := refuseStuckMigration(x.State, &v); err != nil {
		return err
	}
	cmd := fsm.DeleteVolume{ID: v.ID, Host: x.LocalFor(&v), Cascade: cascade, Force: force, Others: cascade && x.Admin}
	outcome := x.DeleteWithKeys(v.ID, []string{v.ID}, func() error { return x.Commit(v.ID, cmd) })
	if err := DeletionFault(x, outcome, &v, busy); err != nil {
		return err
	}
	x.Empty(http.StatusAccepted, web.TypeHTML)
	return nil
}

// DeletionFault translates the error of a delete command into Cinder's words. Busy is the text
// for a volume in use.
func DeletionFault(x *kit.Exchange, err error, v *fsm.Volume, busy string) error {
	r, ok := web.RefusedFor(err, fsm.ErrConflict)
	isBeingRead := ok && (r.Reason == fsm.SourceBeingCopied || r.Reason == fsm.ScheduledBackupRunning)
	isProtected := ok && slices.Contains([]fsm.Reason{fsm.VolumeUnconfirmed, fsm.VolumeHasKeptWrites, fsm.VolumeHasHeldPoints, fsm.VolumeHasHistory}, r.Reason)
	if ok && (r.Field == "site" || isBeingRead || isProtected || r.Reason == fsm.SnapshotOfAnotherProject) {
		return web.BadRequest("Invalid volume: %s", explain.Refusal(r))
	}
	if ok && r.Reason == fsm.VolumeAttached && v.Status != fsm.StatusInUse { // nothing else shows the user why
		busy += " A server has a connection to it: delete its attachments first."
	}
	if ok && served(x, v) {
		return web.NewFault(http.StatusBadRequest, "%s", busy)
	}
	if err != nil {
		return fmt.Errorf("delete volume %s: %w", v.ID, err)
	}
	return nil
}

// served reports whether any service could still work on the volume.
func served(x *kit.Exchange, v *fsm.Volume) bool {
	for range x.State.Members(v.ClusterName()) {
		return true
	}
	return false
}

func describedVolume(x *kit.Exchange) (metadata.Subject, error) {
	v, err := x.Volume(x.Param("id"))
	return metadata.Subject{Noun: "Volume", ID: v.ID, Pairs: v.Metadata, Edit: func(e fsm.Edit) fsm.Command {
		return fsm.EditVolume{ID: v.ID, Edit: e}
	}}, err
}

// updateVolume answers PUT volumes/{id}.
func updateVolume(x *kit.Exchange) error {
	body, err := x.Valid("volume_update", withStrictBodies)
	if err != nil {
		return err
	}
	edit, err := metadata.EditAsked(body.Sub("volume"))
	if err != nil {
		return err
	}
	if _, err := metadata.Edit(x, describedVolume, edit); err != nil {
		return err
	}
	v, err := x.Volume(x.Param("id"))
	if err != nil {
		return err
	}
	return x.JSON(http.StatusOK, map[string]any{"volume": versionedRow(x, &v)})
}
