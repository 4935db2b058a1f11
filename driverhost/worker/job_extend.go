package worker

import (
	"context"

	"github.com/lockstep-storage/lockstep/driverhost"
)

// openOrExtendDisk is [job.openDisk] for data that may exceed the volume's size by an encryption header. If
// the header does not fit, it extends the volume by 1 GiB, which is the smallest step.
func (j *job) openOrExtendDisk(ctx context.Context, minSize int64) (sizedDisk, error) {
	volume, _ := j.env.state.Applied().Volume(j.op.VolumeID)
	extendedGiB := volume.Size + 1
	exceedsByHeader := volume.Size<<30 < minSize && minSize <= extendedGiB<<30
	if !exceedsByHeader {
		return j.openDisk(ctx, minSize)
	}

	// Some drivers add the header to the size themselves. But a disk with the whole extra GiB may come from
	// an interrupted attempt, whose extension must still be recorded.
	disk, err := j.openDisk(ctx, 0)
	if err != nil {
		return sizedDisk{}, err
	}
	if minSize <= disk.size && disk.size < extendedGiB<<30 {
		return disk, nil
	}

	// Extend the volume while it is closed, and record the new size before reopening it.
	j.closeDisk(ctx)
	err = j.changeVolume(ctx, func(ctx context.Context, req driverhost.VolumeRequest) (driverhost.VolumeUpdate, error) {
		return j.driver.ExtendVolume(ctx, driverhost.ExtendVolumeRequest{Token: req.Token, Volume: req.Volume, NewSizeGiB: extendedGiB})
	})
	if err != nil {
		return sizedDisk{}, err
	}
	next := j.progress
	next.Grown = extendedGiB
	next.Opened = false
	if err := j.commitProgress(ctx, next); err != nil {
		return sizedDisk{}, err
	}
	return j.openDisk(ctx, minSize)
}
