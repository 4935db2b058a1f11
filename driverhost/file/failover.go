package file

import (
	"context"
	"errors"
	"fmt"

	"github.com/lockstep-storage/lockstep/driverhost"
)

// Failover makes req.Target the active site, in three steps:
//
//  1. begin raises the token at the target. From then on, the target rejects promotions,
//     and replicas from a source, with a lower token.
//  2. copyRest copies what the target still lacks. In a planned failover, it closes the old
//     site first. If anything fails, it reopens that site and refuses the failover. In a
//     forced one, it fences the old site and tries one last copy, within
//     Config.LastSyncTimeout.
//  3. open turns replicas into volumes, under the target's lock.
//
// Step 3 is the point of no return. If a repeated call finds it begun, it completes step 3
// and copies nothing, because users may have written to the volumes. If the target equals
// the active site, step 3 reopens that site after a Demote.
//
// Replication groups have sites of their own, and go through every step together with the
// backend. Step 3 begins only after all of them have passed step 2.
func (d *Driver) Failover(ctx context.Context, req driverhost.FailoverRequest) (driverhost.FailoverResult, error) {
	var res driverhost.FailoverResult
	defer d.need(req.Target)()
	if req.Planned {
		defer d.need(sources(req.From, req.Groups)...)()
	}
	if err := d.checkTarget(req); err != nil {
		return res, fmt.Errorf("fail over to %s: %w", req.Target, err)
	}
	parts, err := d.parts(req)
	if err == nil {
		err = parts.promote(ctx, func() error { return d.pause(ctx, req.Target, req.ID) }, &res)
	}
	if err != nil {
		return driverhost.FailoverResult{}, fmt.Errorf("fail over to %s: %w", req.Target, err)
	}
	return res, nil
}

// sources returns the sites that a failover leaves.
func sources(from string, groups []driverhost.GroupMove) []string {
	ids := []string{from}
	for _, m := range groups {
		ids = append(ids, m.From)
	}
	return ids
}

// checkTarget rejects a target whose storage is not the one that the cluster is bound to.
// It accepts a target that it cannot read, because the promotion handles that.
func (d *Driver) checkTarget(req driverhost.FailoverRequest) error {
	if err := d.checkSite(req.Target); err != nil {
		return err
	}
	s := d.sites[req.Target]
	if req.Identity != "" {
		s.storage.bind(req.Identity)
	}
	if _, err := s.state(); errors.Is(err, errForeign) {
		return fmt.Errorf("%w: %w", err, driverhost.ErrInvalidReplicationTarget)
	}
	return nil
}

// promotion is the part of one Failover call for the backend, or for one group.
type promotion struct {
	d      *Driver
	req    driverhost.FailoverRequest
	group  string
	sites  map[string]*site
	target *site
	from   *site   // nil if it is the target, or not one of the sites
	read   *memory // of the planned rounds

	begun    bool             // an earlier call has passed the point of no return
	closed   bool             // this call has closed from; false if a Demote did
	followed driverhost.Token // the target's Follows before this call

	// The volumes of a forced failover's last copy, by file name:
	copied    map[string]fileState // their states before it
	allWrites map[string]bool      // those that have not been written since
}

// promotions holds all parts of one Failover call.
type promotions []*promotion

// parts splits a request into the backend and its groups. It skips a group without
// volumes that was never in use at either site.
func (d *Driver) parts(req driverhost.FailoverRequest) (promotions, error) {
	volumes, others := byGroup(req.Volumes), byGroup(req.Others)
	moves := req.Groups
	if req.Group == "" {
		moves = append([]driverhost.GroupMove{{From: req.From, Target: req.Target}}, moves...)
	}
	var all promotions
	for _, m := range moves {
		part := req
		part.From, part.Target, part.Volumes, part.Others = m.From, m.Target, volumes[m.ID], others[m.ID]
		p := &promotion{d: d, req: part, group: m.ID}
		p.read = d.recallDemotion(p)
		if err := p.resolve(); err != nil {
			return nil, err
		}
		if m.ID == "" || len(part.Volumes) > 0 || p.known() {
			all = append(all, p)
		}
	}
	return all, nil
}

func byGroup(volumes []driverhost.Volume) map[string][]driverhost.Volume {
	groups := map[string][]driverhost.Volume{}
	for _, v := range volumes {
		groups[v.Group] = append(groups[v.Group], v)
	}
	return groups
}

// known reports whether the group has a site at the old site or at the target.
func (p *promotion) known() bool {
	for _, id := range []string{p.req.From, p.req.Target} {
		if s, ok := p.sites[id]; ok {
			if _, err := s.state(); err == nil {
				return true
			}
		}
	}
	return false
}

// promote takes all parts through the three steps. It calls pause after the first.
func (all promotions) promote(ctx context.Context, pause func() error, res *driverhost.FailoverResult) error {
	// Step 1: raise the token at the target.
	for i, p := range all {
		if err := p.begin(ctx); err != nil {
			return all[:i].giveUp(ctx, p, err)
		}
	}
	if err := pause(); err != nil {
		return err
	}

	// Step 2: copy what the target lacks.
	for _, p := range all {
		if err := p.copyRest(ctx); err != nil {
			return all.giveUp(ctx, p, err)
		}
	}
	for _, p := range all {
		p.findSalvaged(ctx)
	}

	// Step 3: turn the replicas into volumes. This is the point of no return.
	for _, p := range all {
		done, err := p.open(ctx)
		if err != nil {
			return err
		}
		res.Volumes = append(res.Volumes, done.Volumes...)
	}
	return nil
}

// giveUp ends a failover after one part has refused or has not begun. That part has
// undone itself, and giveUp undoes the others. Only if that succeeds may the error
// guarantee that nothing is promoted.
func (all promotions) giveUp(ctx context.Context, refusing *promotion, err error) error {
	if !errors.Is(err, driverhost.ErrUnableToFailOver) && !errors.Is(err, driverhost.ErrNotBegun) {
		return err
	}
	for _, p := range all {
		if p == refusing || p.from == nil { // this part was at the target before
			continue
		}
		undo := errors.New("another part is already promoted")
		if !p.begun {
			undo = p.undo(ctx)
		}
		if undo != nil { // drop the error's type: it no longer guarantees that nothing is promoted
			return fmt.Errorf("outcome unknown: %s", errors.Join(err, undo).Error())
		}
	}
	return err
}

func (p *promotion) resolve() (err error) {
	if p.sites, err = p.d.sitesOf(p.group); err != nil {
		return fmt.Errorf("%w: %w", err, driverhost.ErrUnableToFailOver)
	}
	if err = p.d.checkSite(p.req.Target); err != nil {
		return err
	}
	p.target = p.sites[p.req.Target]
	if p.req.From != p.req.Target {
		p.from = p.sites[p.req.From]
		if p.from == nil && p.req.Planned {
			return fmt.Errorf("from %q is not one of the sites %q: %w", p.req.From, p.d.cfg.siteIDs(), driverhost.ErrUnableToFailOver)
		}
	}
	for _, v := range p.req.Volumes {
		if err := checkID("volume", v.StorageID()); err != nil {
			return fmt.Errorf("%w: %w", err, driverhost.ErrUnableToFailOver)
		}
	}
	return nil
}
