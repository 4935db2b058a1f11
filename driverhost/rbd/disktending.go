//go:build ceph

package rbd

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/ceph/go-ceph/rbd"

	"github.com/lockstep-storage/lockstep/driverhost"
)

// cleanUpEvery is how often Tend removes what deleted instances have left in Nova's pool.
const cleanUpEvery = 30 * time.Second

// diskCleanup is the state of that work.
type diskCleanup struct {
	mu      sync.Mutex
	last    time.Time
	cleaned map[string]bool // ids of the images in the trash that need no further look
}

// cleanUpDeletedDisks lets Ceph purge the disks of deleted instances, and drops their claims.
func (t *twoPools) cleanUpDeletedDisks(ctx context.Context, token driverhost.Token) error {
	c := &t.cleanup
	c.mu.Lock()
	defer c.mu.Unlock()
	if time.Since(c.last) < cleanUpEvery {
		return nil
	}
	c.last = time.Now()

	active := t.disks.activeSite()
	if checkReachable(ctx, active) != nil {
		return nil // Stats reports the pool
	}
	err := t.disks.withToken(ctx, token, driverhost.Volume{}, func(p *pool) error { return c.dropLeftSnapshots(ctx, p) })
	other := t.disks.otherSite(active.id)
	if checkReachable(ctx, other) != nil {
		return err
	}
	return errors.Join(err, withBothPools(ctx, active, other, func(a, b *pool) error { return dropUnusedClaims(ctx, a, b) }))
}

// dropLeftSnapshots removes recovery points and [resizeSnapshot] from the disks in the trash. Nova removes snapshots only if
// Ceph refuses to delete the disk, which a move to the trash never does. No purge removes an image with a snapshot.
func (c *diskCleanup) dropLeftSnapshots(ctx context.Context, p *pool) error {
	trash, err := rbd.GetTrashList(p.io)
	if err != nil {
		return fmt.Errorf("list the trash: %w", err)
	}
	cleaned := map[string]bool{}
	var firstErr error
	for _, entry := range trash {
		if c.cleaned[entry.Id] || !p.isVolume(entry.Name) {
			cleaned[entry.Id] = true
			continue
		}
		if err := driverhost.Allowed(ctx); err != nil {
			return err
		}

		// The points stay for as long as the disk must, so that the agent can still retain it.
		mustStay := time.Now().Before(entry.DefermentEndTime) || time.Since(entry.DeletionTime) < shortestTrashExpiry
		keeps := false
		err := p.dropSnapshotsByID(entry.Id, func(s rbd.SnapInfo) bool {
			if isPoint(s) && mustStay {
				keeps = true
				return false
			}
			return s.Name == resizeSnapshot || isPoint(s)
		})
		failed := err != nil && cephCode(err) != codeNotFound
		cleaned[entry.Id] = !failed && !keeps
		if failed && firstErr == nil {
			firstErr = fmt.Errorf("clean up %s in the trash: %w", entry.Name, err)
		}
		driverhost.ReportProgress(ctx)
	}
	c.cleaned = cleaned
	return firstErr
}

// dropSnapshotsByID removes the chosen snapshots of an image, which may be in the trash. It opens the image for
// writing only if it has any, because a purge skips an image with a client.
func (p *pool) dropSnapshotsByID(id string, chosen func(rbd.SnapInfo) bool) error {
	image, err := rbd.OpenImageByIdReadOnly(p.io, id, rbd.NoSnapshot)
	if err != nil {
		return err
	}
	snapshots, err := image.GetSnapshotNames()
	_ = image.Close()
	if err != nil || !slices.ContainsFunc(snapshots, chosen) {
		return err
	}

	if err := p.refuseIfFull(siteSpace.blocksMetadata); err != nil {
		return err
	}
	image, closeImage, err := p.openImageByID(id)
	if err != nil {
		return err
	}
	defer closeImage()
	return dropSnapshots(image, chosen)
}
