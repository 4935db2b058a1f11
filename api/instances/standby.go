package instances

import (
	"context"
	"fmt"
	"maps"
	"slices"

	"github.com/lockstep-storage/lockstep/api/instances/room"
	"github.com/lockstep-storage/lockstep/fsm"
)

// If both sites share one availability zone, nothing tells Nova's scheduler where the volumes are active.
// Lockstep therefore makes the standby site's aggregates "isolated aggregates", which Nova uses only for
// servers that require a certain trait. Nova reads that from its database for each request, so the rule
// also covers resizes and migrations of existing servers, and needs no change to their flavors.

// StandbyTrait and StandbyTraitValue are the metadata that isolate an aggregate. A flavor or an image with the
// same property may still use the aggregate. Every compute host has this trait, so it excludes no host.
const (
	StandbyTrait      = "trait:COMPUTE_NODE"
	StandbyTraitValue = "required"
)

// This metadata of an aggregate is the operator's consent that Lockstep sets and removes [StandbyTrait].
const (
	standbyKey     = "lockstep:standby"
	standbyIsolate = "isolate"
)

// AggregateEditor is a [Compute] that can change host aggregates.
type AggregateEditor interface {
	// Aggregates is [Placer.Aggregates].
	Aggregates(ctx context.Context) ([]room.Aggregate, error)
	// SetAggregateProperty sets one key of an aggregate's metadata. An empty value removes the key.
	SetAggregateProperty(ctx context.Context, id int64, key, value string) error
}

func isManagedAggregate(a room.Aggregate) bool { return a.Metadata[standbyKey] == standbyIsolate }

// StandbyAggregates has a key for each name in the compute_hosts of a replicated cluster. The value is true
// if no such cluster is active at a site with that name.
func StandbyAggregates(state *fsm.State) map[string]bool { return standbyAggregatesAfter(state, nil) }

// standbyAggregatesAfter is [StandbyAggregates] once some clusters have failed over along their routes.
func standbyAggregatesAfter(state *fsm.State, routes map[string]*route) map[string]bool {
	// Mark the aggregates of all sites as standby, and then clear the mark for those of the active sites.
	standby := map[string]bool{}
	var active []string
	for cl := range state.Clusters() {
		// Skip a cluster without replication. It never fails over, so its site would count as active even when
		// lost.
		if len(state.Targets(cl.Name)) == 0 {
			continue
		}
		for _, id := range state.BackendIDs(cl.Name) {
			for _, name := range state.ComputeHosts(cl.Name, id) {
				standby[name] = true
			}
		}
		activeSite := cl.ActiveBackendID
		if r, ok := routes[cl.Name]; ok {
			activeSite = r.to
		}
		active = append(active, state.ComputeHosts(cl.Name, activeSite)...)
	}

	for _, name := range active {
		standby[name] = false
	}
	return standby
}

// IsolateStandbyAggregates makes Nova's aggregates agree with [StandbyAggregates]. It changes only those
// for which an operator has asked, and returns the names of the changed ones, also after an error.
func IsolateStandbyAggregates(ctx context.Context, nova AggregateEditor, state func() *fsm.State) ([]string, error) {
	aggregates, err := nova.Aggregates(ctx)
	if err != nil {
		return nil, fmt.Errorf("list aggregates: %w", err)
	}

	// Read the state last, so that a slow list cannot undo the changes for a newer failover.
	standby := StandbyAggregates(state())
	var changed []string
	for _, a := range aggregates {
		isStandby, configured := standby[a.Name]
		wanted := ""
		if isStandby {
			wanted = StandbyTraitValue
		}
		if !configured || !isManagedAggregate(a) || a.Metadata[StandbyTrait] == wanted {
			continue
		}
		if err := nova.SetAggregateProperty(ctx, a.ID, StandbyTrait, wanted); err != nil {
			return changed, fmt.Errorf("change %s of aggregate %q: %w", StandbyTrait, a.Name, err)
		}
		changed = append(changed, a.Name)
	}
	return changed, nil
}

// openActiveAggregates precedes the moves. The leader does the same by itself, but perhaps too late for them.
func (w *stepWorker) openActiveAggregates(ctx context.Context) error {
	editor, ok := w.Compute.(AggregateEditor)
	if !ok || w.cloud == nil || !slices.ContainsFunc(w.cloud.Aggregates, isManagedAggregate) {
		return nil
	}
	_, err := IsolateStandbyAggregates(ctx, editor, w.Log.Applied)
	return err
}

