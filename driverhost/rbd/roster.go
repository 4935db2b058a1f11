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

// entries returns the map of an object, which is empty if the object does not exist.
func (p *pool) entries(object string) (map[string]string, error) {
	const atOnce = 1000
	raw, err := p.io.GetAllOmapValues(object, "", "", atOnce)
	if err != nil && code(err) != codeNotFound {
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

func (p *pool) roster() (roster, error) { return p.entries(rosterObject) }

func (p *pool) enrol(more roster) error {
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

func (p *pool) withdraw(images ...string) error {
	if len(images) == 0 {
		return nil
	}
	err := p.writeRecord(rosterObject, func(op *rados.WriteOp) { op.RmOmapKeys(images) })
	if err != nil && code(err) != codeNotFound {
		return fmt.Errorf("remove from %s: %w", rosterObject, err)
	}
	return nil
}

// list makes the roster agree with a volume whose mirroring may have changed.
func (p *pool) list(v driverhost.Volume) error {
	if !v.Replicated {
		return p.withdraw(p.imageOf(v))
	}
	return p.enrol(roster{p.imageOf(v): v.Group})
}

// enrolPromoted lists the volumes of a failover at its target.
func (o *poolPromotion) enrolPromoted(results []driverhost.VolumeResult) error {
	failed, promoted := failedIn(results), roster{}
	for _, v := range o.req.Volumes {
		if !failed[v.ID] {
			promoted[o.d.imageOf(v)] = v.Group
		}
	}
	return o.p.enrol(promoted)
}

// enrolEarlier lists the images that Cinder or an earlier release has opened, once after each
// FailoverCompleted. It needs both sites.
func (d *Driver) enrolEarlier(ctx context.Context) error {
	told, active := d.lastTold(), d.current()
	other := d.otherThan(active.id)
	if d.enrolled.Load() || other == nil {
		return nil
	}
	there := other.glance(ctx, (*site).look)
	if there.err != nil {
		return nil //nolint:nilerr // Sites reports a lost site
	}
	here := active.glance(ctx, (*site).look)
	if here.err != nil {
		return here.err
	}
	for s, more := range map[*site]roster{active: here.unlisted(there, told), other: there.unlisted(here, told)} {
		if err := driverhost.Allowed(ctx); err != nil {
			return err
		}
		if err := s.use(ctx, func(p *pool) error { return p.enrol(more) }); err != nil {
			return err
		}
	}
	d.enrolled.Store(true)
	return nil
}

// unlisted returns the images that are rightly open at a site, and that its roster lacks.
func (v sight) unlisted(other sight, told driverhost.FailoverCompletedRequest) roster {
	groups, more := roster{}, roster{}
	for group, one := range newest(v.places, other.places) {
		for _, name := range one.Images {
			groups[name] = group
		}
	}
	for name := range v.images {
		group, here := groups[name], v.standing(name, told)
		if here.primary && !here.listed && told.SiteOf(group) == v.site && (group != "" || !other.standing(name, told).due) {
			more[name] = group
		}
	}
	return more
}
