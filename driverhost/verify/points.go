package verify

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/google/uuid"

	"github.com/lockstep-storage/lockstep/driverhost"
)

const (
	inPoint    = "written before the recovery point"
	afterPoint = "changed after the recovery point"
)

// pointChecks are the checks of recovery points at the active site.
func (r *run) pointChecks() []check {
	return []check{
		{"a volume of a recovery point has its data, and outlives it", r.onPoint((*point).copies)},
		{"volumes return to a recovery point, twice, and later writes are kept", r.onPoint((*point).returns)},
		{"an inspection finds the one volume that was written after its recovery point", r.onPoint((*point).findsOneWrite)},
		{"pruning removes kept writes only when they are discarded", r.onPoint((*point).prunes)},
		{"a drill makes a copy of a recovery point", r.needs(r.driver.Capabilities().Drill, "drill", r.onPoint((*point).drills))},
	}
}

// pointFailoverChecks are those that need a failover.
func (r *run) pointFailoverChecks() []check {
	can := r.driver.Capabilities()
	return []check{{
		"a forced failover returns to a recovery point, which survives the resync",
		r.targeted(can.Points && can.Failover && can.ActiveActive, "points, failover and active_active", r.failsOverToPoint),
	}}
}

// point is a usable recovery point of two volumes, which were overwritten after it.
type point struct {
	r      *run
	keeper driverhost.PointKeeper
	req    driverhost.PointRequest
}

// onPoint returns a check that gets a point of two volumes of its own.
func (r *run) onPoint(use func(*point, context.Context) error) func(context.Context) error {
	return r.targeted(r.driver.Capabilities().Points, "points", func(ctx context.Context) error {
		return r.scratch(ctx, func(first *driverhost.Volume) error {
			return r.scratch(ctx, func(second *driverhost.Volume) error {
				if err := errors.Join(r.createScratch(ctx, first), r.createScratch(ctx, second)); err != nil {
					return err
				}
				p, err := r.takePoint(ctx, *first, *second)
				if err != nil {
					return err
				}
				return use(p, ctx)
			})
		})
	})
}

func (r *run) takePoint(ctx context.Context, volumes ...driverhost.Volume) (*point, error) {
	keeper, ok := r.driver.(driverhost.PointKeeper)
	if !ok {
		return nil, errors.ErrUnsupported
	}
	if stats, err := r.driver.Stats(ctx); err == nil && stats.NoPoints != "" {
		return nil, skip("%s", stats.NoPoints)
	}
	p := &point{r: r, keeper: keeper}
	p.req = driverhost.PointRequest{Volumes: slices.Clone(volumes), KeepAs: driverhost.KeptPrefix + uuid.NewString()}
	p.moveTo(r.token, r.active, r.other())
	if err := p.write(ctx, inPoint); err != nil {
		return nil, err
	}

	if err := p.take(ctx); err != nil {
		return nil, err
	}
	return p, p.write(ctx, afterPoint)
}

// take takes a new point of the volumes, and waits until it is usable.
func (p *point) take(ctx context.Context) error {
	// Like an agent, the kit gives each attempt another ID.
	var failed error
	err := within(ctx, replicaTimeout, func() error {
		p.req.ID = uuid.NewString()
		err := p.keeper.TakePoint(ctx, p.req)
		if _, again := driverhost.RetryDelay(err); again {
			return err
		}
		failed = err
		return nil
	})
	if err := errors.Join(err, failed); err != nil {
		return err
	}
	return p.awaitUsable(ctx)
}

// moveTo makes the next calls use a site.
func (p *point) moveTo(token driverhost.Token, site, target string) {
	p.req.Token = token
	p.req.Site = site
	p.req.Target = target
	for i := range p.req.Volumes {
		p.req.Volumes[i].Site = site
	}
}

func (p *point) write(ctx context.Context, text string) error {
	for i := range p.req.Volumes {
		if err := p.r.writes(ctx, &p.req.Volumes[i], text); err != nil {
			return err
		}
	}
	return nil
}

