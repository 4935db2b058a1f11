//go:build ceph

package rbd

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"slices"
	"time"

	"github.com/ceph/go-ceph/rbd"

	"github.com/lockstep-storage/lockstep/driverhost"
)

// The metadata of a disk. rbd-mirror copies them in order with the data.
const (
	labelKey    = "lockstep.disk.label"    // see [driverhost.DisksRequest]
	rollbackKey = "lockstep.disk.rollback" // likewise
	mirroredKey = "lockstep.disk.mirrored" // when its mirroring was enabled, in RFC 3339
	resizeKey   = "lockstep.disk.resize"   // removingSnapshot, or a random value from after that removal
	undoneKey   = "lockstep.disk.undone"   // a planned failover that was undone while the other site did not follow
)

const (
	// resizeSnapshot is the snapshot of a root disk to which Nova reverts a resize or a migration.
	resizeSnapshot   = "nova-resize"
	removingSnapshot = "removing"
)

// changeNovaPool calls change with Nova's pool at the active site, after that has admitted the token.
func (t *twoPools) changeNovaPool(ctx context.Context, req driverhost.DisksRequest, change func(*pool) error) error {
	for _, name := range req.Names {
		if req.Instance == "" || instanceOfDisk(name) != req.Instance {
			return fmt.Errorf("%q is no disk of instance %q: %w", name, req.Instance, fs.ErrInvalid)
		}
	}
	return inNovaPool(t.disks.withToken(ctx, req.Token, driverhost.Volume{}, change))
}

// FlattenDisk implements [driverhost.DiskReplicator]. If a guest holds the disk's lock, its librbd makes the copy.
func (t *twoPools) FlattenDisk(ctx context.Context, req driverhost.DisksRequest) error {
	if len(req.Names) != 1 {
		return fmt.Errorf("%d disks are named, not one: %w", len(req.Names), fs.ErrInvalid)
	}
	_, err := runCancellable(ctx, func() (struct{}, error) {
		return struct{}{}, t.changeNovaPool(ctx, req, func(p *pool) error {
			if err := p.refuseIfFull(siteSpace.blocksData); err != nil {
				return err
			}
			return p.withImage(req.Names[0], func(i *rbd.Image) error { return t.disks.activeSite().explainFlatten(p, i, flatten(ctx, i)) })
		})
	})
	return err
}

// ReplicateDisks implements [driverhost.DiskReplicator].
func (t *twoPools) ReplicateDisks(ctx context.Context, req driverhost.DisksRequest) (result driverhost.DisksResult, err error) {
	err = t.changeNovaPool(ctx, req, func(p *pool) error {
		if err := p.claim(req.Names); err != nil {
			return err
		}
		replicate := withProgress(ctx, func(name string) error { return t.disks.replicateDisk(ctx, p, name, req) })
		return errors.Join(inParallel(req.Names, replicate)...)
	})
	if err != nil {
		return result, err
	}

	err = t.withFollowingTarget(ctx, req, func(target *site, home, replicas *pool) error {
		if err := replicas.claim(req.Names); err != nil {
			return err
		}

		// Without a trash at the target, a disk that Nova deletes by mistake would be lost.
		hasTrash, err := replicas.movesToTrash()
		if err != nil {
			return err
		}
		if !hasTrash {
			fault := target.trashFault()
			result.Problem = fault.Message + ": " + fault.Remedy
			return nil
		}

		if err := t.disks.quarantineLeftovers(ctx, home, replicas, req); err != nil {
			return err
		}

		result.Arrived = !slices.ContainsFunc(req.Names, func(name string) bool { return !replicas.hasLabelledReplica(name, req.Label, home) })
		return nil
	})
	return result, err
}

// withFollowingTarget calls do with Nova's pools at both sites, unless the target needs a resync or does not answer.
func (t *twoPools) withFollowingTarget(ctx context.Context, req driverhost.DisksRequest, do func(target *site, home, replicas *pool) error) error {
	active := t.disks.activeSite()
	target := t.disks.otherSite(active.id)
	if !req.TargetFollows || checkReachable(ctx, t.sites[target.id]) != nil {
		return nil //nolint:nilerr // Sites reports a lost site
	}
	return inNovaPool(withBothPools(ctx, active, target, func(home, replicas *pool) error { return do(target, home, replicas) }))
}

// replicateDisk mirrors and labels a disk, unless an earlier call has done so. Each step may be repeated.
func (d *Driver) replicateDisk(ctx context.Context, p *pool, name string, req driverhost.DisksRequest) error {
	disk, err := p.inspectDisk(ctx, name)
	switch {
	case err != nil:
		return err
	case !disk.Writable: // in the roster, it becomes a stray, which an operator can settle
		return errors.Join(fmt.Errorf("%s is a replica that no failover has promoted: %w", name, errStray), p.addToRoster(roster{name: ""}))
	case disk.SharedBytes > 0:
		return fmt.Errorf("%w: %s must be flattened first", driverhost.ErrBusy, name)
	case disk.Replicated && disk.Label == req.Label:
		return nil
	}

	if err := p.addToRoster(roster{name: ""}); err != nil {
		return err
	}
	err = p.withImage(name, func(i *rbd.Image) error {
		if err := dropReplicaAfterRollback(i, req); err != nil {
			return err
		}
		return d.labelAndMirror(ctx, p, i, req.Label)
	})
	if err != nil {
		return fmt.Errorf("replicate %s: %w", name, err)
	}
	return nil
}

