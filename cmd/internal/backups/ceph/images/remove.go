//go:build ceph

package images

import (
	"cmp"
	"errors"

	"github.com/ceph/go-ceph/rbd"

	"github.com/lockstep-storage/lockstep/cmd/internal/backups/objects"
	"github.com/lockstep-storage/lockstep/cmd/internal/backups/record"
)

// shrinkStep is how much of an image is freed at once. Removing a large one would exceed the stall timeout.
const shrinkStep = 1 << 30

func (j *job) remove() error {
	j.ignoreFull()
	volume, err := j.readVolume()
	if err != nil {
		return err
	}
	if _, err := record.DecodeVolume(volume, j.Place.VolumeID); errors.Is(err, record.ErrOtherVolume) {
		return nil // the record has the id of another backup
	}

	opened, err := j.open(rbd.OpenImage)
	if errors.Is(err, objects.ErrMissing) {
		return j.removeMeta()
	} else if err != nil {
		return err
	}

	unused, err := j.leave(opened, volume)
	if err == nil && unused {
		err = j.shrink(opened)
	}
	opened.release()
	if err == nil && unused {
		err = rbd.RemoveImage(j.pool, opened.GetName())
	}
	if err != nil {
		return err
	}

	return j.removeMeta()
}

// leave removes the backup's snapshot, and reports whether the image should be removed too. An image without
// snapshots may be another backup's plain copy, or one that is still being saved.
func (j *job) leave(i image, volume []byte) (unused bool, err error) {
	own := i.GetName() == j.Place.OwnImage()
	if own { // else a repeated call could find the metadata alone, and take the image of the old layout for its own
		if err := j.removeMeta(); err != nil {
			return false, err
		}
	}
	snapshots, err := i.snapshots()
	if err != nil {
		return false, err
	}
	if name, ok := snapshots[j.Place.Owner]; ok {
		return len(snapshots) == 1, i.GetSnapshot(name).Remove()
	}
	isPlainCopy := j.Place.Image == "" && len(volume) > 0
	return len(snapshots) == 0 && (own || isPlainCopy), nil
}

func (j *job) shrink(i image) error {
	size, err := i.GetSize()
	for err == nil && size > shrinkStep {
		size -= shrinkStep
		err = cmp.Or(i.Resize(size), j.agent.Alive())
	}
	return err
}