func (p *point) holds(ctx context.Context, text string) error {
	for i := range p.req.Volumes {
		if err := p.r.holds(ctx, &p.req.Volumes[i], text); err != nil {
			return err
		}
	}
	return nil
}

func (p *point) awaitUsable(ctx context.Context) error {
	var found driverhost.PointCheck
	err := within(ctx, replicaTimeout, func() (err error) {
		found, err = p.keeper.CheckPoint(ctx, p.req)
		if err == nil && found == (driverhost.PointCheck{}) {
			return fmt.Errorf("the point does not become usable at site %q", p.req.Target)
		}
		return err
	})
	if err == nil && found.Problem != "" {
		return fmt.Errorf("a sound point has a problem: %s", found.Problem)
	}
	return err
}

// inspect returns an error unless each volume relates to a point as a rule wants.
func (p *point) inspect(ctx context.Context, id, want string, holds func(driverhost.PointVolume) bool) error {
	req := p.req
	req.ID = id
	found, err := p.keeper.InspectPoint(ctx, req)
	if err != nil {
		return err
	}
	if len(found) != len(req.Volumes) || slices.ContainsFunc(found, func(v driverhost.PointVolume) bool { return !holds(v) }) {
		return fmt.Errorf("each of %d volumes %s, but the inspection says %+v", len(req.Volumes), want, found)
	}
	return nil
}

func hasChanged(v driverhost.PointVolume) bool { return v.Changed && !v.Missing }

// prune repeats the call until a point is gone, because a driver may leave one for later.
func (p *point) prune(ctx context.Context, gone string, discard ...string) error {
	req := driverhost.PruneRequest{Token: p.req.Token, Site: p.req.Site}
	for _, v := range append(slices.Clone(p.req.Volumes), p.r.newVolume(1)) { // the last one does not exist
		req.Volumes = append(req.Volumes, driverhost.PrunedVolume{Volume: v, Discard: discard})
	}
	return within(ctx, replicaTimeout, func() error {
		if err := p.keeper.PrunePoints(ctx, req); err != nil {
			return err
		}
		return p.inspect(ctx, gone, "must have lost a pruned point", func(v driverhost.PointVolume) bool { return v.Missing })
	})
}

// withCopy makes a larger volume of the first volume's data in a point, and deletes it afterwards.
func (p *point) withCopy(ctx context.Context, id string, use func(*driverhost.Volume) error) error {
	return p.r.scratch(ctx, func(v *driverhost.Volume) error {
		v.SizeGiB++
		err := twice(func() error {
			update, err := p.keeper.CopyPoint(ctx, driverhost.CopyPointRequest{Token: p.req.Token, Volume: *v, Source: p.req.Volumes[0], Point: id})
			note(v, update)
			return err
		})
		if err != nil {
			return err
		}
		v.Status = "available"
		return use(v)
	})
}

func (p *point) copies(ctx context.Context) error {
	return p.withCopy(ctx, p.req.ID, func(v *driverhost.Volume) error {
		if err := p.prune(ctx, p.req.ID); err != nil {
			return err
		}
		return errors.Join(p.r.holds(ctx, v, inPoint), p.r.measuresSize(ctx, v), p.holds(ctx, afterPoint))
	})
}

func (p *point) returns(ctx context.Context) error {
	if err := p.inspect(ctx, p.req.ID, "has changed since its point", hasChanged); err != nil {
		return err
	}
	if err := twice(func() error { return p.keeper.ReturnToPoint(ctx, p.req) }); err != nil {
		return err
	}
	if err := p.holds(ctx, inPoint); err != nil {
		return err
	}
	return p.withCopy(ctx, p.req.KeepAs, func(v *driverhost.Volume) error {
		if err := p.r.holds(ctx, v, afterPoint); err != nil {
			return fmt.Errorf("the kept writes: %w", err)
		}
		return nil
	})
}

