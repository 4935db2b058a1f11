//go:build ceph

package rbd

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"strings"

	"github.com/ceph/go-ceph/rbd"

	"github.com/lockstep-storage/lockstep/driverhost"
)

// modeSpec is the extra spec with which a volume type overrides [Config.Mirroring].
const modeSpec = "rbd:mirroring"

// completeKey is in the metadata of every replicated volume. The mirror daemon copies metadata
// after the data, so a copy that lacks the key is incomplete.
const completeKey = "lockstep.whole"

// rewriting is the value of completeKey while a reimage or a revert replaces the data.
const rewriting = "rewriting"

// applyMirroring starts or stops the mirroring of a volume's image, as its type wants. It fails if
// the image is a copy that no failover has promoted.
func (d *Driver) applyMirroring(ctx context.Context, p *pool, image *rbd.Image, v driverhost.Volume) error {
	info, err := image.GetMirrorImageInfo()
	if err != nil {
		return fmt.Errorf("read the mirroring of %s: %w", image.GetName(), err)
	}
	if info.State == rbd.MirrorImageEnabled && !info.Primary {
		return fmt.Errorf("image %s is a copy from the other site, and no failover has promoted it", image.GetName())
	}
	has, err := modeOf(image)
	if err == nil {
		err = driverhost.Allowed(ctx)
	}
	if err == nil && v.Replicated && has == "" {
		err = p.requireImageMode()
	}
	switch {
	case err == nil && v.Replicated:
		err = d.ensureMirrored(ctx, p, image, has, Mirroring(v.Type.ExtraSpecs[modeSpec]))
	case err == nil && has != "":
		err = stopMirroring(image)
	}
	if err != nil {
		return fmt.Errorf("change the mirroring of %s: %w", image.GetName(), err)
	}
	return p.updateRoster(v)
}

// ensureMirrored starts the mirroring of an image unless it runs. Asked is the mode that the volume's
// type names, if any. A mirrored image keeps its mode, because a change would drop its copy.
func (d *Driver) ensureMirrored(ctx context.Context, p *pool, image *rbd.Image, has, asked Mirroring) error {
	wanted := cmp.Or(asked, has, d.cfg.Mirroring)
	switch {
	case wanted != Journal && wanted != Snapshot:
		return fmt.Errorf("extra spec %s: %q is neither %q nor %q: %w", modeSpec, wanted, Journal, Snapshot, fs.ErrInvalid)
	case has != "" && has != wanted:
		return fmt.Errorf("its mode is %s, and its type asks for %s: change to an unreplicated type first: %w", has, wanted, errors.ErrUnsupported)
	}
	err := image.SetMetadata(completeKey, "true")
	switch {
	case err == nil && has == "":
		err = startMirroring(ctx, image, wanted)
	case err == nil && has == Snapshot:
		err = p.createMirrorSnapshot(ctx, image) // or the key waits for the next one on the schedule
	}
	return err
}

// readMirrorInfo returns the state of an image's mirroring.
func (p *pool) readMirrorInfo(name string) (state rbd.MirrorImageInfo, err error) {
	err = p.viewImage(name, func(i *rbd.Image) error {
		info, err := i.GetMirrorImageInfo()
		if err == nil {
			state = *info
		}
		return err
	})
	return state, err
}

// modeOf returns how an image is mirrored, or "" if it is not.
func modeOf(image *rbd.Image) (Mirroring, error) {
	info, err := image.GetMirrorImageInfo()
	if err != nil || info.State != rbd.MirrorImageEnabled {
		return "", err
	}
	mode, err := image.GetImageMirrorMode()
	if mode == rbd.ImageMirrorModeSnapshot {
		return Snapshot, err
	}
	return Journal, err
}

// startMirroring first gives an image what Cinder's may lack. Ceph mirrors no clone of a parent
// that is not mirrored, such as an image of Glance. And a failover proves by the exclusive lock that
// an image accepts writes.
func startMirroring(ctx context.Context, image *rbd.Image, mode Mirroring) error {
	if err := flatten(ctx, image); err != nil {
		return err
	}
	needs, way := rbd.FeatureExclusiveLock|rbd.FeatureJournaling, rbd.ImageMirrorModeJournal
	if mode == Snapshot {
		needs, way = rbd.FeatureExclusiveLock, rbd.ImageMirrorModeSnapshot
	}
	has, err := image.GetFeatures()
	if missing := needs &^ has; err == nil && missing != 0 {
		err = image.UpdateFeatures(missing, true)
	}
	if err != nil {
		return err
	}
	return image.MirrorEnable(way)
}

// syncPointPrefix begins the name of a snapshot that the mirror daemon takes for the first
// copy of an image, and removes afterwards.
const syncPointPrefix = ".rbd-mirror."

func isSyncPoint(s rbd.SnapInfo) bool { return strings.HasPrefix(s.Name, syncPointPrefix) }

// dropSnapshots removes the chosen snapshots of an image.
func dropSnapshots(image *rbd.Image, chosen func(rbd.SnapInfo) bool) error {
	snapshots, err := image.GetSnapshotNames()
	if err != nil {
		return fmt.Errorf("list the snapshots of %s: %w", image.GetName(), err)
	}
	for _, s := range snapshots {
		if chosen(s) {
			err = errors.Join(err, removeSnapshot(image, s.Name))
		}
	}
	return err
}

// stopMirroring also drops the journal, which would slow down every write.
func stopMirroring(image *rbd.Image) error {
	if err := image.MirrorDisable(false); err != nil {
		return err
	}
	if err := dropSnapshots(image, isSyncPoint); err != nil { // of an incomplete first copy
		return err
	}
	has, err := image.GetFeatures()
	if err != nil || has&rbd.FeatureJournaling == 0 {
		return err
	}
	return image.UpdateFeatures(rbd.FeatureJournaling, false)
}
