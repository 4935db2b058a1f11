package driverhost

import (
	"context"

	"github.com/lockstep-storage/lockstep/fsm"
)

// openWithRoom is openBlocks for bytes that may exceed the volume's size by the header of an encryption.
// Storage grows by whole GiB, and so does the volume then.
func (j *job) openWithRoom(ctx context.Context, size int64) (sizedDisk, error) {
	v, _ := j.cfg.State.Applied().Volume(j.op.VolumeID)
	if size <= v.Size<<30 || size > (v.Size+1)<<30 {
		return j.openBlocks(ctx, size)
	}
	if disk, err := j.openBlocks(ctx, 0); err != nil || size <= disk.size && disk.size < (v.Size+1)<<30 {
		return disk, err
	}
	j.closeBlocks(ctx)
	if err := j.change(ctx, func(ctx context.Context, req VolumeRequest) (VolumeUpdate, error) {
		return j.driver.ExtendVolume(ctx, ExtendVolumeRequest{Token: req.Token, Volume: req.Volume, NewSizeGiB: v.Size + 1})
	}); err != nil {
		return sizedDisk{}, err
	}
	next := j.progress
	next.Grown, next.Opened = v.Size+1, false
	if err := j.commit(ctx, next); err != nil {
		return sizedDisk{}, err
	}
	return j.openBlocks(ctx, size)
}

// change makes an ordinary call for the job's volume, and commits what the driver reports: its next call needs that.
func (j *job) change(ctx context.Context, method func(context.Context, VolumeRequest) (VolumeUpdate, error)) error {
	s := j.describer(ctx, j.driver)
	v, _ := s.Volume(j.op.VolumeID)
	var reported VolumeUpdate
	if err := j.call(ctx, func(ctx context.Context, _ BlockDriver) (err error) {
		reported, err = method(ctx, VolumeRequest{Token: j.token, Volume: s.volume(v)})
		return err
	}); err != nil {
		return err
	}
	update, err := j.updateOf(ctx, reported)
	if err != nil {
		return err
	}
	return j.report(ctx, fsm.KeepExport{Host: j.svc.Host, Epoch: j.token.Epoch, VolumeID: v.ID, Update: update})
}
