package sim

import (
	"fmt"
	"time"
)

func (a *Array) violate(format string, args ...any) {
	a.violations = append(a.violations, fmt.Sprintf(format, args...))
}

// g3SingleSite checks that no call from an older epoch runs or starts once a promotion to
// a newer epoch has started. A survey waits only for the calls of its own member: the promotion
// that it repeats has fenced the others.
func (a *Array) g3SingleSite(c *call) {
	if c.kind != promoteCall {
		if to := a.promoteTo[c.in().number]; c.epoch < to {
			a.violate("G3: a %s of %s of epoch %d starts after the promotion to epoch %d", c.kind, c.host, c.epoch, to)
		}
		return
	}
	for o := range a.inFlight {
		if o.epoch < c.epoch && (!c.survey || o.host == c.host) && !a.mayOverlap(o, c) {
			a.violate("G3: %s promotes to epoch %d while a %s of %s of epoch %d is in flight", c.host, c.epoch, o.kind, o.host, o.epoch)
		}
	}
}

// g4LeasedCall checks that no call begins after the service's lease must have ended,
// judging by the messages that its node has received.
func (a *Array) g4LeasedCall(c *call) {
	if late := a.leases.overdue(c.driver.agent.node, c.host); late > 0 {
		a.violate("G4: a %s of %s of epoch %d starts %v after the end of the last lease that was granted", c.kind, c.host, c.epoch, late)
	}
}

// g4CallsEnd checks that no call runs longer than K after the end of its service's lease.
// Processes that survive a kill, and suspended machines, are exceptions.
func (a *Array) g4CallsEnd(c *call) {
	if c.driver.late.agent != nil || c.slept != c.driver.agent.slept() {
		return
	}
	late := a.leases.overdue(c.driver.agent.node, c.host) - time.Duration(float64(lease().Kill)/(1-lease().ClockError))
	if late > 0 {
		a.violate("G4: a %s of %s of epoch %d ends %v after K after the last lease that was granted", c.kind, c.host, c.epoch, late)
	}
}

// g10ToldBeforeServing checks that a driver serves the site and epoch that it was told,
// and that this site accepts writes.
func (a *Array) g10ToldBeforeServing(c *call) {
	if c.kind != volumeCall {
		return
	}
	if a.switches[c.host] != c.epoch {
		a.violate("G10: a call of %s of epoch %d, whose driver was told epoch %d", c.host, c.epoch, a.switches[c.host])
	}
	if c.group != "" {
		a.groupCalls[c.host] = c.site
		if at, ok := a.groups[c.group]; c.site != at && (ok || c.site != a.promoted) {
			a.violate("G10: a call of %s on group %s at %q, which takes writes at %q", c.host, c.group, c.site, at)
		}
		return
	}
	if a.sites[c.host] != a.promoted {
		a.violate("G10: a call of %s on %q while %q takes writes", c.host, a.sites[c.host], a.promoted)
	}
}

// g16OnePromotion checks that at most one promotion call runs at a time, over all
// attempts.
func (a *Array) g16OnePromotion(c *call) {
	for o := range a.inFlight {
		if c.kind == promoteCall && o.kind == promoteCall && !a.mayOverlap(o, c) {
			a.violate("G16: %s promotes (claim %d) while %s does (claim %d)", c.host, c.claim, o.host, o.claim)
		}
	}
}

// g16OneWorker checks that two members never do the same work at the same time. If the
// first member is lost, its calls must have ended before another member takes over.
func (a *Array) g16OneWorker(c *call) {
	for o := range a.inFlight {
		if c.work == "" || o.work != c.work || o.host == c.host || !o.active() || o.sleptPast() || o.driver.late.agent != nil || o.in() != c.in() {
			continue
		}
		a.violate("G16: a %s of %s (%s) begins while that of %s is in flight", c.kind, c.host, c.work, o.host)
	}
}
