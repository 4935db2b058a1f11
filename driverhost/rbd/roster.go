//go:build ceph

package rbd

import (
	"context"
	"fmt"

	"github.com/ceph/go-ceph/rados"

	"github.com/lockstep-storage/lockstep/driverhost"
)

// rosterObject is the RADOS object whose omap is the pool's roster.
const rosterObject = "lockstep.open"

// roster lists the mirrored images that Lockstep has made primary at a site, and not demoted since. It
// maps each to its group. Ceph's own state does not tell a failover from a promotion by hand.
type roster map[string]string

// readOmap returns the omap of an object, which is empty if the object does not exist.
func (p *pool) readOmap(object string) (map[string]string, error) {
	const atOnce = 1000
	raw, err := p.io.GetAllOmapValues(object, "", "", atOnce)
	if err != nil && cephCode(err) != codeNotFound {
		return nil, fmt.Errorf("read %s: %w", object, err)
	}
	all := make(map[string]string, len(raw))
	for key, value := range raw {
		all[key] = string(value)
	}
	return all, nil
}

// omapValues returns some values of an object's map.
func (p *pool) omapValues(object string, keys []string) (map[string][]byte, error) {
	op := rados.CreateReadOp()
	defer op.Release()
	pairs := op.GetOmapValuesByKeys(keys)
	if err := op.Operate(p.io, object, rados.OperationNoFlag); err != nil {
		return nil, err
	}
	values := map[string][]byte{}
	for {
		pair, err := pairs.Next()
		if err != nil || pair == nil {
			return values, err
		}
		values[pair.Key] = pair.Value
	}
}

// readRoster omits the disks of other backends.
func (p *pool) readRoster() (roster, error) {
	listed, err := p.readOmap(rosterObject)
	if err != nil {
		return nil, err
	}
	return listed, omitForeign(p, listed)
}

func (p *pool) addToRoster(more roster) error {
	if len(more) == 0 {
		return nil
	}
	raw := make(map[string][]byte, len(more))
	for name, group := range more {
		raw[name] = []byte(group)
	}
	if err := p.writeRecord(rosterObject, func(op *rados.WriteOp) { op.SetOmap(raw) }); err != nil {
		return fmt.Errorf("add to %s: %w", rosterObject, err)
	}
	return nil
}

func (p *pool) removeFromRoster(images ...string) error {
	if len(images) == 0 {
		return nil
	}
	err := p.writeRecord(rosterObject, func(op *rados.WriteOp) { op.RmOmapKeys(images) })
	if err != nil && cephCode(err) != codeNotFound {
		return fmt.Errorf("remove from %s: %w", rosterObject, err)
	}
	return nil
}

// updateRoster makes the roster agree with a volume whose mirroring may have changed.
func (p *pool) updateRoster(v driverhost.Volume) error {
	if !v.Replicated {
		return p.removeFromRoster(p.imageOf(v))
	}
	return p.addToRoster(roster{p.imageOf(v): v.Group})
}

// addPromotedToRoster adds the volumes that have failed over to the target's roster.
func (o *poolPromotion) addPromotedToRoster(results []driverhost.VolumeResult) error {
	failed := failedVolumes(results)
	promoted := roster{}
	for _, v := range o.req.Volumes {
		if !failed[v.ID] {
			promoted[o.d.imageOf(v)] = v.Group
		}
	}
	return o.p.addToRoster(promoted)
}

// backfillRoster adds the images that Cinder or an earlier release has made primary to the rosters. It
// does that once after each FailoverCompleted, as soon as both sites answer.
func (d *Driver) backfillRoster(ctx context.Context) error {
	completed := d.lastCompleted()
	active := d.activeSite()
	other := d.otherSite(active.id)
	if d.rosterBackfilled.Load() || other == nil {
		return nil
	}

	otherView := other.viewWithTimeout(ctx, (*site).readView)
	if otherView.err != nil {
		return nil //nolint:nilerr // Sites reports a lost site
	}
	activeView := active.viewWithTimeout(ctx, (*site).readView)
	if activeView.err != nil {
		return activeView.err
	}

	missing := map[*site]roster{
		active: activeView.missingFromRoster(otherView, completed),
		other:  otherView.missingFromRoster(activeView, completed),
	}
	for s, entries := range missing {
		if err := driverhost.Allowed(ctx); err != nil {
			return err
		}
		if err := s.withPool(ctx, func(p *pool) error { return p.addToRoster(entries) }); err != nil {
			return err
		}
	}
	d.rosterBackfilled.Store(true)
	return nil
}

// missingFromRoster returns the images that are primary at a site as they should be, but are not in its roster.
func (v siteView) missingFromRoster(other siteView, completed driverhost.FailoverCompletedRequest) roster {
	groupOf := map[string]string{}
	for group, location := range newestLocations(v.groups, other.groups) {
		for _, name := range location.Images {
			groupOf[name] = group
		}
	}

	missing := roster{}
	for name := range v.images {
		group := groupOf[name]
		state := v.stateOf(name, completed)
		if !state.primary || state.listed || completed.SiteOf(group) != v.site {
			continue
		}
		// No location names the image, but the other site's roster may have it in a group that is active there.
		if group == "" && other.stateOf(name, completed).expected {
			continue
		}
		missing[name] = group
	}
	return missing
}
