//go:build ceph

package rbd

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/ceph/go-ceph/rbd"

	"github.com/lockstep-storage/lockstep/driverhost"
)

// ledgerObject is the RADOS object whose omap is the pool's [drillLedger].
const ledgerObject = "lockstep.drill"

// drillLedger lists what drills may have left behind. It maps the name of each copy to the image of its
// volume. Both sites get an entry before anything is made, so a clean-up needs no search, and removes
// nothing of a user's. Earlier releases also stored the names of their connections, with empty values.
type drillLedger map[string]string

// readLedger omits the copies that other backends have made in Nova's pool.
func (p *pool) readLedger() (drillLedger, error) {
	ledger, err := p.readOmap(ledgerObject)
	if err != nil {
		return nil, err
	}
	claimed, err := p.readClaims()
	maps.DeleteFunc(ledger, func(_, image string) bool { return !claimed.mayBeOwn(image) })
	return ledger, err
}

func (p *pool) addToLedger(more drillLedger) error {
	raw := map[string][]byte{}
	for name, image := range more {
		raw[name] = []byte(image)
	}
	if err := p.claim(slices.Collect(maps.Values(more))); err != nil {
		return err
	}
	if err := p.io.SetOmap(ledgerObject, raw); err != nil {
		return fmt.Errorf("note the drill: %w", err)
	}
	return nil
}

// copies returns the names of the copies, and those of their volumes' images.
func (l drillLedger) copies() (copies, images []string) {
	for name, image := range l {
		if image != "" {
			copies = append(copies, name)
			images = append(images, image)
		}
	}
	slices.Sort(images)
	return copies, slices.Compact(images)
}

// EndDrill implements [driverhost.Driller]. It keeps the ledgers until both sites are clean.
func (d *Driver) EndDrill(ctx context.Context, req driverhost.DrillRequest) error {
	return d.withToken(ctx, req.Token, driverhost.Volume{}, func(activePool *pool) error {
		ledger, err := activePool.readLedger()
		other := d.otherSite(d.activeSite().id)
		if err != nil || len(ledger) == 0 || other == nil {
			return err
		}

		// Without the other site, clean up this one, and fail so that the agent calls again.
		if err := checkReachable(ctx, other); err != nil {
			err = fmt.Errorf("site %s may still have copies or snapshots: %w", other.id, err)
			return errors.Join(err, cleanUpDrill(ctx, ledger, activePool))
		}
		return other.withPool(ctx, func(otherPool *pool) error {
			if err := otherPool.checkIdentity(other.boundIdentity()); err != nil {
				return err
			}
			return endDrill(ctx, ledger, activePool, otherPool, req)
		})
	})
}

// endDrill cleans up both sites. ledger is that of the active site.
func endDrill(ctx context.Context, ledger drillLedger, active, other *pool, req driverhost.DrillRequest) error {
	// Remove what either ledger lists.
	otherLedger, err := other.readLedger()
	if err != nil {
		return err
	}
	maps.Copy(ledger, otherLedger)
	if err := cleanUpDrill(ctx, ledger, other, active); err != nil {
		return err
	}

	// A read-only volume keeps its snapshot. If an earlier drill has left that, its entry stays in the
	// ledger, and does not fail this drill.
	readOnly, err := readOnlyEverywhere(ctx, active, other)
	if err != nil {
		return err
	}
	maps.DeleteFunc(ledger, func(name, image string) bool { return readOnly[image] && !strings.Contains(name, req.ID) })

	// Remove the other entries once the replicas have lost their snapshots too.
	_, images := ledger.copies()
	for _, p := range []*pool{other, active} {
		if err := cmp.Or(p.awaitSnapshotRemoval(ctx, images, req.Within, readOnly)...); err != nil {
			return err
		}
		if err := p.removeFromLedger(ledger); err != nil {
			return fmt.Errorf("end the drill: %w", err)
		}
	}
	return nil
}

func (p *pool) removeFromLedger(done drillLedger) error {
	if len(done) == 0 {
		return nil
	}
	err := p.io.RmOmapKeys(ledgerObject, slices.Collect(maps.Keys(done)))
	if cephCode(err) == codeNotFound {
		return nil
	}
	return err
}

// readOnlyEverywhere tells for each mirrored image whether it is primary in none of the pools. That is so
// for a volume that has missed a failover, until a failback.
func readOnlyEverywhere(ctx context.Context, pools ...*pool) (map[string]bool, error) {
	readOnly := map[string]bool{}
	for _, p := range pools {
		images, err := p.readMirrored(ctx)
		if err != nil {
			return nil, err
		}
		for _, image := range images {
			readOnlySoFar, seen := readOnly[image.name]
			primaryElsewhere := seen && !readOnlySoFar
			readOnly[image.name] = !image.primary && !primaryElsewhere
		}
	}
	return readOnly, nil
}

