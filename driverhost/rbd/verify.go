//go:build ceph

package rbd

import (
	"context"
	"fmt"
	"slices"

	"github.com/lockstep-storage/lockstep/driverhost"
	"github.com/lockstep-storage/lockstep/driverhost/internal/cephcost"
)

var _ driverhost.Verifier = (*Driver)(nil)

// VerifyReplica implements [driverhost.Verifier]. The offset of a pass is an object number.
func (d *Driver) VerifyReplica(ctx context.Context, req driverhost.VerifyRequest) (result driverhost.VerifyResult, err error) {
	home, err := d.siteOf(req.Volume)
	if err != nil {
		return result, err
	}
	target, err := d.site(req.Target)
	if err != nil {
		return result, err
	}

	name := d.imageOf(req.Volume)
	result, err = compareImage(ctx, home, target, name, func(c *comparison) (driverhost.VerifyResult, error) {
		result, err := c.verify(ctx, req)
		if err == nil && c.hasDeferred {
			// The replica is complete. After a failure, the next pass tries again.
			if err := c.source.p.removeDeferred(ctx, name); err != nil {
				d.log.Warn("deleted snapshots still use space", "image", name, "error", err)
			}
		}
		return result, err
	})
	if err != nil {
		return driverhost.VerifyResult{}, fmt.Errorf("compare %s with its replica: %w", name, err)
	}
	return result, nil
}

func (c *comparison) verify(ctx context.Context, req driverhost.VerifyRequest) (result driverhost.VerifyResult, err error) {
	if err := c.checkToken(req.Token); err != nil {
		return result, err
	}
	c.full = req.Full
	c.repair = req.Repair
	c.trustSource = req.TrustVolume
	c.maxWork = max(req.MaxBytes, 1)
	if !req.SkipBefore.IsZero() {
		c.skipBefore = req.SkipBefore.Unix()
	}

	first := uint64(max(req.Offset, 0))
	var next uint64
	if req.Quick {
		next, err = c.compareQuickly(ctx, first)
		result.Done = next == volumeDone
	} else {
		next, err = c.compareWithSnapshots(ctx, first, &result)
	}
	if err != nil {
		return result, err
	}
	for _, snapshot := range req.Snapshots {
		if result.Done && !slices.Contains(c.comparedSnapshots, c.source.p.snapshotOf(snapshot)) {
			result.UncomparedSnapshots = append(result.UncomparedSnapshots, snapshot.ID)
		}
	}

	result.Next = int64(next)
	result.Work = c.work + cephcost.Call
	result.Allocated = c.allocated
	result.Repaired = c.repaired
	result.Incomplete = c.incomplete
	result.AtRisk = c.mode == Snapshot
	if c.damage != nil {
		result.Problem = c.damage.Error()
	}
	return result, nil
}

// checkToken reads the tokens of both sites, and leaves them. Only a failover may raise the one at the target.
func (c *comparison) checkToken(token driverhost.Token) error {
	for _, p := range []*pool{c.source.p, c.replica.p} {
		site, _, err := p.readRecord()
		if err != nil {
			return err
		}
		if err := site.refuseLower(token); err != nil {
			return err
		}
	}
	return nil
}

// compareWithSnapshots asks about every object of the volume from first on, and then compares the snapshots.
func (c *comparison) compareWithSnapshots(ctx context.Context, first uint64, result *driverhost.VerifyResult) (next uint64, err error) {
	if next, err = c.compareVolume(ctx, first, allObjects); err != nil {
		return next, err
	}
	if c.damage == nil && !c.incomplete {
		if err := c.record.noteVerified(first, next); err != nil {
			return next, err
		}
	}
	if next == volumeDone {
		result.ChangedSnapshots, result.Done, err = c.compareSnapshots(ctx)
	}
	return next, err
}
