package backup

import (
	"cmp"
	"errors"
	"net/http"

	"github.com/lockstep-storage/lockstep/api/internal/cinder/kit"
	"github.com/lockstep-storage/lockstep/api/internal/cinder/volume"
	"github.com/lockstep-storage/lockstep/api/internal/web"
	"github.com/lockstep-storage/lockstep/fsm"
)

// restoreBackup answers POST backups/{id}/restore.
func restoreBackup(x *kit.Exchange) error {
	body, err := x.Valid("backup_restore")
	if err != nil {
		return err
	}
	b, err := x.Backup(x.Param("id"))
	if err != nil {
		return err
	}
	var v fsm.Volume
	if asked := body.Sub("restore"); asked.Has("volume_id") {
		v, err = overwrite(x, &b, asked.Text("volume_id"))
	} else {
		v, err = volume.CreateForRestore(x, b.ID, kit.Described(asked, "name"))
	}
	if err != nil {
		return err
	}
	return x.JSON(http.StatusAccepted, map[string]any{"restore": map[string]any{"backup_id": b.ID, "volume_id": v.ID, "volume_name": kit.OrNull(v.Name)}})
}

// overwrite begins to restore a backup into an existing volume, and returns that volume.
func overwrite(x *kit.Exchange, b *fsm.VolumeBackup, id string) (fsm.Volume, error) {
	v, err := x.Volume(id)
	if err := cmp.Or(err, x.MayRead(kit.KindVolume, id)); err != nil {
		return v, err
	}

	// An operator cannot copy the owner's key, so the volume shares it with the backup.
	cmd := fsm.RestoreVolume{ID: v.ID, BackupID: b.ID, Host: x.LocalFor(&v), KeyID: b.KeyID}
	var copiedKey string
	if v.ProjectID == x.Project || !x.State.HoldsOwnersData(b, &v) {
		copiedKey, err = x.Keys().CopyOver(&v, b.KeyID)
		if err != nil {
			return v, err
		}
		cmd.KeyID = copiedKey
	}
	err = x.Keys().Settle(x.Commit(v.ID, cmd), v.ID, copiedKey)
	switch r, ok := errors.AsType[*fsm.Refusal](err); {
	case ok && r.Reason == fsm.SmallerThanBackup:
		return v, web.BadRequest("Invalid volume: volume size %d is too small to restore backup of size %d.", v.Size, b.Size)
	case ok && r.Field == "status" && r.Reason != fsm.VolumeBackupStatusInvalid:
		return v, web.BadRequest("Invalid volume: Volume to be restored to must be available%s", leftBehindHint(x, &v))
	}
	return v, inCindersWords(err)
}

// leftBehindHint returns the next step if a failover has left the volume behind. Only operators see clusters.
func leftBehindHint(x *kit.Exchange, v *fsm.Volume) string {
	if _, lost := x.State.LostAt(v.ID); !lost {
		return ""
	}
	const hint = ", but a failover has left it behind. Restore the backup into a new volume"
	if !x.Admin {
		return hint + "."
	}
	return hint + ", or type: lockstep volume backup rescue " + cmp.Or(v.Cluster, v.Host) + " --volume " + v.ID
}
