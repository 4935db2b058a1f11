//go:build ceph

package rbd

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/ceph/go-ceph/rbd"

	"github.com/lockstep-storage/lockstep/driverhost"
	"github.com/lockstep-storage/lockstep/driverhost/rbd/internal/cls"
	"github.com/lockstep-storage/lockstep/driverhost/rbd/internal/native"
)

// ownerAttempts is how often the driver tries to take a snapshot as the owner of the image's lock.
const ownerAttempts = 5

// snapshotRequest asks for a user snapshot: that of a tenant, a backup, a drill or a clone.
type snapshotRequest struct {
	image string
	name  string
	// finish, if set, changes the image once it has the snapshot. The change is replicated with it.
	finish func(*rbd.Image) error
}

// takeSnapshot takes a snapshot, unless the image has it. All user snapshots must be taken here,
// because each mirroring mode needs its own precautions to replicate one faithfully.
func (p *pool) takeSnapshot(ctx context.Context, req snapshotRequest) error {
	if req.finish == nil {
		req.finish = func(*rbd.Image) error { return nil }
	}

	if !p.mayBreakLocks() {
		return p.forCall(limitMonitorWait(ctx)).openAndSnapshot(ctx, req)
	}

	// A tenant's snapshot pauses the guest just as background work does, so its image must be listed. The
	// connection of failovers must not be listed, or it could be blocklisted. It is needed only for a dead owner.
	err := p.standard().openAndSnapshot(ctx, req)
	if err != nil && errors.Is(p.viewImage(req.image, p.refuseStalledOwner), errSilentOwner) {
		return p.openAndSnapshot(ctx, req)
	}
	return err
}

// openAndSnapshot opens its own handle, whose closing ends the pause of the image's writers.
func (p *pool) openAndSnapshot(ctx context.Context, req snapshotRequest) error {
	return p.withImage(req.image, func(image *rbd.Image) error {
		mode, err := primaryModeOf(image)
		switch {
		case err != nil:
		case mode == Snapshot && p.kind == snapshotConnection:
			err = p.takeInBackground(ctx, image, req)
		case mode == Snapshot:
			err = p.takeBetweenMirrorSnapshots(ctx, image, req)
		case mode == Journal:
			err = p.takeJournaled(ctx, image, req)
		default:
			err = takeUnmirrored(image, req)
		}
		if err != nil {
			return fmt.Errorf("snapshot %s of %s: %w", req.name, req.image, err)
		}
		return nil
	})
}

// primaryModeOf returns how the changes of an image are mirrored, or "" if they are not.
func primaryModeOf(image *rbd.Image) (Mirroring, error) {
	info, err := image.GetMirrorImageInfo()
	if err != nil || !info.Primary {
		return "", err
	}
	return modeWith(image, info)
}

func hasSnapshot(image *rbd.Image, name string) (bool, error) {
	all, err := image.GetSnapshotNames()
	return slices.ContainsFunc(all, func(s rbd.SnapInfo) bool { return s.Name == name }), err
}

func takeUnmirrored(image *rbd.Image, req snapshotRequest) error {
	if _, err := image.CreateSnapshot(req.name); err != nil && cephCode(err) != codeExists {
		return err
	}
	return req.finish(image)
}

// takeBetweenMirrorSnapshots gives the snapshot a copy of its own, with as few writes as possible.
//
// If one copy of rbd-mirror carries a write, a user snapshot, and then a discard in the same object,
// the daemon truncates that object at the replica. The first mirror snapshot moves earlier writes to
// the previous copy, and the second one moves later discards to the next.
func (p *pool) takeBetweenMirrorSnapshots(ctx context.Context, image *rbd.Image, req snapshotRequest) error {
	return p.withSnapshotGuard(ctx, image, func(guard *native.SnapshotGuard) error {
		endCopy := func() error {
			err := guard.CreateMirrorSnapshot(image)
			if cephCode(err) == codeInvalid { // the pool has no peer, so nothing is copied
				return nil
			}
			return err
		}

		if err := keepNextMirrorSnapshots(image); err != nil {
			return err
		}
		exists, err := hasSnapshot(image, req.name)
		if err != nil {
			return err
		}
		if !exists {
			if _, err := p.pauseWriters(ctx, image); err != nil {
				return err
			}
			if err := endCopy(); err != nil {
				return err
			}
			if err := native.CreateSnapshot(image, req.name); err != nil && cephCode(err) != codeExists {
				return err
			}
		}

		// A repeated call also gets here, because the earlier one may have crashed before these steps.
		if err := req.finish(image); err != nil {
			return err
		}
		return endCopy()
	})
}

// takeJournaled takes the snapshot as the owner of the image's lock.
//
// Otherwise the guest's librbd takes it, and resumes the guest's writes before it records the end of
// the snapshot in the journal. rbd-mirror would then include those writes in the replica's snapshot.
func (p *pool) takeJournaled(ctx context.Context, image *rbd.Image, req snapshotRequest) error {
	exists, err := hasSnapshot(image, req.name)
	if err != nil {
		return err
	}
	if exists {
		return req.finish(image)
	}
	imageID, err := image.GetId()
	if err != nil {
		return err
	}

	supported, err := p.pauseWriters(ctx, image)
	if err != nil {
		return err
	}
	if supported {
		err = native.CreateSnapshot(image, req.name)
	} else {
		err = p.raceForSnapshot(ctx, image, req.name)
	}
	if cephCode(err) == codeTimedOut {
		return errors.Join(fmt.Errorf("%w: %w", errNoMonitors, err), p.repairJournal(imageID, cls.JournalLayout.NewestObjects))
	}
	if err != nil && cephCode(err) != codeExists {
		return err
	}
	return req.finish(image)
}

// raceForSnapshot replaces a snapshot that the guest has taken, because it got the lock back too
// early. The last attempt stays in any case: it is right at this site, and verification reports it
// if the replica's differs.
func (p *pool) raceForSnapshot(ctx context.Context, image *rbd.Image, name string) error {
	for attempt := 1; ; attempt++ {
		overtaken, err := native.CreateSnapshotAsOwner(p.io, image, name)
		if err != nil || !overtaken || attempt == ownerAttempts {
			return err
		}
		if err := driverhost.Allowed(ctx); err != nil {
			return err
		}
		if err := removeSnapshot(image, name); err != nil {
			return err
		}
	}
}

// pauseWriters makes other clients' writes wait until the handle is closed, if librbd supports that.
// A client that refuses to give up the exclusive lock keeps writing, and takes the snapshots itself.
func (p *pool) pauseWriters(ctx context.Context, image *rbd.Image) (supported bool, err error) {
	// A dead client delays each of librbd's notifications by 5 s. The guest must not wait for those.
	err = retry(ctx, deadClientTimeout, func() (bool, error) {
		silent, err := native.SilentWatchers(p.io, image)
		if err == nil && silent > 0 {
			return true, fmt.Errorf("%d of its clients do not answer: see rbd status", silent)
		}
		return false, err
	})
	if err != nil {
		return false, err
	}

	// Without the monitors, the snapshot would get no id while the guest waits.
	if err := p.awaitMonitors(ctx); err != nil {
		return false, err
	}
	err = native.PauseWriters(image)
	switch cephCode(err) {
	case codeUnsupported:
		return false, nil
	case codeReadOnly, codeInvalid: // the owner keeps the lock, or the image lacks that feature
		return true, nil
	}
	return true, err
}
