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

// ledgerObject is the object in a pool whose map is its ledger.
const ledgerObject = "lockstep.drill"

// drillLedger says what drills may have left. It maps the name of each copy to the image of its volume,
// and the name of each driver's connection to nothing. Both sites get an entry before anything is
// made, so a clean-up needs no search, and removes nothing of a user's.
type drillLedger map[string]string

func (p *pool) readLedger() (drillLedger, error) { return p.readOmap(ledgerObject) }

// addToLedger adds entries and this connection to the ledger, and returns all of it.
func (p *pool) addToLedger(more drillLedger) (drillLedger, error) {
	raw := map[string][]byte{fmt.Sprint("client.", p.conn.GetInstanceID()): nil}
	for name, image := range more {
		raw[name] = []byte(image)
	}
	if err := p.io.SetOmap(ledgerObject, raw); err != nil {
		return nil, fmt.Errorf("note the drill: %w", err)
	}
	return p.readLedger()
}

// copies returns the names of the copies, and those of their volumes' images.
func (l drillLedger) copies() (copies, images []string) {
	for name, image := range l {
		if image != "" {
			copies, images = append(copies, name), append(images, image)
		}
	}
	slices.Sort(images)
	return copies, slices.Compact(images)
}

// refuseSilentServer returns an error if a server has locked an image and does not answer, because librbd
// would blocklist it. A driver that was killed in a drill is no server.
func (l drillLedger) refuseSilentServer(p *pool, image *rbd.Image) error {
	_, silent, err := p.lockOwners(image)
	if slices.ContainsFunc(silent, func(client string) bool { _, ours := l[client]; return !ours }) {
		return fmt.Errorf("it %w", errSilentOwner)
	}
	return err
}

// EndDrill implements [driverhost.Driller]. It keeps the ledgers until both sites are clean.
func (d *Driver) EndDrill(ctx context.Context, req driverhost.DrillRequest) error {
	return d.withToken(ctx, req.Token, driverhost.Volume{}, func(here *pool) error {
		left, err := here.readLedger()
		other := d.otherSite(d.activeSite().id)
		if err != nil || len(left) == 0 || other == nil {
			return err
		}
		err = checkReachable(ctx, other)
		if err != nil {
			return errors.Join(fmt.Errorf("site %s may still have copies or snapshots: %w", other.id, err), cleanUpDrill(ctx, left, here))
		}
		return other.withPool(ctx, func(there *pool) error {
			if err := there.checkIdentity(other.boundIdentity()); err != nil {
				return err
			}
			return endDrill(ctx, left, here, there, req)
		})
	})
}

func endDrill(ctx context.Context, left drillLedger, here, there *pool, req driverhost.DrillRequest) error {
	more, err := there.readLedger()
	if err != nil {
		return err
	}
	maps.Copy(left, more)
	if err := cleanUpDrill(ctx, left, there, here); err != nil {
		return err
	}
	stranded, err := readOnlyEverywhere(ctx, here, there)
	if err != nil {
		return err
	}
	maps.DeleteFunc(left, func(name, image string) bool { return stranded[image] && !strings.Contains(name, req.ID) })
	_, images := left.copies()
	for _, p := range []*pool{there, here} {
		if err := cmp.Or(p.awaitSnapshotRemoval(ctx, images, req.Within, stranded)...); err != nil {
			return err
		}
		if err := p.removeFromLedger(left); err != nil {
			return fmt.Errorf("end the drill: %w", err)
		}
	}
	return nil
}

// removeFromLedger removes entries from the ledger, with those of all connections.
func (p *pool) removeFromLedger(done drillLedger) error {
	all, err := p.readLedger()
	maps.DeleteFunc(all, func(name, image string) bool { return image != done[name] })
	if err != nil || len(all) == 0 {
		return err
	}
	return p.io.RmOmapKeys(ledgerObject, slices.Collect(maps.Keys(all)))
}

// readOnlyEverywhere says of each mirrored image whether no site may change it. That of a volume which has missed
// a failover keeps its snapshot until a failback. It stays in the ledger, and holds up no later drill.
func readOnlyEverywhere(ctx context.Context, pools ...*pool) (map[string]bool, error) {
	stranded := map[string]bool{}
	for _, p := range pools {
		all, err := p.readMirrored(ctx)
		if err != nil {
			return nil, err
		}
		for _, one := range all {
			was, seen := stranded[one.name]
			stranded[one.name] = !one.primary && (was || !seen)
		}
	}
	return stranded, nil
}

