package snapshot

import (
	"cmp"
	"fmt"
	"net/http"

	"github.com/lockstep-storage/lockstep/api/internal/cinder/kit"
	"github.com/lockstep-storage/lockstep/api/internal/cinder/kit/metadata"
	"github.com/lockstep-storage/lockstep/api/internal/web"
	"github.com/lockstep-storage/lockstep/fsm"
	"github.com/lockstep-storage/lockstep/fsm/explain"
)

// snapshotRow returns a snapshot in Cinder's short format.
func snapshotRow(sn *fsm.Snapshot) map[string]any {
	return map[string]any{
		"id": sn.ID, "created_at": kit.Stamp(sn.CreatedAt), "updated_at": kit.Stamp(sn.UpdatedAt), "name": kit.OrNull(sn.Name),
		"description": kit.OrNull(sn.Description), "volume_id": sn.VolumeID, "status": sn.Status, "size": sn.Size,
		"metadata": kit.Metadata(sn.Metadata),
	}
}

// snapshotCreated returns a snapshot in the format of the answer to its creation.
func snapshotCreated(x *kit.Exchange, sn *fsm.Snapshot) map[string]any {
	row := snapshotRow(sn)
	if x.Version >= withSnapshotGroup {
		row["group_snapshot_id"] = kit.OrNull(sn.GroupSnapshotID)
	}
	if x.Version >= withSnapshotUser {
		row["user_id"] = sn.UserID
	}
	if x.Version >= kit.WithConsumesQuota {
		row["consumes_quota"] = true
	}
	return row
}

func snapshotDetail(x *kit.Exchange, sn *fsm.Snapshot) map[string]any {
	row := snapshotCreated(x, sn)
	if !x.Shows(kit.SnapshotExtensions) {
		return row
	}
	row["os-extended-snapshot-attributes:project_id"] = sn.ProjectID
	progress := "0%"
	if sn.Whole {
		progress = "100%"
	}
	row["os-extended-snapshot-attributes:progress"] = cmp.Or(sn.Progress, progress)
	return row
}

// showSnapshot answers GET snapshots/{id} and GET snapshots/detail.
func showSnapshot(x *kit.Exchange) error {
	id := x.Param("id")
	if id == "detail" {
		return snapshotList(x, snapshotDetail)
	}
	sn, err := x.Snapshot(id)
	if err != nil {
		return err
	}
	return x.JSON(http.StatusOK, map[string]any{"snapshot": snapshotDetail(x, &sn)})
}

// deleteSnapshot answers DELETE snapshots/{id}.
func deleteSnapshot(x *kit.Exchange) error { return deleteWith(x, false) }

func deleteWith(x *kit.Exchange, force bool) error {
	sn, err := x.Snapshot(x.Param("id"))
	if err != nil {
		return err
	}
	v, err := x.Volume(sn.VolumeID)
	if err != nil {
		return err
	}
	return Remove(x, sn.ID, fsm.DeleteSnapshot{ID: sn.ID, Host: x.LocalFor(&v), Force: force})
}

// Remove commits a command that deletes or releases a snapshot, and answers the request.
func Remove(x *kit.Exchange, id string, cmd fsm.Command) error {
	err := x.Commit(id, cmd)
	r, ok := web.RefusedFor(err, fsm.ErrConflict)
	if ok && (r.Field == "status" || r.Reason == fsm.SnapshotInGroup) {
		return web.BadRequest("Invalid snapshot: Snapshot status must be available or error and must not be part of a group.")
	}
	if ok && r.Field == "site" {
		return web.BadRequest("Invalid snapshot: %s", explain.Refusal(r))
	}
	if err != nil {
		return fmt.Errorf("remove snapshot %s: %w", id, err)
	}
	x.Empty(http.StatusAccepted, web.TypeHTML)
	return nil
}

func describedSnapshot(x *kit.Exchange) (metadata.Subject, error) {
	sn, err := x.Snapshot(x.Param("id"))
	return metadata.Subject{Noun: "Snapshot", ID: sn.ID, Pairs: sn.Metadata, Edit: func(e fsm.Edit) fsm.Command {
		return fsm.EditSnapshot{ID: sn.ID, Edit: e}
	}}, err
}

// updateSnapshot answers PUT snapshots/{id}.
func updateSnapshot(x *kit.Exchange) error {
	body, err := x.Valid("snapshot_update")
	if err != nil {
		return err
	}
	edit, err := metadata.EditAsked(body.Sub("snapshot"))
	if err != nil {
		return err
	}
	if _, err := metadata.Edit(x, describedSnapshot, edit); err != nil {
		return err
	}
	sn, err := x.Snapshot(x.Param("id"))
	if err != nil {
		return err
	}
	return x.JSON(http.StatusOK, map[string]any{"snapshot": snapshotCreated(x, &sn)})
}