// findsOneWrite makes the calls with which an agent renews a point. A missed write would be lost in a failover.
func (p *point) findsOneWrite(ctx context.Context) error {
	if err := p.take(ctx); err != nil {
		return err
	}
	exists := func(v driverhost.PointVolume) bool { return !v.Missing }
	if err := p.inspect(ctx, p.req.ID, "has just got its point", exists); err != nil {
		return err
	}

	last := len(p.req.Volumes) - 1
	if err := p.r.writes(ctx, &p.req.Volumes[last], inPoint); err != nil {
		return err
	}
	found, err := p.keeper.InspectPoint(ctx, p.req)
	if err != nil {
		return err
	}
	if len(found) <= last || found[last] != (driverhost.PointVolume{Changed: true}) {
		return fmt.Errorf("the last volume was written and closed after its point, but the inspection says %+v", found)
	}
	return nil
}

func (p *point) prunes(ctx context.Context) error {
	if err := p.keeper.ReturnToPoint(ctx, p.req); err != nil {
		return err
	}
	if err := p.prune(ctx, p.req.ID); err != nil {
		return err
	}
	if err := p.inspect(ctx, p.req.KeepAs, "must still have its kept writes", func(v driverhost.PointVolume) bool { return !v.Missing }); err != nil {
		return err
	}
	return p.prune(ctx, p.req.KeepAs, p.req.KeepAs)
}

func (p *point) drills(ctx context.Context) error {
	driller, ok := p.r.driver.(driverhost.Driller)
	if !ok {
		return errors.ErrUnsupported
	}
	if err := p.r.awaitSync(ctx, p.req.Target); err != nil {
		return err
	}
	end := driverhost.DrillRequest{Token: p.req.Token, ID: uuid.NewString(), Target: p.req.Target, Within: replicaTimeout}
	req := end
	req.Volumes = p.req.Volumes[:1]
	req.Points = map[string]string{req.Volumes[0].ID: p.req.ID}
	return joinCleanup(p.drillHasPoint(ctx, driller, req), driller.EndDrill(ctx, end))
}

func (p *point) drillHasPoint(ctx context.Context, driller driverhost.Driller, req driverhost.DrillRequest) error {
	if err := passes(ctx, driller, req); err != nil {
		return err
	}
	connections, err := driller.ConnectDrill(ctx, req)
	if err != nil {
		return err
	}
	if len(connections) != 1 {
		return fmt.Errorf("got %d connections for 1 volume", len(connections))
	}
	return p.r.compare(ctx, connections[0], inPoint)
}

// failsOverToPoint makes the calls of an executor, which returns to the point before the driver is told
// the new site. Its volumes are deleted with all others.
func (r *run) failsOverToPoint(ctx context.Context) error {
	volumes := []driverhost.Volume{r.newVolume(1), r.newVolume(1)}
	if err := errors.Join(r.ensureReplication(ctx), r.create(ctx, &volumes[0]), r.create(ctx, &volumes[1])); err != nil {
		return err
	}
	p, err := r.takePoint(ctx, volumes...)
	if err != nil {
		return err
	}
	req, err := r.request(ctx)
	if err := errors.Join(err, r.awaitSync(ctx, req.Target)); err != nil {
		return err
	}
	if err := r.promote(ctx, req); err != nil {
		return err
	}

	p.req.Volumes = slices.Clone(r.volumes[len(r.volumes)-len(volumes):])
	p.moveTo(req.Token, req.Target, req.From)
	returned := p.inspect(ctx, p.req.ID, "has changed since its point", hasChanged)
	if returned == nil {
		returned = p.keeper.ReturnToPoint(ctx, p.req)
	}

	// The later checks need the switch, whatever has failed.
	r.active = req.Target
	r.token = req.Token
	if err := errors.Join(returned, r.switched(ctx)); err != nil {
		return err
	}
	p.keeper, _ = r.driver.(driverhost.PointKeeper) // the switch may have replaced the process
	if err := errors.Join(p.holds(ctx, inPoint), r.ensureReplication(ctx)); err != nil {
		return err
	}
	return p.awaitUsable(ctx)
}