// cleanUpDrill removes the copies, and then the snapshots of the images that accept writes.
func cleanUpDrill(ctx context.Context, left drillLedger, pools ...*pool) error {
	copies, images := left.copies()
	for _, p := range pools {
		there, err := rbd.GetImageNames(p.io)
		if err != nil {
			return fmt.Errorf("list the images: %w", err)
		}
		if err := p.removeCopies(ctx, only(copies).filter(there)); err != nil {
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

func (p *pool) removeAllDrillSnapshots(ctx context.Context, images []string) error {
	own, err := p.addToLedger(nil)
	if err != nil {
		return err
	}
	all, err := p.readMirrored(ctx)
	if err != nil {
		return err
	}
	var replicas []string
	for _, one := range all {
		if !one.primary {
			replicas = append(replicas, one.name)
		}
	}
	return cmp.Or(inParallel(allBut(replicas).filter(images), withProgress(ctx, func(name string) error { return p.removeDrillSnapshots(ctx, name, own) }))...)
}

func (p *pool) removeCopies(ctx context.Context, copies []string) error {
	return cmp.Or(inParallel(copies, withProgress(ctx, func(name string) error { return p.removeCopy(ctx, name) }))...)
}

// removeCopy also removes the snapshots that a test has taken of a copy.
func (p *pool) removeCopy(ctx context.Context, name string) error {
	err := p.removeImage(ctx, name, deadClientTimeout)
	if cephCode(err) == codeNotEmpty {
		if err = p.withImage(name, func(i *rbd.Image) error { return dropSnapshots(i, func(rbd.SnapInfo) bool { return true }) }); err == nil {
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

// removeDrillSnapshots removes the snapshots of drills from an image, and the lock of a driver that was killed.
func (p *pool) removeDrillSnapshots(ctx context.Context, name string, own drillLedger) error {
	if err := driverhost.Allowed(ctx); err != nil {
		return err
	}
	err := p.withImage(name, func(i *rbd.Image) error {
		all, err := i.GetSnapshotNames()
		if err != nil {
			return err
		}
		if err = own.refuseSilentServer(p, i); errors.Is(err, errSilentOwner) && !slices.ContainsFunc(all, isDrillSnapshot) {
			return nil // the drill has skipped it
		}
		if err != nil {
			return fmt.Errorf("%s: %w", name, err)
		}
		if err := cmp.Or(dropSnapshots(i, isDrillSnapshot), own.breakDriverLock(i)); err != nil {
			return err
		}
		mode, err := modeOf(i)
		if mode == Snapshot {
			err = p.createMirrorSnapshot(ctx, i) // or the replica keeps them until the next one on the schedule
		}
		return err
	})
	if cephCode(err) == codeNotFound {
		return nil
	}
	return err
}

// breakDriverLock breaks a lock that a killed driver has left. A later drill would take it for a server's.
// It also adds to the journal, because the replica finishes an interrupted operation only at the next entry.
func (l drillLedger) breakDriverLock(image *rbd.Image) error {
	_, owners, err := image.ListLockers()
	if mine, _ := image.LockIsExclusiveOwner(); mine || err != nil {
		return err
	}
	if slices.ContainsFunc(owners, func(o rbd.Locker) bool { _, ours := l[o.Client]; return ours }) {
		return cmp.Or(image.SetMetadata(drillKey, "ended"), checkExclusiveLock(image))
	}
	return nil
}

// awaitSnapshotRemoval waits until an image has no snapshot of a drill. Only the mirror daemon can remove that of a replica.
func (p *pool) awaitSnapshotRemoval(ctx context.Context, images []string, stall time.Duration, stranded map[string]bool) []error {
	return retryEach(ctx, images, stall, func(name string) (bool, error) {
		err := p.viewImage(name, func(i *rbd.Image) error {
			all, err := i.GetSnapshotNames()
			switch {
			case !slices.ContainsFunc(all, isDrillSnapshot):
				return err
			case stranded[name]:
				return fmt.Errorf("%s has missed a failover, and keeps a snapshot until a failback: abandon this drill, and a later one removes it", name)
			}
			return fmt.Errorf("the replica of %s keeps a snapshot until it follows: see rbd mirror image status, or lockstep reprotect after a failover", name)
		})
		if cephCode(err) == codeNotFound {
			return false, nil
		}
		return !isBlocklisted(err), err
	})
}