// cleanUpDrill removes the copies that a ledger lists, and then the drill snapshots of the primary images.
func cleanUpDrill(ctx context.Context, ledger drillLedger, pools ...*pool) error {
	copies, images := ledger.copies()
	for _, p := range pools {
		existing, err := rbd.GetImageNames(p.io)
		if err != nil {
			return fmt.Errorf("list the images: %w", err)
		}
		// The only clients of the copies are test instances, which may have been killed with their locks.
		if err := p.forCall(allowLockBreaking(ctx)).removeCopies(ctx, only(copies).filter(existing)); err != nil {
			return err
		}
		if err := p.cleanUpTrash(ctx, ledger); err != nil {
			return err
		}
	}
	for _, p := range pools {
		if err := p.removeAllDrillSnapshots(ctx, images); err != nil {
			return err
		}
	}
	return nil
}

// removeAllDrillSnapshots skips replicas, whose snapshots only rbd-mirror can remove.
func (p *pool) removeAllDrillSnapshots(ctx context.Context, images []string) error {
	mirrored, err := p.readMirrored(ctx)
	if err != nil {
		return err
	}
	var replicas []string
	for _, image := range mirrored {
		if !image.primary {
			replicas = append(replicas, image.name)
		}
	}
	remove := withProgress(ctx, func(name string) error { return p.removeDrillSnapshots(ctx, name) })
	return cmp.Or(inParallel(allBut(replicas).filter(images), remove)...)
}

func (p *pool) removeCopies(ctx context.Context, copies []string) error {
	return cmp.Or(inParallel(copies, withProgress(ctx, func(name string) error { return p.removeCopy(ctx, name) }))...)
}

// removeCopy removes a drill's copy or a quarantined image, with all its snapshots.
func (p *pool) removeCopy(ctx context.Context, name string) error {
	err := p.removeImage(ctx, name, deadClientTimeout)
	if cephCode(err) == codeNotEmpty {
		anySnapshot := func(rbd.SnapInfo) bool { return true }
		err = p.withImage(name, func(i *rbd.Image) error { return dropSnapshots(i, anySnapshot) })
		if err == nil {
			err = p.removeImage(ctx, name, deadClientTimeout)
		}
	}
	switch {
	case cephCode(err) == codeBusy:
		return fmt.Errorf("%w: a client still uses the copy %s: stop it", driverhost.ErrBusy, name)
	case err != nil && cephCode(err) != codeNotFound:
		return fmt.Errorf("remove the copy %s: %w", name, err)
	}
	return nil
}

// removeDrillSnapshots removes the snapshots of drills from an image.
func (p *pool) removeDrillSnapshots(ctx context.Context, name string) error {
	if err := driverhost.Allowed(ctx); err != nil {
		return err
	}

	err := p.withImage(name, func(i *rbd.Image) error {
		all, err := i.GetSnapshotNames()
		if err != nil {
			return err
		}

		err = p.refuseSilentOwner(i)
		if errors.Is(err, errSilentOwner) && !slices.ContainsFunc(all, isDrillSnapshot) {
			return nil // the drill has skipped it
		}
		if err != nil {
			return fmt.Errorf("%s %w", name, err)
		}

		mode, err := modeOf(i)
		if err != nil {
			return err
		}
		if mode == Journal {
			// If a driver was killed in an operation, the replica finishes that only at the journal's next entry.
			if err := i.SetMetadata(drillKey, "ended"); err != nil {
				return err
			}
		}

		err = dropSnapshots(i, isDrillSnapshot)
		if err == nil && mode == Snapshot {
			err = p.createMirrorSnapshot(ctx, i) // or the replica keeps them until the next one on the schedule
		}
		return err
	})
	if cephCode(err) == codeNotFound {
		return nil
	}
	return err
}

// awaitSnapshotRemoval waits until the images have no snapshot of a drill. It returns an error for each.
func (p *pool) awaitSnapshotRemoval(ctx context.Context, images []string, stall time.Duration, readOnly map[string]bool) []error {
	return retryEach(ctx, images, stall, func(name string) (bool, error) {
		err := p.viewImage(name, func(i *rbd.Image) error {
			all, err := i.GetSnapshotNames()
			switch {
			case !slices.ContainsFunc(all, isDrillSnapshot):
				return err
			case readOnly[name]:
				return fmt.Errorf("%s has missed a failover, and keeps a snapshot until a failback: abandon this drill, and a later one removes it", name)
			}
			return fmt.Errorf("the replica of %s keeps a snapshot until it follows: see rbd mirror image status, or reprotect its site after a failover", name)
		})
		if cephCode(err) == codeNotFound {
			return false, nil
		}
		return !isBlocklisted(err), err
	})
}
