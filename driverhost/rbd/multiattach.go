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

// applyVolumeType gives an image the QoS limits, mirroring and features that its volume's type asks for.
func (d *Driver) applyVolumeType(ctx context.Context, p *pool, image *rbd.Image, v driverhost.Volume) error {
	if err := setLimits(image, v.Type); err != nil {
		return err
	}
	if err := d.applyMirroring(ctx, p, image, v); err != nil {
		return err
	}
	if !v.Multiattach || v.Replicated {
		return nil
	}

	// Several writers would pass an exclusive lock back and forth. So a multiattach volume loses that
	// feature, and those that depend on it.
	const lockingFeatures = rbd.FeatureExclusiveLock | rbd.FeatureObjectMap | rbd.FeatureFastDiff | rbd.FeatureJournaling
	features, err := image.GetFeatures()
	if err == nil && features&lockingFeatures != 0 {
		err = image.UpdateFeatures(features&lockingFeatures, false)
	}
	if err != nil {
		return fmt.Errorf("let several servers write to %s: %w", image.GetName(), err)
	}
	return nil
}
