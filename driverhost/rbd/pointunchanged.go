//go:build ceph

package rbd

import (
	"context"

	"github.com/lockstep-storage/lockstep/driverhost"
	"github.com/lockstep-storage/lockstep/driverhost/rbd/internal/cls"
)

// This file tells whether an image still has the data of a recovery point. It neither opens the image nor takes
// its lock, because the agent asks before each new point, while the guest runs.

// inspect compares an image with a snapshot.
func (i pointImage) inspect(ctx context.Context, snapshot string) (driverhost.PointVolume, error) {
	missing := driverhost.PointVolume{Missing: true, Changed: true}
	image, err := i.p.copyNamed(i.name)
	if cephCode(err) == codeNotFound {
		return missing, nil
	}
	if err != nil {
		return driverhost.PointVolume{}, err
	}
	point, found := userSnapshot(image.header.Snapshots, snapshot)
	if !found {
		return missing, nil
	}

	changed, err := image.hasChangedSince(ctx, point)
	if err != nil || !changed {
		return driverhost.PointVolume{}, err
	}
	abandoned, err := image.isAbandoned()
	return driverhost.PointVolume{Changed: true, Abandoned: abandoned}, err
}

// hasChangedSince reports false only if no client had completed a write between a snapshot and this call.
func (c imageCopy) hasChangedSince(ctx context.Context, snapshot cls.Snapshot) (bool, error) {
	if busy, err := c.isBeingWritten(); err != nil || busy {
		return true, err
	}
	if !c.header.HasJournal() {
		return c.objectsDifferFrom(ctx, snapshot)
	}

	// A write is complete once it is in the journal. The objects have all entries up to the commit position,
	// so that position must be read before them.
	journal, err := c.p.classes().Journal(c.id)
	if err != nil {
		return true, err
	}
	if differ, err := c.objectsDifferFrom(ctx, snapshot); err != nil || differ {
		return true, err
	}
	allCommitted, err := c.p.journalEndsAt(c.id, journal.Image)
	return !allCommitted, err
}

// isBeingWritten recognizes the usual disk of a running guest in one request. A mark in the image's own map
// is newer than all snapshots.
func (c imageCopy) isBeingWritten() (bool, error) {
	if c.header.HasDirtyCache() {
		return true, nil
	}
	if c.header.LockOwner == 0 || !c.header.MarksChanges() {
		return false, nil
	}
	objectMap, err := c.p.classes().ObjectMapOf(c.header, cls.Head)
	return objectMap.HasMarks(), err
}

func (c imageCopy) objectsDifferFrom(ctx context.Context, snapshot cls.Snapshot) (differ bool, err error) {
	history, err := c.history()
	if err != nil {
		return true, err
	}
	changes, err := history.changesSince(ctx, snapshot.ID)
	if err != nil {
		return true, err
	}
	err = changes.forEach(ctx, func([]changedObject) (more bool, _ error) {
		differ = true
		return false, nil
	})
	return differ, err
}

// isAbandoned reports whether the owner of the image's lock has lost its watch, which Ceph ends after 30 s of silence.
func (c imageCopy) isAbandoned() (bool, error) {
	owner := c.header.LockOwner
	if owner == 0 {
		return false, nil
	}
	watchers, err := c.p.daemonsWatching(cls.Header(c.id))
	if err != nil || watchers[owner] {
		return false, err
	}

	// The owner may have closed the image since the header was read.
	present, err := c.p.classes().LockOwner(c.id)
	return present == owner, err
}