// dropReplicaAfterRollback ends the snapshot mirroring of a root disk that Nova has rolled back. rbd-mirror
// misses a rollback in that mode, and the replica would keep the reverted data for ever. The old replica
// never gets the new label, so no instance starts on it, even if the site is lost before its removal.
func dropReplicaAfterRollback(image *rbd.Image, req driverhost.DisksRequest) error {
	known, err := metadataOrEmpty(image, rollbackKey)
	if err != nil || known == req.Rollback || image.GetName() != rootDiskOf(req.Instance) {
		return err
	}
	mode, err := modeOf(image)
	if err != nil {
		return err
	}
	if mode == Snapshot {
		if err := disableMirroring(image); err != nil {
			return err
		}
	}
	return image.SetMetadata(rollbackKey, req.Rollback)
}

func (d *Driver) labelAndMirror(ctx context.Context, p *pool, image *rbd.Image, label string) error {
	mode, err := modeOf(image)
	if err != nil {
		return err
	}
	if mode == "" {
		if err := p.requireImageMode(); err != nil {
			return err
		}
		if err := image.SetMetadata(mirroredKey, time.Now().UTC().Format(time.RFC3339)); err != nil {
			return err
		}
	}
	if err := image.SetMetadata(labelKey, label); err != nil {
		return err
	}
	return d.ensureMirrored(ctx, p, image, mode, "")
}

// hasLabelledReplica reports whether the pool has a complete replica of a disk's present image, with a label.
func (p *pool) hasLabelledReplica(name, label string, home *pool) bool {
	disk, err := home.readMirrorInfo(name)
	if err != nil {
		return false
	}

	// The disk has diverged unless both sites name the same undone failover.
	undone, err := home.readUndone(name)
	if err != nil {
		return false
	}
	if own, err := p.readUndone(name); err != nil || own != undone {
		return false
	}

	var arrived bool
	_ = p.viewImage(name, func(i *rbd.Image) error { // a replica that cannot be read has not arrived
		info, err := i.GetMirrorImageInfo()
		if err != nil {
			return err
		}
		found, err := metadataOrEmpty(i, labelKey)
		isReplica := info.State == rbd.MirrorImageEnabled && !info.Primary && info.GlobalID == disk.GlobalID
		arrived = isReplica && found == label && checkComplete(i, false) == nil
		return err
	})
	return arrived
}

// readUndone returns the value of [undoneKey]. If the sites differ in it, the disk has diverged.
func (p *pool) readUndone(name string) (failover string, err error) {
	err = p.viewImage(name, func(i *rbd.Image) error {
		failover, err = metadataOrEmpty(i, undoneKey)
		return err
	})
	return failover, err
}

// quarantineLeftovers sets aside the images of an instance at the target that are no replicas. An earlier
// evacuation may have left them. They would keep the replicas from being created, or Nova would use them again.
func (d *Driver) quarantineLeftovers(ctx context.Context, home, replicas *pool, req driverhost.DisksRequest) error {
	names, err := replicas.imagesOfInstance(req.Instance)
	if err != nil {
		return err
	}
	for _, name := range names {
		if !replicas.isLeftover(name, home) {
			continue
		}
		if err := replicas.admitToken(ctx, req.Token, nil); err != nil {
			return err
		}
		// Its clients are left from before a failover. The instance runs at the other site.
		if _, err := d.quarantine(ctx, replicas.forCall(allowLockBreaking(ctx)), name); err != nil {
			return err
		}
	}
	return nil
}

// isLeftover reports whether an image at the target will never become the replica of a disk. In doubt, it returns false.
func (p *pool) isLeftover(name string, home *pool) bool {
	local, err := p.readMirrorInfo(name)
	if err != nil {
		return false
	}
	if local.State == rbd.MirrorImageDisabled { // a new replica looks the same for a moment
		created, err := p.creationTime(name)
		return err == nil && time.Since(created) > replicaCreationTime && (p.isNameConflict(name, home) || !home.mayExist(name))
	}

	// rbd-mirror removes the replica of a replaced image by itself, but not an image that was primary here.
	var mirroredAt string
	_ = home.viewImage(name, func(i *rbd.Image) (err error) { // without the key, the time does not parse
		mirroredAt, err = i.GetMetadata(mirroredKey)
		return err
	})
	since, err := time.Parse(time.RFC3339, mirroredAt)
	if err != nil || time.Since(since) < firstReportWithin {
		return false
	}
	var diverged bool
	_ = p.viewImage(name, func(i *rbd.Image) error {
		diverged = !local.Primary && localStatus(i).SplitBrain()
		return nil
	})
	return diverged || p.isNameConflict(name, home)
}

