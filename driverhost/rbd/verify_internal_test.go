//go:build ceph

package rbd

import (
	"context"
	"math"
	"time"

	"github.com/ceph/go-ceph/rados"

	"github.com/lockstep-storage/lockstep/driverhost"
)

// ExpireBaselines releases the baselines of a pool from before a time.
func ExpireBaselines(ctx context.Context, io *rados.IOContext, before time.Time) (err error) {
	for after := ""; ; {
		if after, err = (&pool{io: io}).expireBaselines(ctx, after, before); err != nil || after == "" {
			return err
		}
	}
}

// afterWrite is the lock of a comparison's writes, which calls itself after each one.
type afterWrite func()

func (afterWrite) Lock()     {}
func (f afterWrite) Unlock() { f() }

// RepairAndThen makes a pass with repairs, and calls then after each write to the replica.
func (d *Driver) RepairAndThen(ctx context.Context, target string, v driverhost.Volume, then func()) (driverhost.VerifyResult, error) {
	return compareImage(ctx, d.activeSite(), d.sites[target], d.imageOf(v), func(c *comparison) (driverhost.VerifyResult, error) {
		writes := 0
		c.writing = afterWrite(func() {
			writes++
			if writes > 1 { // the first write only marks the object in its map
				then()
			}
		})
		return c.verify(ctx, driverhost.VerifyRequest{Token: driverhost.Token{Epoch: math.MaxInt64}, Repair: true, MaxBytes: math.MaxInt64})
	})
}
