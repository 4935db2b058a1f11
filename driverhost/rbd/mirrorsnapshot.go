//go:build ceph

package rbd

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/ceph/go-ceph/rbd"

	"github.com/lockstep-storage/lockstep/driverhost/internal/sleep"
	"github.com/lockstep-storage/lockstep/driverhost/rbd/internal/cls"
	"github.com/lockstep-storage/lockstep/driverhost/rbd/internal/native"
)

const (
	// snapshotQuiet is how long an image's snapshots must stay unchanged to show that no other client
	// is taking one. Each step of a mirror snapshot waits for one commit of the monitors.
	snapshotQuiet = 4 * time.Second
	snapshotPoll  = time.Second
)

// createMirrorSnapshot replicates the changes of an image now, without waiting for the schedule.
//
// Two mirror snapshots of one image must not overlap. The librbd that takes the first one unlinks the
// second from its peer, and then crashes in an endless recursion. That kills this driver or ceph-mgr,
// which runs the schedule. So the driver refuses new snapshots, and waits for a running one to end.
func (p *pool) createMirrorSnapshot(ctx context.Context, image *rbd.Image) error {
	err := native.CreateMirrorSnapshotAlone(p.io, image, func() error { return p.awaitOtherSnapshots(ctx, image) })
	if err != nil {
		return fmt.Errorf("take a mirror snapshot of %s: %w", image.GetName(), err)
	}
	return nil
}

// awaitOtherSnapshots returns when no other client has the image open, or its snapshots have stopped
// changing. Ceph does not tell whether a client is ceph-mgr or an instance.
func (p *pool) awaitOtherSnapshots(ctx context.Context, image *rbd.Image) error {
	daemons, err := p.daemonsWatching(cls.MirroringObject)
	if err != nil {
		return err
	}
	mayTakeSnapshot := func(w rbd.ImageWatcher) bool {
		return uint64(w.Id) != p.conn.GetInstanceID() && !daemons[uint64(w.Id)]
	}

	began := time.Now()
	changed := began
	var previous []rbd.SnapInfo
	for time.Since(began) < operationTimeout {
		watchers, err := image.ListWatchers()
		if err != nil || !slices.ContainsFunc(watchers, mayTakeSnapshot) {
			return err
		}
		snapshots, err := image.GetSnapshotNames()
		if err != nil {
			return err
		}
		if !slices.Equal(snapshots, previous) {
			previous = snapshots
			changed = time.Now()
		}
		if time.Since(changed) >= snapshotQuiet {
			return nil
		}
		if err := sleep.For(ctx, snapshotPoll); err != nil {
			return err
		}
	}
	return fmt.Errorf("another client has kept changing the snapshots for %v", operationTimeout)
}
