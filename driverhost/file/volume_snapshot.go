package file

import (
	"context"
	"errors"
	"fmt"

	"github.com/lockstep-storage/lockstep/driverhost"
)

// CreateSnapshot copies a volume. It copies without the site's lock, so that other calls
// can continue, and takes the lock only to publish the copy.
func (d *Driver) CreateSnapshot(ctx context.Context, req driverhost.SnapshotRequest) (driverhost.SnapshotUpdate, error) {
	if err := d.createSnapshot(ctx, req); err != nil {
		return driverhost.SnapshotUpdate{}, fmt.Errorf("create snapshot %s: %w", req.Snapshot.ID, err)
	}
	return driverhost.SnapshotUpdate{}, nil
}

func (d *Driver) createSnapshot(ctx context.Context, req driverhost.SnapshotRequest) error {
	if err := checkSnapshot(req); err != nil {
		return err
	}

	name := snapshotPrefix + req.Snapshot.ID
	s, err := d.siteFor(req.Snapshot.Volume)
	if err != nil {
		return err
	}

	draft, failed := s.stageCopy(ctx, req.Token, name, s.place(volumePrefix+req.Snapshot.Volume.StorageID()))
	defer draft.discard()

	e := d.snapshotEntry(CallCreateSnapshot, req.Token, req.Snapshot)
	return d.callAt(ctx, s, req.Token, e, func(s *site) error {
		if failed != nil {
			return failed
		}
		if err := s.writeSidecar(snapshotSidecar(req.Snapshot)); err != nil {
			return err
		}
		return s.publishDraft(draft, name, modeReadOnly)
	})
}

// DeleteSnapshot deletes a snapshot. Later rounds of replication delete its replicas.
func (d *Driver) DeleteSnapshot(ctx context.Context, req driverhost.SnapshotRequest) error {
	if err := checkSnapshot(req); err != nil {
		return err
	}
	e := d.snapshotEntry(CallDeleteSnapshot, req.Token, req.Snapshot)
	err := d.onVolume(ctx, req.Snapshot.Volume, req.Token, e, func(s *site) error { return s.discard(snapshotSidecar(req.Snapshot)) })
	if err != nil {
		return fmt.Errorf("delete snapshot %s: %w", req.Snapshot.ID, err)
	}
	return nil
}

func checkSnapshot(req driverhost.SnapshotRequest) error {
	return errors.Join(checkID("snapshot", req.Snapshot.ID), checkID("volume", req.Snapshot.Volume.StorageID()))
}

func snapshotSidecar(sn driverhost.Snapshot) sidecar {
	return sidecar{Name: snapshotPrefix + sn.ID, Volume: sn.Volume.StorageID(), Replicated: sn.Volume.Replicated}
}
