package snapshot

import (
	"fmt"
	"net/http"
	"slices"
	"strings"

	"github.com/lockstep-storage/lockstep/api/internal/cinder/kit"
	"github.com/lockstep-storage/lockstep/api/internal/web"
	"github.com/lockstep-storage/lockstep/fsm"
)

// snapshotStatuses returns the statuses that Cinder lets an administrator set.
func snapshotStatuses() []string {
	return []string{"error", "available", "creating", "deleting", "deleted", "updating", "error_deleting", "unmanaging", "backing-up", "restoring"}
}

// resetSnapshot answers os-reset_status.
func resetSnapshot(x *kit.Exchange, args web.Object) error {
	asked := args.Text("status")
	status := strings.ToLower(asked)
	if !slices.Contains(snapshotStatuses(), status) {
		return web.FieldFault("status", status, fmt.Sprintf("Snapshot status: %s is invalid, valid statuses are: (%s).", web.Cut(asked), web.PyQuoteAll(snapshotStatuses())), snapshotStatuses()...)
	}
	sn, err := x.Snapshot(x.Param("id"))
	if err != nil {
		return err
	}
	if err := x.Commit(sn.ID, fsm.ResetSnapshot{ID: sn.ID, Status: fsm.VolumeStatus(status)}); err != nil {
		return fmt.Errorf("reset snapshot %s: %w", sn.ID, err)
	}
	x.Empty(http.StatusAccepted, web.TypeJSON)
	return nil
}

// forceDeleteSnapshot answers os-force_delete.
func forceDeleteSnapshot(x *kit.Exchange, _ web.Object) error { return deleteWith(x, true) }

// updateStatus answers os-update_snapshot_status.
func updateStatus(x *kit.Exchange, args web.Object) error {
	sn, err := x.Snapshot(x.Param("id"))
	if err != nil {
		return err
	}
	cmd := fsm.UpdateSnapshotStatus{ID: sn.ID, Status: fsm.VolumeStatus(args.Text("status")), Progress: args.Text("progress")}
	if err := x.Commit(sn.ID, cmd); err != nil {
		return fmt.Errorf("update the status of snapshot %s: %w", sn.ID, err)
	}
	x.Empty(http.StatusAccepted, web.TypeHTML)
	return nil
}
