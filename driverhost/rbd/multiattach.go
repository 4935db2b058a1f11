//go:build ceph

package rbd

import (
	"context"
	"errors"
	"fmt"
	"strings"

	"github.com/ceph/go-ceph/rbd"

	"github.com/lockstep-storage/lockstep/driverhost"
)

func isMultiattach(t driverhost.VolumeType) bool {
	return strings.EqualFold(strings.TrimSpace(t.ExtraSpecs["multiattach"]), "<is> true")
}

// checkSupported rejects a volume that Ceph cannot provide, before anything has changed.
func checkSupported(v driverhost.Volume) error {
	if v.Multiattach && v.Replicated {
		return fmt.Errorf("a volume on Ceph cannot be both multiattach and replicated: choose a type with one of them: %w", errors.ErrUnsupported)
	}
	return nil
}

// applyVolumeType gives an image the limits, mirroring and features that its volume's type wants. Several
// writers would pass an exclusive lock back and forth, so a multiattach volume loses it.
func (d *Driver) applyVolumeType(ctx context.Context, p *pool, image *rbd.Image, v driverhost.Volume) error {
	if err := setLimits(image, v.Type); err != nil {
		return err
	}
	if err := d.applyMirroring(ctx, p, image, v); err != nil || !v.Multiattach || v.Replicated {
		return err
	}
	has, err := image.GetFeatures()
	if locking := has & (rbd.FeatureExclusiveLock | rbd.FeatureObjectMap | rbd.FeatureFastDiff | rbd.FeatureJournaling); err == nil && locking != 0 {
		err = image.UpdateFeatures(locking, false)
	}
	if err != nil {
		return fmt.Errorf("let several servers write to %s: %w", image.GetName(), err)
	}
	return nil
}
