package volume

import (
	"cmp"

	"github.com/lockstep-storage/lockstep/api/internal/cinder/kit"
	"github.com/lockstep-storage/lockstep/api/internal/web"
	"github.com/lockstep-storage/lockstep/fsm"
)

// resolveBackup checks the backup of an order, whose size the volume gets by default.
func (o *order) resolveBackup(x *kit.Exchange) error {
	if o.backupID == "" {
		return nil
	}
	b, err := x.Backup(o.backupID)
	o.Size = cmp.Or(o.Size, b.Size)
	switch err := cmp.Or(err, x.MayRead(kit.KindBackup, o.backupID)); {
	case err != nil:
		return err
	case o.SnapshotID != "" || o.SourceVolumeID != "" || o.imageRef != nil:
		return web.BadRequest(msgOneSource)
	case !b.Usable():
		return kit.BackupNotIn("available")
	case o.Size < b.Size:
		return web.BadRequest("%sVolume size %dGB cannot be smaller than the backup size %dGB. It must be >= backup size.", kit.PrefixInvalid, o.Size, b.Size)
	}
	return nil
}

// initialStatus returns the status that Cinder shows until a new volume has the data of its backup.
// Clients such as Terraform fail on any other.
func (o *order) initialStatus() fsm.VolumeStatus {
	switch {
	case o.backupID == "":
		return ""
	case o.restores:
		return fsm.StatusRestoringBackup
	}
	return fsm.StatusCreating
}

// CreateForRestore begins a volume of the default type from a backup, and returns it as it was
// requested. With an empty name, it takes the name in the backup when the restore ends.
func CreateForRestore(x *kit.Exchange, backup, name string) (fsm.Volume, error) {
	o := order{
		backupID: backup, restores: true,
		ID: x.NewID("volume"), ProjectID: x.Project, UserID: x.User, Status: fsm.StatusCreating,
		Name: cmp.Or(name, fsm.RestoredNamePrefix+backup), Description: "auto-created_from_restore_from_backup",
	}
	if x.Repeated {
		return o.Volume, nil
	}
	err := cmp.Or(x.Also("volume:create", nil), o.resolveBackup(x))
	if err == nil {
		err = o.begin(x)
	}
	return o.Volume, err
}
