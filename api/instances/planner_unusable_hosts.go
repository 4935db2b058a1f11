package instances

import (
	"maps"
	"slices"

	"github.com/lockstep-storage/lockstep/fsm"
)

// Nova's scheduler accepts any host that is up and enabled. Some of those still cannot start a guest.

// isFenced reports whether the guard of a host refuses every guest with a replicated volume.
func (p *planner) isFenced(host string) bool {
	guard, _ := p.state.Guard(host)
	return guard.Mode == fsm.GuardFenced
}

// isUnusable reports whether a host is no destination for the server, although Nova would accept it.
//
// After the switch, a host without a live Neutron agent is only the last choice. Neutron calls all agents
// dead while its message bus is down, and the mover's next try may succeed. The same holds for a host with
// the wrong aggregates in Placement, which stop only some servers.
func (p *planner) isUnusable(c *candidate, host string) bool {
	beforeSwitch := p.dryRun || (!p.Forced && p.Target != "")
	return p.isFenced(host) || (beforeSwitch && p.isLastChoice(c, host)) //mutant:fenced-host-is-a-destination
}

// isLastChoice reports whether Neutron or Placement would probably refuse the server on a host.
func (p *planner) isLastChoice(c *candidate, host string) bool {
	return p.lacksNetwork(c, host) || p.differences.unschedulable[host] != ""
}

// mustAvoidHosts reports whether Nova's scheduler could choose a host that cannot start the server.
func (p *planner) mustAvoidHosts(c *candidate) bool {
	return p.ledger.AvoidsAny() || p.hosts.anySchedulable(func(h Host) bool { return p.isFenced(h.Name) || p.lacksNetwork(c, h.Name) })
}

// unusableHostBlocker returns a blocker that names an unusable host which could otherwise take the server, or nil.
func (p *planner) unusableHostBlocker(c *candidate) *Note {
	allowed := p.allowedHosts(c)
	for _, name := range slices.Sorted(maps.Keys(p.hosts.byName)) {
		host := p.hosts.byName[name]
		novaWouldAccept := allowed(name) && host.Up && !host.Disabled && p.canReceive(host, c)
		if !novaWouldAccept {
			continue
		}

		if p.isFenced(name) {
			return &Note{"host_fenced", "compute host " + name + " is fenced, and its guard would refuse the instance: " +
				"run `lockstep guard readmit " + name + "`"}
		}
		if !p.isUnusable(c, name) {
			continue
		}
		if p.lacksNetwork(c, name) {
			return p.networkBlocker(c, name)
		}
		return &Note{"placement", p.differences.unschedulable[name]}
	}
	return nil
}
