package sim

import (
	"context"
	"fmt"
	"strings"

	"github.com/lockstep-storage/lockstep/driverhost"
	"github.com/lockstep-storage/lockstep/driverhost/worker"
	"github.com/lockstep-storage/lockstep/fsm"
)

// misplacement is a mistake in the configuration of a member.
type misplacement int

// The misplacements. The zero value is a member without a mistake.
const (
	wellPlaced    misplacement = iota
	moved                      // its backend is configured for another cluster
	outside                    // its backend is configured for no cluster
	foreign                    // its sites are other storage
	foreignTarget              // one of its targets is other storage
	swapped                    // its sites have each other's names
	othersStorage              // its sites belong to another cluster, if there is one
	misplacements
)

// String returns the name of a misplacement for the coverage report.
func (p misplacement) String() string {
	names := [...]string{"none", "moved to another cluster", "moved out of its cluster", "foreign storage", "foreign target", "swapped sites", "storage of another cluster"}
	return names[p]
}

// Misplace gives a member a wrong configuration from its next start on. The member must
// not work with it.
func (c *Cluster) Misplace(m *Member, as misplacement) {
	c.mu.Lock()
	defer c.mu.Unlock()
	m.place = as
}

// misplace changes the service of a misplaced member, so that forbidden actions are
// detected.
func (c *Cluster) misplace(m *Member, svc worker.Service) worker.Service {
	c.mu.Lock()
	as := m.place
	c.mu.Unlock()
	if as == wellPlaced {
		return svc
	}
	a := c.Arrays[svc.Cluster]
	told := func(what string) {
		a.mu.Lock()
		defer a.mu.Unlock()
		a.violate("misplaced: %s, %s, %s", svc.Host, as, what)
	}
	svc.Lease = unleased{svc.Lease, told}
	svc.Open = func(context.Context, driverhost.OpenRequest) (driverhost.Process, error) {
		told("opens a driver")
		return nil, errRefused
	}
	switch as {
	case moved:
		svc.Cluster = "elsewhere@" + strings.SplitN(svc.Host, "@", 2)[1]
	case outside:
		svc.Cluster = ""
	case foreign, foreignTarget, swapped, othersStorage, wellPlaced, misplacements:
		svc.Sites = c.misplacedSites(m, a, as)
	}
	return svc
}

// misplacedSites returns a reader for the wrong sites. It also reports tokens that would
// put the cluster ahead of its log if they were believed.
func (c *Cluster) misplacedSites(m *Member, a *Array, as misplacement) driverhost.SiteReader {
	return func(ctx context.Context) ([]driverhost.SiteReport, error) {
		all, err := a.Sites(ctx)
		for i := range all {
			switch {
			case as == swapped:
				all[i].Identity = a.name + " " + sites()[(i+1)%len(all)]
			case as == othersStorage && len(c.opts.Clusters) > 1:
				all[i].Identity = c.another(a.name) + " " + all[i].BackendID
			case as != foreignTarget || i > 0:
				all[i].Identity = "elsewhere " + m.ID + " " + all[i].BackendID
			default:
				continue
			}
			all[i].Token = driverhost.Token{Epoch: 99, Claim: foreignClaim}
		}
		return all, err
	}
}

// another returns a cluster other than the given one.
func (c *Cluster) another(cluster string) string {
	if c.opts.Clusters[0] == cluster {
		return c.opts.Clusters[1]
	}
	return c.opts.Clusters[0]
}

// unleased is the lease of a service that must never request one.
type unleased struct {
	worker.Lease
	told func(what string)
}

// Run implements [worker.Lease].
func (l unleased) Run(ctx context.Context) {
	if ctx.Err() == nil { // a member that is stopping sends no request
		l.told("asks for a lease")
	}
	<-ctx.Done()
}

// foreignClaims checks that a member with foreign storage claims no failover.
func (o *oracle) foreignClaims(s *step) {
	claim, ok := s.cmd.(fsm.Claim)
	if !ok || s.refused != nil {
		return
	}
	if why := s.before.Foreign(claim.Host); why != nil {
		o.violate("misplaced: entry %d is a claim of a member on other storage: %s", s.index, why)
	}
}

// staysInItsCluster checks that no entry moves a service to another cluster.
func (o *oracle) staysInItsCluster(s *step) {
	if _, ok := s.cmd.(fsm.RegisterService); !ok {
		return
	}
	for svc := range s.after.Services() {
		if old, ok := s.before.Service(svc.Host); ok && old.Cluster != svc.Cluster {
			o.violate("misplaced: entry %d moves %s from %q to %q", s.index, svc.Host, old.Cluster, svc.Cluster)
		}
		if _, known := o.arrays[svc.Cluster]; !known {
			o.violate("misplaced: entry %d registers %s in %q", s.index, svc.Host, svc.Cluster)
		}
	}
}

// misplacedIsShown checks that a misplaced member with contact to the others reports why
// it does not work.
func (c *Cluster) misplacedIsShown() {
	if !c.majorityInTouch() {
		return
	}
	for _, m := range c.members() {
		c.mu.Lock()
		as := m.place
		c.mu.Unlock()
		if since, in := c.inTouch(m.ID); as == wellPlaced || !in || c.now()-since < reportTime {
			continue
		}
		for _, name := range c.opts.Clusters {
			if !c.oracle.showsError(m.HostIn(name)) {
				c.tb.Errorf("misplaced: %s has %s, and after %v its service in %s shows no error", m.ID, as, reportTime, name)
			}
		}
	}
}

// showsError reports whether the committed state has an error for a service, or does not
// have the service at all.
func (o *oracle) showsError(host string) bool {
	o.mu.Lock()
	defer o.mu.Unlock()
	svc, ok := o.state.Service(host)
	return !ok || svc.Error != ""
}

// settled reports whether the committed state has the cluster and the storage of a member.
func (o *oracle) settled(m *Member) bool {
	o.mu.Lock()
	defer o.mu.Unlock()
	for name := range o.arrays {
		if svc, ok := o.state.Service(m.HostIn(name)); !ok || svc.Cluster != name || len(svc.Sites) != len(sites()) {
			return false
		}
	}
	return true
}

// mayOpen returns an error if the host's driver cannot open.
func (a *Array) mayOpen(host string) error {
	a.mu.Lock()
	defer a.mu.Unlock()
	if !a.unopened[host] {
		return nil
	}
	a.stats.Add("driver: not opened", 1)
	return fmt.Errorf("the array does not answer (%w)", driverhost.ErrNothingLeft)
}

// Unopen ends the drivers of a member, and keeps it from opening new ones until Reopen.
func (c *Cluster) Unopen(m *Member) {
	for _, name := range c.opts.Clusters {
		c.Arrays[name].unopen(m.HostIn(name))
	}
	for _, d := range c.drivers(m) {
		d.kill()
	}
}

// Reopen ends an Unopen.
func (c *Cluster) Reopen(m *Member) {
	for _, name := range c.opts.Clusters {
		a := c.Arrays[name]
		a.mu.Lock()
		delete(a.unopened, m.HostIn(name))
		a.mu.Unlock()
	}
}

func (a *Array) unopen(host string) {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.unopened[host] = true
}
