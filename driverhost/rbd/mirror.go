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

// applyMirroring enables or disables the mirroring of a volume's image, as its type asks, and updates the
// roster. It fails if the image is a replica that no failover has promoted.
func (d *Driver) applyMirroring(ctx context.Context, p *pool, image *rbd.Image, v driverhost.Volume) error {
	info, err := image.GetMirrorImageInfo()
	if err != nil {
		return fmt.Errorf("read the mirroring of %s: %w", image.GetName(), err)
	}
	if info.State == rbd.MirrorImageEnabled && !info.Primary {
		return fmt.Errorf("image %s is a copy from the other site, and no failover has promoted it", image.GetName())
	}
	if err := d.changeMirroring(ctx, p, image, v); err != nil {
		return fmt.Errorf("change the mirroring of %s: %w", image.GetName(), err)
	}
	return p.updateRoster(v)
}

func (d *Driver) changeMirroring(ctx context.Context, p *pool, image *rbd.Image, v driverhost.Volume) error {
	current, err := modeOf(image)
	if err != nil {
		return err
	}
	if err := driverhost.Allowed(ctx); err != nil {
		return err
	}
	isMirrored := current != ""

	if !v.Replicated {
		if isMirrored {
			return stopMirroring(image)
		}
		return nil
	}
	if !isMirrored {
		if err := p.requireImageMode(); err != nil {
			return err
		}
	}
	return d.ensureMirrored(ctx, p, image, current, Mirroring(v.Type.ExtraSpecs[modeSpec]))
}

// ensureMirrored sets [completeKey], and enables the mirroring of an image unless it has a current mode.
// requested is the mode that the volume's type names, if any. A mirrored image keeps its mode, because a
// change would drop its replica.
func (d *Driver) ensureMirrored(ctx context.Context, p *pool, image *rbd.Image, current, requested Mirroring) error {
	wanted := cmp.Or(requested, current, d.cfg.Mirroring)
	switch {
	case wanted != Journal && wanted != Snapshot:
		return fmt.Errorf("extra spec %s: %q is neither %q nor %q: %w", modeSpec, wanted, Journal, Snapshot, fs.ErrInvalid)
	case current != "" && current != wanted:
		return fmt.Errorf("its mode is %s, and its type asks for %s: change to an unreplicated type first: %w", current, wanted, errors.ErrUnsupported)
	}

	if current != "" {
		if err := p.refreshInheritedClients(image); err != nil {
			return err
		}
	}
	if err := image.SetMetadata(completeKey, "true"); err != nil {
		return err
	}
	if current == "" {
		return p.startMirroring(ctx, image, wanted)
	}
	if current == Snapshot {
		return p.createMirrorSnapshot(ctx, image) // or the key waits for the next one on the schedule
	}
	return nil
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
	if err != nil {
		return "", err
	}
	return modeWith(image, info)
}

// modeWith is [modeOf] for a caller that has read the image's mirroring.
func modeWith(image *rbd.Image, info *rbd.MirrorImageInfo) (Mirroring, error) {
	if info.State != rbd.MirrorImageEnabled {
		return "", nil
	}
	mode, err := image.GetImageMirrorMode()
	if mode == rbd.ImageMirrorModeSnapshot {
		return Snapshot, err
	}
	return Journal, err
}

// startMirroring enables the mirroring of an image, after it has added what one of Cinder's may lack.
func (p *pool) startMirroring(ctx context.Context, image *rbd.Image, mode Mirroring) error {
	// Ceph mirrors no clone of an unmirrored parent, such as a Glance image.
	if err := flatten(ctx, image); err != nil {
		return err
	}

	// Both modes get the exclusive lock, by which a failover verifies that an image accepts writes.
	features, err := image.GetFeatures()
	if err != nil {
		return err
	}
	if err := p.enforceExclusiveLock(ctx, image, features); err != nil {
		return err
	}

	if mode == Snapshot {
		return image.MirrorEnable(rbd.ImageMirrorModeSnapshot)
	}
	if features&rbd.FeatureJournaling == 0 {
		if err := image.UpdateFeatures(rbd.FeatureJournaling, true); err != nil {
			return err
		}
	}
	return image.MirrorEnable(rbd.ImageMirrorModeJournal)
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

// stopMirroring ends the replication of an image. Its recovery points go first, because a repeated call
// skips an image that is not mirrored.
func stopMirroring(image *rbd.Image) error {
	if err := dropSnapshots(image, isPoint); err != nil {
		return err
	}
	return disableMirroring(image)
}

// disableMirroring also drops the journal, which would slow down every write.
func disableMirroring(image *rbd.Image) error {
	if err := image.MirrorDisable(false); err != nil {
		return err
	}
	if err := dropSnapshots(image, isSyncPoint); err != nil { // of an incomplete first copy
		return err
	}
	if err := dropSnapshots(image, isDeferred); err != nil {
		return err
	}
	has, err := image.GetFeatures()
	if err != nil || has&rbd.FeatureJournaling == 0 {
		return err
	}
	return image.UpdateFeatures(rbd.FeatureJournaling, false)
}
