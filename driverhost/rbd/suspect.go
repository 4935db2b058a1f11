//go:build ceph

package rbd

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/ceph/go-ceph/rbd"

	"github.com/lockstep-storage/lockstep/driverhost"
)

// doubtsAtOnce is how many differing blocks share one wait for the replica.
const doubtsAtOnce = 16

// compareSuspects returns an error unless the replicas that a drill has found faulty equal their
// volumes. It mends none: a resync leaves a volume without a replica for as long as a copy takes.
func (h handOver) compareSuspects(ctx context.Context) error {
	leaves := only(h.images)
	for _, v := range h.req.Volumes {
		name := h.d.imageOf(v)
		if !v.Suspect || !leaves(name) {
			continue
		}
		err := both(ctx, h.from, h.target, func(from, to *pool) error { return comparison{from, to, name}.run(ctx) })
		if errors.Is(err, errDamaged) {
			return fmt.Errorf("%w: at site %s, run rbd mirror image resync %s/%s", err, h.target.id, h.target.cfg.Pool, name)
		}
		if err != nil {
			return fmt.Errorf("compare %s with its replica: %w", name, err)
		}
	}
	return nil
}

var errDamaged = errors.New("a replica is damaged")

// comparison reads all data of an image at both sites, while servers may write.
type comparison struct {
	from, to *pool
	name     string
}

func (c comparison) run(ctx context.Context) error {
	if info, err := c.from.mirroring(c.name); err != nil || !info.Primary { // an earlier call has compared and closed it
		return err
	}
	var doubts []int64
	err := viewSnapshot(c.from.io, c.name, rbd.NoSnapshot, func(volume disk) error {
		return viewSnapshot(c.to.io, c.name, rbd.NoSnapshot, func(replica disk) error {
			if volume.size != replica.size {
				return fmt.Errorf("%w: it has %d bytes, not %d", errDamaged, replica.size, volume.size)
			}
			return differences(ctx, replica, volume, func(_ []byte, at int64) error { doubts = append(doubts, at); return nil })
		})
	})
	for some := range slices.Chunk(doubts, doubtsAtOnce) {
		if err == nil {
			err = c.confirm(ctx, some)
		}
	}
	return cmp.Or(err, driverhost.Allowed(ctx))
}

// confirm tells damaged blocks from those whose writes were on their way.
func (c comparison) confirm(ctx context.Context, blocks []int64) error {
	before, err := c.read(c.from, blocks)
	if err == nil {
		err = catchUp(ctx, c.from, c.to, c.name)
	}
	if err != nil {
		return err
	}
	replica, err := c.read(c.to, blocks)
	if err != nil || bytes.Equal(before, replica) {
		return err
	}
	if err := catchUp(ctx, c.from, c.to, c.name); err != nil { // the journal may be ahead of the volume's objects
		return err
	}
	after, err := c.read(c.from, blocks)
	if at := damageIn(before, replica, after); err == nil && at >= 0 {
		return fmt.Errorf("%w near byte %d", errDamaged, blocks[at/blockSize]+int64(at%blockSize))
	}
	return err
}

func (c comparison) read(p *pool, blocks []int64) ([]byte, error) {
	data := make([]byte, len(blocks)*blockSize)
	return data, viewSnapshot(p.io, c.name, rbd.NoSnapshot, func(d disk) error {
		for i, at := range blocks {
			if err := d.read(data[i*blockSize:][:blockSize], at); err != nil {
				return err
			}
		}
		return nil
	})
}