// withoutStandbyTrait hides the present isolation from the ledger, because a failover changes it.
// The planner uses [planner.findIsolatedHosts] instead.
func withoutStandbyTrait(aggregates []room.Aggregate) []room.Aggregate {
	aggregates = slices.Clone(aggregates)
	for i, a := range aggregates {
		if isManagedAggregate(a) {
			aggregates[i].Metadata = maps.Clone(a.Metadata)
			delete(aggregates[i].Metadata, StandbyTrait)
		}
	}
	return aggregates
}

// findIsolatedHosts returns the hosts that Nova's scheduler avoids after the failover.
func (p *planner) findIsolatedHosts() hostSet {
	isolated := hostSet{}
	if p.cloud == nil {
		return isolated
	}
	standby := standbyAggregatesAfter(p.state, p.routes)
	for _, a := range p.cloud.Aggregates {
		if isManagedAggregate(a) && standby[a.Name] {
			for _, name := range a.Hosts {
				isolated[name] = true
			}
		}
	}
	return isolated
}

// standbyWarnings warns if neither a zone nor an isolated aggregate keeps servers from the site that is left.
func (p *planner) standbyWarnings() []Note {
	r := p.routes[p.Cluster]
	targetZones := p.zonesOf(r.targetHosts)
	for _, name := range r.sourceHosts.sorted() {
		if targetZones[p.hosts.byName[name].Zone] && !p.isolatedHosts[name] {
			problem := fmt.Sprintf("Nova may put instances on compute host %s while their volumes are at %s", name, r.toName())
			return []Note{newWarning(warnStandbyOpen, problem)}
		}
	}
	return nil
}

// aggregateWarnings names mistakes in the aggregates of a cluster for which an operator has asked for isolation.
func (p *planner) aggregateWarnings() []Note {
	if p.cloud == nil {
		return nil
	}
	r := p.routes[p.Cluster]
	atTarget := p.state.ComputeHosts(p.Cluster, r.to)
	names := slices.Concat(p.state.ComputeHosts(p.Cluster, r.from), atTarget)
	own := slices.DeleteFunc(slices.Clone(p.cloud.Aggregates), func(a room.Aggregate) bool { return !slices.Contains(names, a.Name) })
	if !slices.ContainsFunc(own, isManagedAggregate) {
		return nil
	}

	warnings := p.unassignedHostWarnings(p.zonesOf(r.targetHosts))
	for _, a := range own {
		if !isManagedAggregate(a) {
			warnings = append(warnings, newWarning(warnStandbyOpen, fmt.Sprintf("aggregate %q lacks the isolation of the others", a.Name)))
		}
	}
	for _, name := range r.targetHosts.sorted() {
		isolatesHost := func(a room.Aggregate) bool {
			return isManagedAggregate(a) && slices.Contains(a.Hosts, name) && !slices.Contains(atTarget, a.Name)
		}
		if slices.ContainsFunc(own, isolatesHost) {
			problem := "compute host " + name + " is in the aggregates of both sites, so Nova never uses it"
			return append(warnings, newWarning(warnAlwaysIsolated, problem))
		}
	}
	return warnings
}

// unassignedHostWarnings warns of a host in one of the zones that belongs to no site, and so is never isolated.
func (p *planner) unassignedHostWarnings(zones map[string]bool) []Note {
	siteAggregates := StandbyAggregates(p.state)
	assigned := hostSet{}
	for _, a := range p.cloud.Aggregates {
		if _, ofSite := siteAggregates[a.Name]; ofSite {
			for _, name := range a.Hosts {
				assigned[name] = true
			}
		}
	}
	for _, name := range slices.Sorted(maps.Keys(p.hosts.byName)) {
		if host := p.hosts.byName[name]; zones[host.Zone] && !host.Disabled && !assigned[name] {
			problem := "compute host " + name + " is in neither site's aggregate, so Nova may use it at any time"
			return []Note{newWarning(warnNeverIsolated, problem)}
		}
	}
	return nil
}

func (p *planner) zonesOf(hosts hostSet) map[string]bool {
	zones := map[string]bool{}
	for name := range hosts {
		zones[p.hosts.byName[name].Zone] = true
	}
	return zones
}
