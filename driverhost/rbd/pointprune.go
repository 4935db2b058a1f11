//go:build ceph

package rbd

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"strings"

	"github.com/ceph/go-ceph/rbd"

	"github.com/lockstep-storage/lockstep/driverhost"
	"github.com/lockstep-storage/lockstep/driverhost/rbd/internal/cls"
)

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
	unwanted, err := i.unwantedSnapshots(rule)
	if err != nil || len(unwanted) == 0 {
		return err
	}

	// A replica follows its source. It is here only if a failover has left it behind.
	info, err := i.p.readMirrorInfo(i.name)
	if err != nil || (info.State == rbd.MirrorImageEnabled && !info.Primary) {
		return err
	}
	remove := withProgress(ctx, func(snapshot string) error { return i.p.deleteSnapshot(ctx, i.volume, snapshot) })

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

// unwantedSnapshots returns the names of the snapshots to remove. It does not open the image, which costs more.
func (i pointImage) unwantedSnapshots(rule driverhost.PrunedVolume) (names []string, err error) {
	id, err := i.p.imageID(i.name)
	if err != nil || id == "" {
		return nil, err
	}
	snapshots, err := i.p.classes().Snapshots(id)
	for _, s := range snapshots {
		point, found := strings.CutPrefix(s.Name, pointPrefix)
		if found && s.Namespace == cls.NamespaceUser && rule.Removes(point) {
			names = append(names, s.Name)
		}
	}
	return names, err
}
