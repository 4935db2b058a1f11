package backup

import (
	"errors"

	"github.com/lockstep-storage/lockstep/api/internal/cinder/kit"
	"github.com/lockstep-storage/lockstep/api/internal/web"
	"github.com/lockstep-storage/lockstep/fsm"
)

// inCindersWords translates the refusals that Cinder has too, and returns any other error as it is.
func inCindersWords(err error) error {
	r, ok := errors.AsType[*fsm.Refusal](err)
	if !ok {
		return err
	}
	switch r.Reason { //nolint:exhaustive // see above
	case fsm.VolumeBackupStatusInvalid:
		return kit.BackupNotIn(r.Allowed...)
	case fsm.VolumeBackupHasIncrements:
		return web.BadRequest("Invalid backup: Incremental backups exist for this backup.")
	case fsm.VolumeBackupExists:
		return web.BadRequest("Invalid backup: Backup already exists in database.")
	case fsm.BackupParentMissing:
		return web.BadRequest("Invalid backup: No backups available to do an incremental backup.")
	case fsm.BackupParentBusy:
		return web.BadRequest("Invalid backup: The parent backup must be available for incremental backup.")
	}
	return err
}
