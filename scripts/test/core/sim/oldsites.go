package sim

import (
	"context"
	"fmt"
	"time"

	"github.com/lockstep-storage/lockstep/driverhost"
	"github.com/lockstep-storage/lockstep/fsm"
)

// oldSites are the sites of an array that failovers have left. Array.mu guards them.
type oldSites struct {
	away  bool            // no member reaches an old site
	open  map[string]bool // sites that accept writes beside the active one
	stale map[string]bool // sites that do not follow the active one
	asked map[string]bool // sites that an operator has asked to resynchronise
	left  map[string]int  // by site: volumes left in its resync
}

func newOldSites() oldSites {
	return oldSites{open: map[string]bool{}, stale: map[string]bool{}, asked: map[string]bool{}, left: map[string]int{}}
}

// forget makes every site follow the active one.
func (o *oldSites) forget() {
	clear(o.open)
	clear(o.stale)
	clear(o.left)
}

// leave records which sites follow the target of a promotion. A demoted site does. Any other
// site that took writes keeps taking them. The caller holds a.mu.
func (a *Array) leaveFor(req driverhost.FailoverRequest) {
	if a.promoted != req.Target {
		a.old.open[a.promoted], a.old.stale[a.promoted] = true, true
		delete(a.old.left, a.promoted)
	}
	if req.Planned {
		delete(a.old.open, req.From)
		delete(a.old.stale, req.From)
	}
	delete(a.old.open, req.Target)
	delete(a.old.stale, req.Target)
}

// oldSite returns what the driver says about the site that a promotion has left. Every
// second driver closes the site if it can.
func (a *Array) oldSite(req driverhost.FailoverRequest) driverhost.OldSite {
	a.mu.Lock()
	defer a.mu.Unlock()
	switch {
	case req.Planned:
		return ""
	case a.old.away:
		return driverhost.OldSiteUnreachable
	case req.Token.Claim%2 == 0:
		delete(a.old.open, req.From)
	}
	if a.old.open[req.From] {
		return driverhost.OldSiteOpen
	}
	return driverhost.OldSiteFenced
}

// follows reports whether a site has all data of the active one. The caller holds a.mu.
func (a *Array) follows(site string) bool { return site == a.promoted || !a.old.stale[site] }

// demote refuses as real storage does, which knows best whether the target follows. The log
// may not know yet what an earlier attempt has left behind.
func (a *Array) demote(req driverhost.DemoteRequest) error {
	a.mu.Lock()
	defer a.mu.Unlock()
	if req.Group == "" && !a.follows(req.Target) {
		return fmt.Errorf("%w: %q does not follow %q", driverhost.ErrNotBegun, req.Target, req.From)
	}
	return nil
}

// plannedToProtected checks that a planned failover never promotes a site that does not
// follow the active one, because it would lose data. The caller holds a.mu.
func (a *Array) plannedToProtected(req driverhost.FailoverRequest) {
	if req.Planned && req.Group == "" && !a.follows(req.Target) {
		a.violate("old sites: planned failover %s goes to %q, which does not follow %q", req.ID, req.Target, req.From)
	}
}

// CloseSite implements [driverhost.Driver].
func (d *driver) CloseSite(ctx context.Context, req driverhost.SiteRequest) error {
	return d.atOldSite(ctx, req, func(a *Array) {
		if req.BackendID == a.promoted {
			a.violate("old sites: %s closes the active site %q in epoch %d", d.host, req.BackendID, req.Token.Epoch)
		}
		delete(a.old.open, req.BackendID)
	})
}

// ResyncSite implements [driverhost.Driver]. A resync needs three calls.
func (d *driver) ResyncSite(ctx context.Context, req driverhost.SiteRequest) (is driverhost.Resync, err error) {
	err = d.atOldSite(ctx, req, func(a *Array) {
		site := req.BackendID
		if site == a.promoted || a.old.open[site] || !a.old.asked[site] {
			a.violate("old sites: %s resynchronises %q in epoch %d: active %q, open %v, asked for %v",
				d.host, site, req.Token.Epoch, a.promoted, a.old.open[site], a.old.asked[site])
		}
		if a.old.left[site]--; a.old.left[site] < 0 {
			a.old.left[site] = 2
		}
		if is.Left = uint64(a.old.left[site]); is.Left == 0 { //nolint:gosec // it is 0 to 2
			delete(a.old.left, site)
			delete(a.old.stale, site)
		}
	})
	return is, err
}

