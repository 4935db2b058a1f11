package instances

import (
	"fmt"
	"maps"
	"slices"

	"github.com/lockstep-storage/lockstep/api/instances/room"
)

// Nova's scheduler finds zones, isolated aggregates and the hosts of a project through Placement. Nova copies each
// change of an aggregate there, but only logs a failure, as when the host has not reported yet.

// syncAggregatesRemedy adds the hosts that Placement lacks. It removes none.
const syncAggregatesRemedy = "run `nova-manage placement sync_aggregates`"

// aggregateDifferences is where Placement disagrees with Nova.
type aggregateDifferences struct {
	unschedulable map[string]string // by host: why the scheduler would not find it, and the remedy
	warnings      []Note
}

// compareAggregates needs the topology, which says which aggregates are isolated after the failover.
func (p *planner) compareAggregates() aggregateDifferences {
	found := aggregateDifferences{unschedulable: map[string]string{}}
	if p.cloud == nil || p.cloud.Capacity == nil {
		return found
	}

	warn := func(code, problem string) {
		if !hasNote(found.warnings, code) {
			found.warnings = append(found.warnings, newWarning(code, problem))
		}
	}
	capacity := p.cloud.Capacity
	if capacity.MembersErr != nil {
		warn(warnAggregatesUnread, fmt.Sprintf("Placement's aggregates were not compared with Nova's (%.300v)", capacity.MembersErr))
	}

	standby := standbyAggregatesAfter(p.state, p.routes)
	for _, a := range p.cloud.Aggregates {
		members, compared := capacity.Members[a.UUID]
		if !compared {
			continue
		}

		// A host that Placement lacks in an aggregate is not found through it.
		for _, host := range a.Hosts {
			if _, hasProvider := capacity.Providers[host]; !hasProvider || members[host] {
				continue
			}
			problem := fmt.Sprintf("compute host %s is in Nova's aggregate %.64q, but not in Placement's", host, a.Name)
			warn(warnAggregateMissing, problem)
			if a.SelectsHosts() {
				found.unschedulable[host] = problem + ", so Nova's scheduler may not find it: " + syncAggregatesRemedy
			}
		}

		// A host that only Placement has in an aggregate is avoided if that aggregate is isolated.
		for _, host := range slices.Sorted(maps.Keys(members)) {
			if slices.Contains(a.Hosts, host) {
				continue
			}
			problem := fmt.Sprintf("compute host %s (provider %s) is in Placement's aggregate %s, but not in Nova's %.64q",
				host, capacity.Providers[host], a.UUID, a.Name)
			warn(warnAggregateStale, problem)
			if isolatesAfterFailover(a, standby) {
				found.unschedulable[host] = newWarning(warnAggregateStale, problem+", so Nova's scheduler avoids it").Message
			}
		}
	}
	return found
}

func isolatesAfterFailover(a room.Aggregate, standby map[string]bool) bool {
	return a.RequiresTraits() || (isManagedAggregate(a) && standby[a.Name])
}
