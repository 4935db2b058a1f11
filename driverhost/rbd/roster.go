//go:build ceph

package rbd

import (
	"context"
	"fmt"

	"github.com/ceph/go-ceph/rados"

	"github.com/lockstep-storage/lockstep/driverhost"
)

// rosterObject is the object in a pool whose map is its roster.
const rosterObject = "lockstep.open"

// roster maps the mirrored images that Lockstep has opened at a site, and not closed since, to their
// groups. Ceph's own state is the same after a failover and after a switch by hand.
type roster map[string]string

// readOmap returns the map of an object, which is empty if the object does not exist.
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

func (p *pool) readRoster() (roster, error) { return p.readOmap(rosterObject) }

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

// addPromotedToRoster lists the volumes of a failover at its target.
func (o *poolPromotion) addPromotedToRoster(results []driverhost.VolumeResult) error {
	failed, promoted := failedVolumes(results), roster{}
	for _, v := range o.req.Volumes {
		if !failed[v.ID] {
			promoted[o.d.imageOf(v)] = v.Group
		}
	}
	return o.p.addToRoster(promoted)
}

// backfillRoster lists the images that Cinder or an earlier release has opened, once after each
// FailoverCompleted. It needs both sites.
func (d *Driver) backfillRoster(ctx context.Context) error {
	told, active := d.lastCompleted(), d.activeSite()
	other := d.otherSite(active.id)
	if d.rosterBackfilled.Load() || other == nil {
		return nil
	}
	there := other.viewWithTimeout(ctx, (*site).readView)
	if there.err != nil {
		return nil //nolint:nilerr // Sites reports a lost site
	}
	here := active.viewWithTimeout(ctx, (*site).readView)
	if here.err != nil {
		return here.err
	}
	for s, more := range map[*site]roster{active: here.missingFromRoster(there, told), other: there.missingFromRoster(here, told)} {
		if err := driverhost.Allowed(ctx); err != nil {
			return err
		}
		if err := s.withPool(ctx, func(p *pool) error { return p.addToRoster(more) }); err != nil {
			return err
		}
	}
	d.rosterBackfilled.Store(true)
	return nil
}

// missingFromRoster returns the images that are rightly open at a site, and that its roster lacks.
func (v siteView) missingFromRoster(other siteView, told driverhost.FailoverCompletedRequest) roster {
	groups, more := roster{}, roster{}
	for group, one := range newestLocations(v.groups, other.groups) {
		for _, name := range one.Images {
			groups[name] = group
		}
	}
	for name := range v.images {
		group, here := groups[name], v.stateOf(name, told)
		if here.primary && !here.listed && told.SiteOf(group) == v.site && (group != "" || !other.stateOf(name, told).expected) {
			more[name] = group
		}
	}
	return more
}