// atOldSite makes a call that has its effect at an old site, if the driver reaches it.
func (d *driver) atOldSite(ctx context.Context, req driverhost.SiteRequest, effect func(*Array)) error {
	c := &call{kind: siteCall, epoch: req.Token.Epoch, claim: req.Token.Claim}
	g, err := d.begin(ctx, c)
	if err != nil {
		return err
	}
	defer d.array.leave(c)
	if err := d.work(ctx, g, d.array.opTime); err != nil {
		return err
	}
	a := d.array
	a.mu.Lock()
	defer a.mu.Unlock()
	switch {
	case c.fenced || a.fences(c):
		return driverhost.ErrFenced
	case a.old.away:
		return errBroken
	}
	effect(a)
	return nil
}

// LoseOldSites makes the sites that failovers leave unreachable. They come back writable.
func (a *Array) LoseOldSites(away bool) {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.old.away = away
}

// Reprotect requests at m that an old site follows the active one again.
func (c *Cluster) Reprotect(m *Member, cluster, site string, within time.Duration) error {
	a := c.Arrays[cluster]
	a.mu.Lock()
	a.old.asked[site] = true
	a.mu.Unlock()
	return c.Ask(m, within, fsm.ReprotectSite{Cluster: cluster, BackendID: site})
}

// unprotected returns the sites that take writes beside the active one, and those that do
// not follow it.
func (a *Array) unprotected() (open, stale int) {
	a.mu.Lock()
	defer a.mu.Unlock()
	return len(a.old.open), len(a.old.stale)
}

// protectByHand closes and resynchronises the old sites that a recovered log does not know,
// as an operator must do with the tools of the storage. The log may also take a site for
// closed that was opened again in the time that it has lost.
func (c *Cluster) protectByHand(cluster string) {
	known, closes := map[string]bool{}, map[string]bool{}
	for old := range c.Leader().Node.Clone().OldSites(cluster) {
		known[old.BackendID] = true
		closes[old.BackendID] = old.State == fsm.OldSiteOpen || old.State == fsm.OldSiteUnreachable
	}
	a := c.Arrays[cluster]
	a.mu.Lock()
	defer a.mu.Unlock()
	for _, site := range sites() {
		if !closes[site] && a.old.open[site] || !known[site] && a.old.stale[site] {
			a.stats.Add("recovery: an old site is protected by hand", 1)
			delete(a.old.open, site)
		}
		if !known[site] {
			delete(a.old.stale, site)
		}
	}
}

// Protect waits until the cluster has closed its old sites by itself. Then it has them
// resynchronised, and waits for that.
func (c *Cluster) Protect(cluster string) {
	c.tb.Helper()
	if c.number > 0 {
		c.protectByHand(cluster)
	}
	c.Eventually("every old site is closed", func() bool {
		for old := range c.Leader().Node.Clone().OldSites(cluster) {
			if old.State == fsm.OldSiteOpen || old.State == fsm.OldSiteUnreachable {
				return false
			}
		}
		open, _ := c.Arrays[cluster].unprotected()
		return open == 0
	})
	c.Eventually("every old site follows again", func() bool {
		leader, none := c.Leader(), true
		c.acceptBlockedVolumes(leader, cluster)
		for old := range leader.Node.Clone().OldSites(cluster) {
			none = false
			if old.State == fsm.OldSiteClosed {
				_ = c.Reprotect(leader, cluster, old.BackendID, time.Second) // it is repeated until it has an effect
			}
		}
		_, stale := c.Arrays[cluster].unprotected()
		return none && stale == 0
	})
}

// acceptBlockedVolumes gives up their intact copies, which would keep an old site from being reprotected.
func (c *Cluster) acceptBlockedVolumes(m *Member, cluster string) {
	state := m.Node.Clone()
	for d := range state.BlockedVolumes(cluster) {
		v, _ := state.Volume(d.VolumeID)
		accept := fsm.AcceptVolume{ID: v.ID, Causes: d.Causes.Names(), ProjectID: d.Recipient(v.ProjectID)}
		_ = c.Ask(m, time.Second, accept) // it is repeated until it has an effect
	}
}
