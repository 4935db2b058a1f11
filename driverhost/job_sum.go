package driverhost

import (
	"context"
	"slices"

	"github.com/cespare/xxhash/v2"
)

// sum returns the XXH64 of at most [MaxBlocks]. It is computed as near to the storage as possible, because
// passing bytes between processes costs more than reading them. Otherwise it uses the buffer, which may be nil.
func (d sizedDisk) sum(ctx context.Context, part Extent, buffer []byte) (uint64, error) {
	switch disk := d.Disk.(type) {
	case borrowedDisk:
		return disk.sumAtLender(ctx, part)
	case jobDisk:
		if driver, ok := disk.driver.(Summer); ok {
			return disk.sumAtDriver(ctx, driver, part)
		}
	}
	data := slices.Grow(buffer[:0], int(part.Length))[:part.Length]
	err := d.Read(ctx, data, part.Offset)
	return xxhash.Sum64(data), err
}

func (d borrowedDisk) sumAtLender(ctx context.Context, part Extent) (sum uint64, err error) {
	if node, req := d.lender(), (LoanRequest{part, d.loan}); node == "" {
		sum, err = d.job.host.SumLent(ctx, req)
	} else {
		sum, err = d.job.cfg.Lenders.Sum(ctx, node, req)
	}
	return sum, awayUnlessRefused(err)
}

func (d jobDisk) sumAtDriver(ctx context.Context, driver Summer, part Extent) (sum uint64, _ error) {
	if err := d.throttle(ctx, part.Length); err != nil {
		return 0, err
	}
	err := d.call(ctx, func(ctx context.Context, _ BlockDriver) (err error) {
		sum, err = driver.SumBlocks(ctx, d.request(part))
		return err
	})
	return sum, err
}
