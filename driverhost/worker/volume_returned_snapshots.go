package worker

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/lockstep-storage/lockstep/driverhost"
	"github.com/lockstep-storage/lockstep/fsm"
)

const (
	// returnedSnapshotsLock is the lock of a cluster that lets one member at a time repeat deletions.
	returnedSnapshotsLock = "lockstep returned snapshots"
	// returnedSnapshotsPause is the time until deletions that have failed are tried again.
	returnedSnapshotsPause = time.Minute
	// returnedSnapshotsBatch is how many deletions share a log entry, which takes at most 128.
	returnedSnapshotsBatch = 100
)

// snapshotCleaner deletes again the snapshots that a failover may have brought back, because their
// deletion had not been replicated. Users cannot see them, and so cannot free their space.
type snapshotCleaner struct {
	*member

	status  *conditionReporter
	records *recordConverter
	driver  driverhost.Driver
	logged  lastLogged
}

// run works after each switch, until ctx ends.
func (c *snapshotCleaner) run(ctx context.Context) {
	if !c.driver.Capabilities().DeleteByID {
		return
	}
	for ctx.Err() == nil {
		c.gate.await(ctx, fsm.CallVolume, func(*fsm.State) bool { return true })
		epoch := c.gate.lastTold()
		if err := c.clean(ctx, epoch); err != nil && ctx.Err() == nil && c.logged.changes(err.Error()) {
			c.logger.Warn("deleted snapshots may have returned in a failover, retrying their deletion", "error", err)
		}

		pause, cancel := context.WithTimeout(ctx, returnedSnapshotsPause)
		c.state.waitUntil(pause, func(s *fsm.State) bool {
			cl, _ := s.Cluster(c.clusterName(s))
			return cl.Epoch != epoch
		})
		cancel()
	}
}

func (c *snapshotCleaner) due() []fsm.DeletedSnapshot {
	s := c.cfg.State.Applied()
	return slices.Collect(s.ReturnedSnapshots(c.clusterName(s)))
}

// clean tries each deletion that is due, and returns the first error.
func (c *snapshotCleaner) clean(ctx context.Context, epoch uint64) error {
	if len(c.due()) == 0 {
		return nil
	}
	unlock, err := c.status.acquireLock(ctx, returnedSnapshotsLock)
	if err != nil {
		return err
	}
	defer unlock()

	var firstFailure error
	for batch := range slices.Chunk(c.due(), returnedSnapshotsBatch) { // another member may have done some
		report := fsm.SnapshotsDeletedAgain{Host: c.svc.Host, Epoch: epoch}
		for _, d := range batch {
			err := c.deleteAgain(ctx, epoch, d)
			if err == nil {
				report.Snapshots = append(report.Snapshots, fsm.SnapshotRef{ID: d.ID, VolumeID: d.VolumeID})
			} else if firstFailure == nil && !errors.Is(err, errNotAdmitted) {
				firstFailure = fmt.Errorf("delete snapshot %s of volume %s: %w", d.ID, d.VolumeID, err)
			}
		}

		if len(report.Snapshots) == 0 {
			continue
		}
		if err := c.report(ctx, report); err != nil {
			return err
		}
		c.logger.Info("snapshot deletions repeated after a failover",
			"snapshots", len(report.Snapshots), "epoch", epoch)
	}
	return firstFailure
}

func (c *snapshotCleaner) deleteAgain(ctx context.Context, epoch uint64, d fsm.DeletedSnapshot) error {
	isDue := func(s *fsm.State) bool {
		v, _ := s.Volume(d.VolumeID)
		isGoing := v.Status == fsm.StatusDeleting || v.Status == fsm.StatusUnmanaging
		return !isGoing && s.Moving() == nil && s.MayHaveReturned(d.VolumeID, d.ID)
	}
	admitted, token, leave, err := c.gate.enter(ctx, purpose{fsm.CallVolume, isDue})
	if err != nil {
		return errNotAdmitted
	}
	defer leave()
	if token.Epoch != epoch || admitted.Err() != nil {
		return errNotAdmitted
	}

	snapshot := c.records.describer(admitted, c.driver).deletedSnapshot(d)
	err = c.driver.DeleteSnapshot(admitted, driverhost.SnapshotRequest{Token: token, Snapshot: snapshot})
	if err != nil && admitted.Err() != nil {
		return errNotAdmitted
	}
	return err
}

// deletedSnapshot describes a snapshot that has no record any more. It has no provider fields,
// because the storage may have given them to another snapshot since.
func (d describer) deletedSnapshot(deleted fsm.DeletedSnapshot) driverhost.Snapshot {
	v, _ := d.Volume(deleted.VolumeID)
	out := driverhost.Snapshot{ID: deleted.ID, SizeGiB: v.Size, Volume: d.volume(v)}
	if d.whole {
		out.Details = snapshotDetails(&fsm.Snapshot{
			ProjectID: v.ProjectID,
			UserID:    v.UserID,
			Status:    fsm.StatusDeleting,
		})
	}
	return out
}

// returnedSnapshots describes the deleted snapshots that would keep a driver from deleting their volume.
func (d describer) returnedSnapshots(driver driverhost.Driver, volume string) (all []driverhost.Snapshot) {
	if !driver.Capabilities().DeleteByID {
		return nil
	}
	for _, deleted := range d.ReturnedSnapshotsOf(volume) {
		all = append(all, d.deletedSnapshot(deleted))
	}
	return all
}
