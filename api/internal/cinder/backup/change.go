package backup

import (
	"fmt"
	"net/http"
	"slices"
	"strings"

	"github.com/lockstep-storage/lockstep/api/internal/cinder/kit"
	"github.com/lockstep-storage/lockstep/api/internal/cinder/kit/metadata"
	"github.com/lockstep-storage/lockstep/api/internal/web"
	"github.com/lockstep-storage/lockstep/fsm"
)

// change commits a command about the backup in the path, if the caller may see it.
func change(x *kit.Exchange, cmd fsm.Command) error {
	b, err := x.Backup(x.Param("id"))
	if err != nil {
		return err
	}
	err = x.Commit(b.ID, cmd)
	if _, deletes := cmd.(fsm.DeleteVolumeBackup); deletes && b.Stored { // the key of a failed import belongs to the real backup
		err = x.Keys().Settle(err, b.ID, b.KeyID)
	}
	return inCindersWords(err)
}

// accept is like [change], and answers without a body.
func accept(x *kit.Exchange, cmd fsm.Command) error {
	if err := change(x, cmd); err != nil {
		return err
	}
	x.Empty(http.StatusAccepted, web.TypeJSON)
	return nil
}

// updateBackup answers PUT backups/{id}.
func updateBackup(x *kit.Exchange) error {
	body, err := x.Valid("backup_update", withMetadata)
	if err != nil {
		return err
	}
	edit, err := metadata.EditAsked(body.Sub("backup"))
	if err != nil {
		return err
	}
	if err := change(x, fsm.EditVolumeBackup{ID: x.Param("id"), Edit: edit}); err != nil {
		return err
	}
	b, err := x.Backup(x.Param("id"))
	if err != nil {
		return err
	}
	return x.JSON(http.StatusOK, map[string]any{"backup": summary(x, &b)})
}

// deleteBackup answers DELETE backups/{id}.
func deleteBackup(x *kit.Exchange) error {
	return acceptDeletion(x, fsm.DeleteVolumeBackup{ID: x.Param("id")})
}

// acceptDeletion lets only operators destroy a scheduled backup. For all others, the state retains it.
func acceptDeletion(x *kit.Exchange, cmd fsm.DeleteVolumeBackup) error {
	if err := x.EnsureFresh(); err != nil {
		return err
	}
	cmd.Retain = !x.Admin //mutant:member-destroys-a-scheduled-backup
	return accept(x, cmd)
}

// forceDeleteBackup answers os-force_delete.
func forceDeleteBackup(x *kit.Exchange, _ web.Object) error {
	return acceptDeletion(x, fsm.DeleteVolumeBackup{ID: x.Param("id"), Force: true})
}

// resetBackup answers os-reset_status.
func resetBackup(x *kit.Exchange, args web.Object) error {
	asked, valid := args.Text("status"), []string{"available", "error"}
	status := strings.ToLower(asked)
	if !slices.Contains(valid, status) {
		return web.FieldFault("status", asked, fmt.Sprintf("Backup status: %s is invalid, valid statuses are: [%s].", asked, web.PyQuoteAll(valid)), valid...)
	}
	return accept(x, fsm.ResetVolumeBackup{ID: x.Param("id"), Status: fsm.VolumeStatus(status)})
}
