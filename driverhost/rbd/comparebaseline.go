//go:build ceph

package rbd

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/lockstep-storage/lockstep/driverhost"
	"github.com/lockstep-storage/lockstep/driverhost/rbd/internal/cls"
	"github.com/lockstep-storage/lockstep/driverhost/rbd/internal/native"
)

// An object map marks the changes since the previous snapshot, and Ceph removes a mirror snapshot soon after the
// next one is copied. So the driver retains the mirror snapshot at which a replica was last found equal, its baseline.
// It lists itself there as one more peer. Unlike a snapshot of its own, that pauses no guest, is not replicated, and
// does not prevent the removal of the image.

const (
	baselinePeer = "lockstep-verification"
	// maxUnlinked is how many mirror snapshots may await their removal. With more, Ceph does not remove those
	// that the driver releases, and the driver retains no further one.
	maxUnlinked = 8

	// A baseline takes the space of all that is overwritten after it, so it expires if no pass replaces it.
	baselineLifetime = 24 * time.Hour
	expiryEvery      = 30 * time.Second
	expiryImages     = 16 // at each site, each time
)

func isBaseline(s cls.Snapshot) bool { return slices.Contains(s.Peers, baselinePeer) }

// retainBaselines keeps some mirror snapshots of the image, and releases the other baselines. One that cannot be
// retained only makes the next pass longer.
func (c imageCopy) retainBaselines(snapshots []cls.Snapshot, ids ...uint64) error {
	unlinked := 0
	for _, s := range snapshots {
		if s.Namespace == cls.NamespaceMirror && len(s.Peers) == 0 {
			unlinked++
		}
	}
	for _, s := range snapshots {
		var err error
		switch wanted := slices.Contains(ids, s.ID); {
		case wanted && !isBaseline(s) && unlinked <= maxUnlinked:
			err = c.editPeers(s.ID, func(peers []string) []string { return append(peers, baselinePeer) })
		case !wanted && isBaseline(s):
			err = c.releaseBaseline(s.ID)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// releaseBaseline lets Ceph remove a snapshot when it takes the next mirror snapshot.
func (c imageCopy) releaseBaseline(snapshot uint64) error {
	return c.editPeers(snapshot, func(peers []string) []string {
		return slices.DeleteFunc(peers, func(peer string) bool { return peer == baselinePeer })
	})
}

// editPeers does nothing if the snapshot is gone, or has an encoding that the driver does not know.
func (c imageCopy) editPeers(snapshot uint64, edit func([]string) []string) error {
	const tries = 3 // rbd-mirror changes the value once, when it unlinks itself
	key := cls.SnapshotKey(snapshot)
	for range tries {
		stored, err := c.readKey(key)
		if err != nil {
			return err
		}
		edited, err := cls.EditSnapshotPeers(stored, edit)
		if errors.Is(err, cls.ErrSnapshotEncoding) {
			return nil
		}

		err = native.ReplaceMapValue(c.p.io, cls.Header(c.id), key, stored, edited)
		if err == nil {
			return nil
		}
		if !errors.Is(err, native.ErrChanged) {
			return fmt.Errorf("write %s: %w", key, err)
		}
	}
	return nil
}

// baselineExpiry is how far the search for expired baselines has come.
type baselineExpiry struct {
	mu     sync.Mutex
	lastAt time.Time
	after  map[string]string // by backend id: the id of the last image
}

// expireBaselines looks at the next few images of each site. It frees the space of baselines that no pass
// replaces, because verification is off, or the image is no longer primary.
func (d *Driver) expireBaselines(ctx context.Context) error {
	e := &d.baselineExpiry
	if !d.usesSnapshotMirroring() || !e.mu.TryLock() {
		return nil
	}
	defer e.mu.Unlock()
	if time.Since(e.lastAt) < expiryEvery {
		return nil
	}
	e.lastAt = time.Now()

	var errs []error
	reached := map[string]string{}
	for id, s := range d.sites {
		after := e.after[id]
		reached[id] = after
		if checkReachable(ctx, s) != nil {
			continue
		}
		last, err := runCancellable(ctx, func() (last string, err error) {
			err = s.withPool(ctx, func(p *pool) error {
				last, err = p.expireBaselines(ctx, after, time.Now().Add(-baselineLifetime))
				return err
			})
			return last, err
		})
		reached[id] = last
		if err != nil {
			errs = append(errs, fmt.Errorf("release old mirror snapshots at site %s: %w", id, err))
		}
	}

	e.after = reached
	return errors.Join(errs...)
}

// expireBaselines releases the baselines from before a time, in the images whose ids follow after. It returns the
// id after which to continue.
func (p *pool) expireBaselines(ctx context.Context, after string, before time.Time) (last string, err error) {
	images, err := p.classes().MirroredImages(after, expiryImages)
	if err != nil && cephCode(err) != codeNotFound {
		return after, err
	}

	// A full page means that more images may follow. Otherwise the next call starts from the beginning.
	if len(images) == expiryImages {
		last = images[len(images)-1].ID
	}

	for _, image := range images {
		if err := driverhost.Allowed(ctx); err != nil {
			return after, err
		}
		if image.Journal {
			continue
		}

		c := imageCopy{p: p, id: image.ID}
		snapshots, _ := c.snapshots() // the monitor reports an image that cannot be read
		for _, s := range snapshots {
			if !isBaseline(s) || !s.Created.Before(before) {
				continue
			}
			if err := c.releaseBaseline(s.ID); err != nil {
				return last, err
			}
		}
	}
	return last, nil
}

// usesSnapshotMirroring reports whether the backend has that mode, or a volume type has given it to an image.
func (d *Driver) usesSnapshotMirroring() bool {
	used := d.cfg.Mirroring == Snapshot
	for _, s := range d.sites {
		used = used || s.monitor.hasSnapshots.Load()
	}
	return used && len(d.sites) > 1
}
