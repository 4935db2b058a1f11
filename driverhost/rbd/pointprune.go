//go:build ceph

package rbd

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/ceph/go-ceph/rados"

	"github.com/lockstep-storage/lockstep/driverhost"
	"github.com/lockstep-storage/lockstep/driverhost/rbd/internal/cls"
)

// removalWithin is how long a guest may take to remove a snapshot. It needs a commit of the monitors.
const removalWithin = 10 * time.Second

// PrunePoints implements [driverhost.PointKeeper].
func (d *Driver) PrunePoints(ctx context.Context, req driverhost.PruneRequest) error {
	volumes := make([]driverhost.Volume, len(req.Volumes))
	rules := map[string]driverhost.PrunedVolume{}
	for i, pruned := range req.Volumes {
		volumes[i] = pruned.Volume
		rules[pruned.Volume.ID] = pruned
	}
	err := d.withPointImages(ctx, req.Token, req.Site, volumes, func(images []pointImage) error {
		return forEachPointImage(ctx, images, func(image pointImage) error {
			if err := image.prune(ctx, rules[image.volume.ID]); cephCode(err) != codeNotFound {
				return err
			}
			return nil // the image is gone, or a snapshot went while the others were listed
		})
	})
	if err != nil {
		return fmt.Errorf("remove recovery points: %w", err)
	}
	return nil
}

func (i pointImage) prune(ctx context.Context, rule driverhost.PrunedVolume) error {
	image, err := i.p.copyNamed(i.name)
	if err != nil {
		return err
	}
	unwanted := unwantedSnapshots(image.header.Snapshots, rule)
	if len(unwanted) == 0 {
		return nil
	}

	// A replica follows its source. It is here only if a failover has left it behind.
	if isReplica, err := image.isReplica(); err != nil || isReplica {
		return err
	}
	remove := withProgress(ctx, func(snapshot string) error {
		if removed, err := image.removeThroughOwner(snapshot); err != nil || removed {
			return err
		}
		return i.p.deleteSnapshot(ctx, i.volume, snapshot)
	})

	// A snapshot that Ceph refuses to remove must not keep the later ones.
	var firstFailure error
	for _, snapshot := range unwanted {
		if err := driverhost.Allowed(ctx); err != nil {
			return err
		}
		err := remove(snapshot)
		if errors.Is(err, errSilentOwner) {
			return err
		}
		firstFailure = cmp.Or(firstFailure, err)
	}
	return firstFailure
}

// unwantedSnapshots returns the names of the snapshots to remove.
func unwantedSnapshots(all []cls.Snapshot, rule driverhost.PrunedVolume) (names []string) {
	for _, s := range all {
		point, found := strings.CutPrefix(s.Name, pointPrefix)
		if found && s.Namespace == cls.NamespaceUser && rule.Removes(point) {
			names = append(names, s.Name)
		}
	}
	return names
}

func (c imageCopy) isReplica() (bool, error) {
	mirroring, err := c.p.classes().Mirroring(c.id)
	if err != nil || !mirroring.Enabled {
		return false, err
	}
	isPrimary, err := c.p.classes().IsPrimary(c.header, mirroring)
	return !isPrimary, err
}

// removeThroughOwner asks the guest that holds the image's lock to remove a snapshot. librbd would do the
// same, but only after it has opened the image. It leaves every unusual case to [pool.deleteSnapshot].
func (c imageCopy) removeThroughOwner(snapshot string) (removed bool, err error) {
	isInFirstCopy := slices.ContainsFunc(c.header.Snapshots, func(s cls.Snapshot) bool { return strings.HasPrefix(s.Name, syncPointPrefix) })
	isFull := c.p.refuseIfFull(siteSpace.blocksData) != nil
	if c.header.LockOwner == 0 || isInFirstCopy || isFull {
		return false, nil //nolint:nilerr // deleteSnapshot works in a full pool
	}

	answers, late, err := c.p.io.NotifyWithTimeout(cls.Header(c.id), cls.RemovalRequest(snapshot), removalWithin)
	switch {
	case slices.ContainsFunc(answers, func(a rados.NotifyAck) bool { return cls.IsSuccess(a.Response) }):
		return true, nil
	case len(late) > 0:
		return false, fmt.Errorf("delete %s: %w", snapshot, errSilentOwner)
	}
	return false, err
}
