package backup

import (
	"maps"
	"net/http"
	"slices"

	"github.com/lockstep-storage/lockstep/api/internal/cinder/kit"
	"github.com/lockstep-storage/lockstep/fsm"
	"github.com/lockstep-storage/lockstep/fsm/explain"
)

// summary returns a backup in Cinder's short format.
func summary(x *kit.Exchange, b *fsm.VolumeBackup) map[string]any {
	return map[string]any{"id": b.ID, "name": kit.OrNull(b.Name), "links": x.Links("backups", b.ID)}
}

func detail(x *kit.Exchange, b *fsm.VolumeBackup) map[string]any {
	row := map[string]any{
		"status": b.Status, "fail_reason": kit.OrNull(failReason(x, b)), "description": kit.OrNull(b.Description),
		"volume_id": b.VolumeID, "snapshot_id": kit.OrNull(b.SnapshotID), "size": b.Size, "object_count": b.Objects,
		"availability_zone": kit.OrNull(b.Zone), "container": kit.OrNull(b.Container),
		"is_incremental": b.ParentID != "", "has_dependent_backups": x.State.VisibleIncrements(b.ID) > 0,
		"created_at": kit.Stamp(b.CreatedAt), "updated_at": kit.Stamp(b.UpdatedAt), "data_timestamp": kit.Stamp(b.DataAt),
	}
	maps.Copy(row, summary(x, b))

	if x.Version >= withMetadata {
		row["metadata"] = kit.Metadata(b.Metadata)
	}
	if x.Version >= kit.WithKeyID && b.KeyID != "" {
		row["encryption_key_id"] = b.KeyID
	}
	if x.Version >= withProject && x.Shows(kit.BackupOwner) {
		row["os-backup-project-attr:project_id"] = b.ProjectID
	}
	if x.Version >= withUser && x.Shows(kit.BackupOwner) {
		row["user_id"] = b.UserID
	}
	return row
}

// failReason explains a backup's problem. The text of a driver or a store may name hosts, paths or
// secrets, so only a caller who operates the deployment gets it.
func failReason(x *kit.Exchange, b *fsm.VolumeBackup) string {
	problem := problemOf(x.State, b)
	if !x.Admin {
		problem = redactDriverText(problem)
	}
	return explain.Refusal(problem)
}

// redactDriverText returns a copy of a problem without a driver's or a store's text. A fixed phrase takes
// the place of that text, unless the problem has a cause that is meant for users.
func redactDriverText(problem *fsm.Refusal) *fsm.Refusal {
	if problem == nil {
		return nil
	}
	if problem.Reason == fsm.DriverError {
		return &fsm.Refusal{Message: "an operator can see the cause"}
	}

	redacted := *problem
	redacted.Cause = nil
	if !slices.Contains(fsm.Causes(), problem.Reason) {
		redacted.Cause = redactDriverText(problem.Cause)
	}
	return &redacted
}

// problemOf returns why a backup is in error, or why it cannot be restored although it is available.
func problemOf(state *fsm.State, b *fsm.VolumeBackup) *fsm.Refusal {
	if b.Usable() {
		return state.BackupFault(b.ID)
	}
	return b.Problem
}

// showBackup answers GET backups/{id} and GET backups/detail.
func showBackup(x *kit.Exchange) error {
	id := x.Param("id")
	if id == "detail" {
		return list(x, detail)
	}
	b, err := x.Backup(id)
	if err != nil {
		return err
	}
	return x.JSON(http.StatusOK, map[string]any{"backup": detail(x, &b)})
}
