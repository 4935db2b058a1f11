package manage

import (
	"fmt"

	"github.com/lockstep-storage/lockstep/api/internal/cinder/kit"
	"github.com/lockstep-storage/lockstep/api/internal/cinder/kit/placement"
	"github.com/lockstep-storage/lockstep/api/internal/cinder/snapshot"
	"github.com/lockstep-storage/lockstep/api/internal/web"
	"github.com/lockstep-storage/lockstep/fsm"
)

// manageSnapshot answers POST manageable_snapshots. If the storage has no such snapshot of the
// volume, the new record ends up in status error.
func manageSnapshot(x *kit.Exchange) error {
	body, err := x.Valid("snapshot_manage")
	if err != nil {
		return err
	}

	asked := body.Sub("snapshot")
	sn := fsm.Snapshot{
		ID: x.NewID("snapshot"), VolumeID: asked.Text("volume_id"), ProjectID: x.Project, UserID: x.User,
		Name: kit.Described(asked, "name"), Description: kit.Described(asked, "description"), Reference: reference(asked, "ref"),
	}
	if sn.Metadata, err = kit.PairsOf(asked, "metadata"); err != nil {
		return err
	}

	if x.Repeated {
		return snapshot.AnswerCreated(x, sn)
	}

	host, err := snapshotManager(x, sn.VolumeID)
	if err != nil {
		return err
	}
	if err := x.Create(sn.ID, fsm.ManageSnapshot{Snapshot: sn, Host: host}); err != nil {
		return fmt.Errorf("manage snapshot: %w", err)
	}
	return snapshot.AnswerCreated(x, sn)
}

// unmanageSnapshot answers os-unmanage, which keeps the snapshot's data on the storage.
func unmanageSnapshot(x *kit.Exchange, _ web.Object) error {
	sn, err := x.Snapshot(x.Param("id"))
	if err != nil {
		return err
	}
	host, err := snapshotManager(x, sn.VolumeID)
	if err != nil {
		return err
	}
	return snapshot.Remove(x, sn.ID, fsm.UnmanageSnapshot{ID: sn.ID, Host: host})
}

// snapshotManager returns the local service for a volume, if its driver adopts snapshots.
func snapshotManager(x *kit.Exchange, volume string) (host string, err error) {
	v, err := x.Volume(volume)
	if err != nil {
		return "", err
	}
	if able, _ := x.State.Abilities(placement.OfVolume(x.State, &v).Cluster); !able.ManageSnapshots {
		return "", web.BadRequest(
			"Invalid volume: The driver of volume %s does not offer to manage snapshots. Copy the snapshot into a volume, and manage or unmanage that.", v.ID)
	}
	return x.LocalFor(&v), nil
}

// findSnapshots is the [finder] of snapshots. The list is empty if the driver cannot adopt them.
func findSnapshots(x *kit.Exchange, cluster, after string, most int) (rows []manageable, cut bool, err error) {
	if able, _ := x.State.Abilities(cluster); !able.ManageSnapshots {
		return nil, false, nil
	}
	found, err := x.ManageableSnapshots(x.Context(), cluster, after, most)
	if err == nil {
		err = x.Refresh() // snapshots may have been taken meanwhile
	}
	if err != nil {
		return nil, false, err
	}
	for _, e := range found {
		row := manageable{Reference: e.Reference, SizeGiB: e.SizeGiB, Unsafe: e.Unsafe, source: &e.Source}
		if id, managed := x.State.SnapshotNamedBy(e.Reference); managed {
			row.id, row.Unsafe = id, alreadyManaged
		}
		rows = append(rows, row)
	}
	return rows, len(found) >= mostFound, nil
}
