package v1

import (
	"cmp"
	"strconv"

	"github.com/lockstep-storage/lockstep/api/client"
	"github.com/lockstep-storage/lockstep/api/internal/web"
	"github.com/lockstep-storage/lockstep/fsm"
)

// listDeletedBackups answers GET /v1/deleted-backups.
func listDeletedBackups(x *web.Exchange) (any, error) {
	before, err := backupMarker(x)
	if err := cmp.Or(err, x.EnsureFresh()); err != nil {
		return nil, err
	}
	page := []client.DeletedBackup{}
	next := ""
	for b := range x.State.VolumeBackups(before) {
		if !b.Retained() || !x.Sees(b.ProjectID) {
			continue
		}
		page = append(page, deletedBackupOf(x, &b))
		if len(page) == web.MaxLimit {
			next = strconv.FormatUint(b.Index, 10)
			break
		}
	}
	return client.DeletedBackupPage{Backups: page, Next: next}, nil
}

func deletedBackupOf(x *web.Exchange, b *fsm.VolumeBackup) client.DeletedBackup {
	row := client.DeletedBackup{
		ID: b.ID, VolumeID: b.VolumeID, Project: b.ProjectID, Schedule: b.Schedule, Store: b.Store, Size: b.Size,
		Status: string(b.Status), DataAt: b.DataAt.Time(), DeletedAt: b.DeletedAt.Time(), VolumeName: visibleVolumeName(x, b.VolumeID),
	}
	if fault := x.State.BackupFault(b.ID); fault != nil {
		row.Problem = tell(x, fault, sharedNaming(x.State))
	}
	return row
}

// restoreDeletedBackup answers POST /v1/deleted-backups/{id}/restore.
func restoreDeletedBackup(x *web.Exchange) error {
	return commitOnRecord(x, fsm.UndeleteBackup{ID: x.Param("id")})
}

// purgeDeletedBackup answers DELETE /v1/deleted-backups/{id}.
func purgeDeletedBackup(x *web.Exchange) error {
	return commitOnRecord(x, fsm.PurgeBackup{ID: x.Param("id"), RequestedBy: x.Requester()})
}
