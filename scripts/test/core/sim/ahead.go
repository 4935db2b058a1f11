package sim

import (
	"github.com/lockstep-storage/lockstep/driverhost"
	"github.com/lockstep-storage/lockstep/fsm"
)

// foreignClaim exceeds every index of a simulated log.
const foreignClaim = 1 << 40

// Raise changes an array as another log, or a later state of its own log, would. Its sites
// have then seen an epoch that is ahead by that many, and site accepts writes. From now on
// the array fences calls with lower tokens.
func (a *Array) Raise(by uint64, site string) {
	a.mu.Lock()
	defer a.mu.Unlock()
	top := a.tokens.raised
	for _, seen := range a.tokens.seen {
		if top.Less(seen) {
			top = seen
		}
	}
	to := driverhost.Token{Epoch: max(top.Epoch, 1) + by, Claim: foreignClaim}
	for _, id := range sites() {
		a.tokens.seen[id] = to
	}
	a.tokens.raised, a.tokens.since[site] = to, to
	a.promoted = site
	clear(a.groups) // they follow
	a.old.forget()  // the other log protects the sites that it leaves
}

// fences reports whether the array rejects a call because another log or another
// incarnation has raised the tokens. The caller holds a.mu.
func (a *Array) fences(c *call) bool {
	late := a.outdated(c.in().number, c.token())
	if late {
		a.stats.Add("driver: fenced", 1)
	}
	return late
}

// aheadOf reports whether another log has raised the tokens above a committed epoch.
func (a *Array) aheadOf(epoch uint64) bool {
	a.mu.Lock()
	defer a.mu.Unlock()
	return a.tokens.raised.Epoch > epoch
}

// wasRaised reports whether another log has ever raised the tokens.
func (a *Array) wasRaised() bool { return a.aheadOf(0) }

// outdated reports whether another log, or another incarnation of this one, has used the
// storage with a greater token. The caller holds a.mu.
func (a *Array) outdated(incarnation uint64, token driverhost.Token) bool {
	late := token.Less(a.tokens.raised)
	for other, shown := range a.tokens.shown {
		late = late || other != incarnation && token.Less(shown)
	}
	return late
}

// aheadWaits checks that a cluster is ahead of the log only if another log has used its
// storage. Until the cluster is adopted, it accepts no failover, and no member claims one.
func (o *oracle) aheadWaits(s *step) {
	for name, a := range o.arrays {
		if _, ahead := s.after.Ahead(name); ahead && !a.wasRaised() && !o.left && !o.continued {
			o.violate("ahead: entry %d (%T) leaves %s ahead of the log, and no other log was at its storage", s.index, s.cmd, name)
		}
	}
	if s.refused != nil || s.repeats {
		return
	}
	switch cmd := s.cmd.(type) {
	case fsm.RequestFailover:
		_, ahead := s.before.Ahead(cmd.Cluster)
		if _, known := s.before.Failover(cmd.ID); ahead && !known {
			o.violate("ahead: entry %d takes failover %s of %s, whose storage is ahead of the log", s.index, cmd.ID, cmd.Cluster)
		}
	case fsm.Claim:
		f, _ := s.before.Failover(cmd.Failover)
		if _, ahead := s.before.Ahead(f.Cluster); ahead {
			o.violate("ahead: entry %d claims failover %s of %s, whose storage is ahead of the log", s.index, f.ID, f.Cluster)
		}
	case fsm.AdoptCluster:
		o.adopted(s, cmd)
	}
}

// adopted checks that an adopted cluster is at the active site of its storage, with an
// epoch above every token and open gates.
func (o *oracle) adopted(s *step, cmd fsm.AdoptCluster) {
	o.stats.Add("cluster: adopted", 1)
	cl, _ := s.after.Cluster(cmd.Cluster)
	a := o.arrays[cmd.Cluster]
	_, ahead := s.after.Ahead(cmd.Cluster)
	if ahead || a.aheadOf(cl.Epoch-1) || cl.Held || cl.ActiveBackendID != a.Promoted() && !o.contested {
		o.violate("ahead: entry %d adopts %s as %+v while its storage is at %+v with %q in use", s.index, cl.Name, cl, a.tokens.raised, a.Promoted())
	}
}