// ReleaseDisks implements [driverhost.DiskReplicator].
func (t *twoPools) ReleaseDisks(ctx context.Context, req driverhost.DisksRequest) error {
	return t.changeNovaPool(ctx, req, func(p *pool) error {
		names, err := p.disksOf(req.Instance)
		if err != nil {
			return err
		}
		if err := p.forEachPrimary(ctx, names, stopMirroring); err != nil {
			return err
		}

		// The roster also has the disks that Nova has deleted.
		listed, err := p.io.GetAllOmapValues(rosterObject, "", req.Instance+"_", listPage)
		if err != nil && cephCode(err) != codeNotFound {
			return fmt.Errorf("read %s: %w", rosterObject, err)
		}
		return p.removeFromRoster(slices.Collect(maps.Keys(listed))...)
	})
}

// QuarantineDisks implements [driverhost.DiskReplicator]. Nova never mirrors an image, so this takes one that
// Nova has just created only if the request names it.
func (t *twoPools) QuarantineDisks(ctx context.Context, req driverhost.DisksRequest) error {
	ctx = allowLockBreaking(ctx)
	return t.changeNovaPool(ctx, req, func(p *pool) error {
		names, err := p.disksOf(req.Instance)
		if err != nil {
			return err
		}
		for _, name := range names {
			if err := t.disks.quarantineDisk(ctx, p, name, req.Names); err != nil && cephCode(err) != codeNotFound {
				return err
			}
		}
		return nil
	})
}

// quarantineDisk sets a disk aside if it is mirrored, or is one of the leftovers.
func (d *Driver) quarantineDisk(ctx context.Context, p *pool, name string, leftovers []string) error {
	info, err := p.readMirrorInfo(name)
	if err != nil {
		return err
	}
	if info.State != rbd.MirrorImageEnabled {
		if !slices.Contains(leftovers, name) {
			return nil
		}
		if err := p.viewImage(name, refuseWatched); err != nil {
			return err
		}
	}
	if err := p.claim([]string{name}); err != nil {
		return err
	}
	_, err = d.quarantine(ctx, p, name)
	return err
}

// refuseWatched returns [driverhost.ErrBusy] if a client has an image open.
func refuseWatched(image *rbd.Image) error {
	watchers, err := image.ListWatchers()
	if err == nil && len(watchers) > 0 {
		return fmt.Errorf("%w: the client %s uses %s, which is no replica of the instance's disk: stop that client", driverhost.ErrBusy, watchers[0].Addr, image.GetName())
	}
	return err
}

// RemoveResizeSnapshot implements [driverhost.DiskReplicator]. That the replica lacks the snapshot proves
// nothing, because its creation may still be on its way. So a random value follows the removal.
func (t *twoPools) RemoveResizeSnapshot(ctx context.Context, req driverhost.DisksRequest) (result driverhost.DisksResult, err error) {
	root := rootDiskOf(req.Instance)
	var sent string
	err = t.changeNovaPool(ctx, req, func(p *pool) error {
		return p.withImage(root, func(i *rbd.Image) (err error) {
			sent, err = p.removeResizeSnapshot(ctx, i)
			return err
		})
	})
	if cephCode(err) == codeNotFound { // the instance boots from a volume
		return driverhost.DisksResult{Arrived: true}, nil
	}
	if err != nil {
		return result, err
	}

	// The removal has arrived once the replica has the value that followed it, and no longer has the snapshot.
	err = t.withFollowingTarget(ctx, req, func(_ *site, _, replicas *pool) error {
		return replicas.viewImage(root, func(i *rbd.Image) error {
			received, err := metadataOrEmpty(i, resizeKey)
			if err != nil {
				return err
			}
			remains, err := hasSnapshot(i, resizeSnapshot)
			result.Arrived = err == nil && received == sent && !remains
			return err
		})
	})
	return result, err
}

// removeResizeSnapshot returns the value of [resizeKey] that follows the last removal.
func (p *pool) removeResizeSnapshot(ctx context.Context, image *rbd.Image) (sent string, err error) {
	exists, err := hasSnapshot(image, resizeSnapshot)
	if err != nil {
		return "", err
	}
	if exists {
		if err := image.SetMetadata(resizeKey, removingSnapshot); err != nil {
			return "", err
		}
		if err := removeSnapshot(image, resizeSnapshot); err != nil {
			return "", err
		}
	}
	sent, err = metadataOrEmpty(image, resizeKey)
	if err != nil || sent != removingSnapshot {
		return sent, err
	}
	sent = rand.Text()
	return sent, p.replicateMetadata(ctx, image, resizeKey, sent)
}
