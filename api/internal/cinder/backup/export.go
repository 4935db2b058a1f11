package backup

import (
	"cmp"
	"encoding/base64"
	"encoding/json"
	"fmt"
	"net/http"
	"time"

	"github.com/lockstep-storage/lockstep/api/internal/cinder/kit"
	"github.com/lockstep-storage/lockstep/api/internal/web"
	"github.com/lockstep-storage/lockstep/fsm"
)

// exportRecord answers GET backups/{id}/export_record.
func exportRecord(x *kit.Exchange) error {
	b, err := x.Backup(x.Param("id"))
	if err != nil {
		return err
	}
	if !b.Usable() {
		return web.BadRequest("Invalid backup: Backup status must be available and not %s.", b.Status)
	}
	encoded, err := json.Marshal(exported(x.State, &b))
	if err != nil {
		return fmt.Errorf("encode the record of backup %s: %w", b.ID, err)
	}
	return x.JSON(http.StatusOK, map[string]any{"backup-record": map[string]any{
		"backup_service": b.Service, "backup_url": base64.StdEncoding.EncodeToString(encoded),
	}})
}

// exported returns the fields of Cinder's record. Its project is the one in whose account the data lie.
func exported(state *fsm.State, b *fsm.VolumeBackup) map[string]any {
	pairs := map[string]string{} // Cinder refuses null as a value
	for _, kv := range b.Metadata {
		pairs[kv.Key] = kv.Value
	}
	return map[string]any{
		"id": b.ID, "volume_id": b.VolumeID, "snapshot_id": kit.OrNull(b.SnapshotID), "parent_id": kit.OrNull(b.ParentID),
		"project_id": cmp.Or(b.Account, b.ProjectID), "user_id": b.UserID, "status": fsm.StatusAvailable, "size": b.Size,
		"display_name": kit.OrNull(b.Name), "display_description": kit.OrNull(b.Description), "metadata": pairs,
		"service": b.Service, "container": kit.OrNull(b.Container), "service_metadata": kit.OrNull(b.Key), "object_count": b.Objects,
		"availability_zone": kit.OrNull(b.Zone), "num_dependent_backups": state.VisibleIncrements(b.ID), "driver_info": driverInfo{b.Store, b.TypeID},
		"created_at": zoned(b.CreatedAt), "updated_at": zoned(b.UpdatedAt), "data_timestamp": zoned(b.DataAt), "deleted": false, "deleted_at": nil,
		"host": nil, "fail_reason": nil, "encryption_key_id": kit.OrNull(b.KeyID), "restore_volume_id": nil, "temp_volume_id": nil, "temp_snapshot_id": nil,
	}
}

func zoned(t fsm.Time) any {
	if t == 0 {
		return nil
	}
	return t.Time().UTC().Format(time.RFC3339)
}
