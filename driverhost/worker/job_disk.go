package worker

import (
	"context"
	"slices"
	"time"

	"github.com/cespare/xxhash/v2"
	"golang.org/x/time/rate"

	"github.com/lockstep-storage/lockstep/driverhost"
	"github.com/lockstep-storage/lockstep/driverhost/backupstore"
	"github.com/lockstep-storage/lockstep/driverhost/internal/sleep"
)

// sizedDisk is a disk with its size in bytes.
type sizedDisk struct {
	backupstore.Disk

	size int64
}

// allocatedExtents is Extents for a range that may reach beyond the end of the disk.
func (d sizedDisk) allocatedExtents(ctx context.Context, within driverhost.Extent) ([]driverhost.Extent, error) {
	within.Length = min(within.Length, d.size-within.Offset)
	if within.Length <= 0 {
		return nil, nil
	}
	return d.Extents(ctx, within)
}

// checksum returns the XXH64 of at most [driverhost.MaxBlocks] bytes. It is computed as near to the storage as possible,
// because passing bytes between processes costs more than reading them. The buffer may be nil.
func (d sizedDisk) checksum(ctx context.Context, part driverhost.Extent, buffer []byte) (uint64, error) {
	switch disk := d.Disk.(type) {
	case sourceDisk:
		return disk.checksum(ctx, part)
	case driverDisk:
		if driver, ok := disk.job.driver.(driverhost.BlockChecksummer); ok {
			return disk.checksum(ctx, driver, part)
		}
	}
	data := slices.Grow(buffer[:0], int(part.Length))[:part.Length]
	err := d.Read(ctx, data, part.Offset)
	return xxhash.Sum64(data), err
}

// driverDisk is the [backupstore.Disk] that a job has opened. It splits each range into driver calls that are short
// enough for a failover to wait for.
type driverDisk struct {
	job     *job
	limiter *rate.Limiter // in bytes per second
}

// The shapes of the [driverhost.BlockDriver] methods that list extents, and that read or write.
type (
	extentsMethod func(driverhost.BlockDriver, context.Context, driverhost.BlocksRequest) ([]driverhost.Extent, error)
	dataMethod    func(driverhost.BlockDriver, context.Context, driverhost.BlocksRequest, []byte) error
)

func (d driverDisk) Extents(ctx context.Context, within driverhost.Extent) ([]driverhost.Extent, error) {
	return d.listExtents(ctx, within, driverhost.BlockDriver.Extents)
}

func (d driverDisk) Changed(ctx context.Context, within driverhost.Extent) ([]driverhost.Extent, error) {
	return d.listExtents(ctx, within, driverhost.BlockDriver.ChangedExtents)
}

func (d driverDisk) listExtents(ctx context.Context, within driverhost.Extent, method extentsMethod) ([]driverhost.Extent, error) {
	var extents []driverhost.Extent
	for part := range within.Split(driverhost.MaxSpan) {
		err := d.job.callDriver(ctx, func(ctx context.Context, driver driverhost.BlockDriver) error {
			found, err := method(driver, ctx, d.job.blocksRequest(part))
			extents = append(extents, found...)
			return err
		})
		if err != nil {
			return nil, err
		}
	}
	return extents, nil
}

func (d driverDisk) Read(ctx context.Context, into []byte, offset int64) error {
	return d.transferData(ctx, into, offset, driverhost.BlockDriver.ReadBlocks)
}

func (d driverDisk) Write(ctx context.Context, data []byte, offset int64) error {
	return d.transferData(ctx, data, offset, driverhost.BlockDriver.WriteBlocks)
}

func (d driverDisk) transferData(ctx context.Context, data []byte, offset int64, method dataMethod) error {
	whole := driverhost.Extent{Offset: offset, Length: int64(len(data))}
	for part := range whole.Split(driverhost.MaxBlocks) {
		if err := d.throttle(ctx, part.Length); err != nil {
			return err
		}
		err := d.job.callDriver(ctx, func(ctx context.Context, driver driverhost.BlockDriver) error {
			return method(driver, ctx, d.job.blocksRequest(part), data[part.Offset-offset:part.End()-offset])
		})
		if err != nil {
			return err
		}
	}
	return nil
}

func (d driverDisk) Zero(ctx context.Context, within driverhost.Extent) error {
	for part := range within.Split(driverhost.MaxSpan) {
		err := d.job.callDriver(ctx, func(ctx context.Context, driver driverhost.BlockDriver) error {
			return driver.ZeroBlocks(ctx, d.job.blocksRequest(part))
		})
		if err != nil {
			return err
		}
	}
	return nil
}

func (d driverDisk) checksum(ctx context.Context, driver driverhost.BlockChecksummer, part driverhost.Extent) (uint64, error) {
	if err := d.throttle(ctx, part.Length); err != nil {
		return 0, err
	}
	var sum uint64
	err := d.job.callDriver(ctx, func(ctx context.Context, _ driverhost.BlockDriver) (err error) {
		sum, err = driver.SumBlocks(ctx, d.job.blocksRequest(part))
		return err
	})
	return sum, err
}

// throttle waits until the bandwidth limit allows size more bytes. It waits outside the gate, so it delays no drain.
func (d driverDisk) throttle(ctx context.Context, size int64) error {
	// The configured default covers only backups and restores. An instance may be waiting for any other job.
	limitMiB := d.job.currentRecord().Bandwidth
	if limitMiB == 0 && d.job.op.UsesBackupStore() {
		limitMiB = d.job.env.backups.Bandwidth
	}
	if limitMiB > 0 {
		d.limiter.SetLimit(rate.Limit(limitMiB << 20))
		reservation := d.limiter.ReserveN(time.Now(), int(size))
		_ = sleep.For(ctx, reservation.Delay())
	}
	return context.Cause(ctx)
}

// nullDisk is a [backupstore.Disk] that reads as zeros and discards writes.
type nullDisk struct{}

func (nullDisk) Extents(context.Context, driverhost.Extent) ([]driverhost.Extent, error) {
	return nil, nil
}

func (nullDisk) Changed(context.Context, driverhost.Extent) ([]driverhost.Extent, error) {
	return nil, nil
}
func (nullDisk) Write(context.Context, []byte, int64) error    { return nil }
func (nullDisk) Zero(context.Context, driverhost.Extent) error { return nil }

func (nullDisk) Read(_ context.Context, into []byte, _ int64) error {
	clear(into)
	return nil
}
