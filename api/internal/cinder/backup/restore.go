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

	err = commitRestore(x, b, &v)
	switch r, ok := errors.AsType[*fsm.Refusal](err); {
	case ok && r.Reason == fsm.SmallerThanBackup:
		return v, web.BadRequest("Invalid volume: volume size %d is too small to restore backup of size %d.", v.Size, b.Size)
	case ok && r.Field == "status" && r.Reason != fsm.VolumeBackupStatusInvalid:
		return v, web.BadRequest("Invalid volume: Volume to be restored to must be available%s", leftBehindHint(x, &v))
	}
	return v, inCindersWords(err)
}

// commitRestore commits a restore, with the key that the volume needs afterwards.
func commitRestore(x *kit.Exchange, b *fsm.VolumeBackup, v *fsm.Volume) error {
	commit := func(key string) error {
		return x.Commit(v.ID, fsm.RestoreVolume{ID: v.ID, BackupID: b.ID, Host: x.LocalFor(v), KeyID: key})
	}
	if v.ProjectID != x.Project && x.State.HoldsOwnersData(b, v) {
		return kit.RestoreForOwner(x.Context(), x.Barbican, b, v, commit)
	}
	copiedKey, err := x.Keys().WithSpareOf(b).CopyOver(v, b.KeyID)
	if err != nil {
		return err
	}
	return x.Keys().Settle(commit(copiedKey), v.ID, copiedKey)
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
	return hint + ", or type: lockstep volume backup rescue " + v.ClusterName() + " --volume " + v.ID
}
