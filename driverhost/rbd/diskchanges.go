//go:build ceph

package rbd

import (
	"context"
	"fmt"
	"slices"

	"github.com/ceph/go-ceph/rbd"

	"github.com/lockstep-storage/lockstep/driverhost"
)

// Nova deletes and replaces its disks at any time. This file has what failovers and drills do about that.

// withoutDeletedDisks omits the disks that their site lacks. It lists each pool, and opens no image.
func (d *Driver) withoutDeletedDisks(ctx context.Context, disks []driverhost.Volume) ([]driverhost.Volume, error) {
	existsAt := map[string]imageSet{}
	for _, v := range disks {
		if existsAt[v.Site] != nil {
			continue
		}
		s, err := d.site(v.Site)
		if err != nil {
			return nil, err
		}
		err = s.withPool(ctx, func(p *pool) error {
			names, err := p.listVolumes()
			existsAt[v.Site] = only(names)
			return err
		})
		if err != nil {
			return nil, err
		}
	}
	return slices.DeleteFunc(slices.Clone(disks), func(v driverhost.Volume) bool { return !existsAt[v.Site](v.Name) }), nil
}

// isDiskInUse reports whether an image is a disk that Nova has created at the target after the failover
// from there. It was never demoted, so its guest may be running, and would lose writes without its lock.
func (o *poolPromotion) isDiskInUse(image *rbd.Image) bool {
	if !o.d.isNovaPool || !o.returnsToItsSite(image.GetName()) {
		return false
	}
	mode, err := modeOf(image)
	return err == nil && mode == ""
}

// refuseReplacedDisks rejects a planned failover at once if Nova has just replaced a disk by one without a replica.
func (h switchover) refuseReplacedDisks(ctx context.Context) error {
	if !h.d.isNovaPool {
		return nil
	}
	return h.from.withPool(ctx, func(p *pool) error {
		mirrored, err := p.listMirrored()
		if err != nil {
			return err
		}
		for _, name := range h.images {
			if _, isMirrored := mirrored[name]; !isMirrored {
				return fmt.Errorf("%s has no replica yet: wait until its instance is protected", name)
			}
		}
		return nil
	})
}

// withoutTakenNames omits the disks whose names an unmirrored image has at an old site. Nova may have created it for
// an instance that is still there, so a resync neither removes nor awaits it. [Driver.quarantineLeftovers]
// sets it aside once the instance is at the active site.
func (p *pool) withoutTakenNames(ctx context.Context, active *site, disks []string, mirrored map[string]mirroredImage) (rest []string, err error) {
	if !p.isNovaPool {
		return disks, nil
	}
	err = active.withPool(ctx, func(home *pool) error {
		rest = filterImages(disks, func(name string) bool {
			_, isMirrored := mirrored[name]
			return isMirrored || !p.isNameConflict(name, home)
		})
		return nil
	})
	return rest, err
}

// cleanUpTrash removes what a drill has left in the trash of Nova's pool: its copies, which [trashOption]
// has only moved there, and its snapshots of the disks that Nova has deleted, which would prevent their purge.
func (p *pool) cleanUpTrash(ctx context.Context, ledger drillLedger) error {
	if !p.isNovaPool {
		return nil
	}

	trash, err := rbd.GetTrashList(p.io)
	if err != nil {
		return fmt.Errorf("list the trash: %w", err)
	}
	record, _, err := p.readRecord()
	if err != nil {
		return err
	}

	_, images := ledger.copies()
	wasDrilled := only(images)

	for _, entry := range trash {
		if err := driverhost.Allowed(ctx); err != nil {
			return err
		}
		switch {
		case ledger[entry.Name] != "":
			err = inBulk(ctx, func() error { return rbd.TrashRemove(p.io, entry.Id, true) })
		case wasDrilled(entry.Name) && record.Open: // rbd-mirror purges the replicas itself
			err = p.dropSnapshotsByID(entry.Id, isDrillSnapshot)
		}
		if err != nil && cephCode(err) != codeNotFound {
			return fmt.Errorf("clean up %s in the trash: %w", entry.Name, err)
		}
		driverhost.ReportProgress(ctx)
	}
	return nil
}
