package assess

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/lockstep-storage/lockstep/api/client"
	"github.com/lockstep-storage/lockstep/api/instances"
	"github.com/lockstep-storage/lockstep/fsm"
)

// Nova is the compute service with its Placement. An assessment only reads from it.
type Nova interface {
	instances.Compute
	instances.Placer
}

// listHostGroups returns the hosts of each zone and aggregate. It returns nil if Nova does not answer, which the
// dry run then reports.
func listHostGroups(ctx context.Context, nova Nova) map[string][]string {
	if nova == nil {
		return nil
	}

	hosts, err := nova.Hosts(ctx)
	if err != nil {
		return nil
	}
	aggregates, err := nova.Aggregates(ctx)
	if err != nil {
		return nil
	}

	groups := map[string][]string{}
	for _, host := range hosts {
		groups[host.Zone] = append(groups[host.Zone], host.Name)
	}
	for _, aggregate := range aggregates {
		if len(aggregate.Hosts) > 0 {
			groups[aggregate.Name] = append(groups[aggregate.Name], aggregate.Hosts...)
		}
	}
	return groups
}

func listServers(ctx context.Context, nova Nova) ([]instances.Server, error) {
	ctx, cancel := context.WithTimeout(ctx, client.ServerListTime)
	defer cancel()
	all, _, err := nova.Servers(ctx, time.Time{})
	return all, err
}

func (a *assessment) hostGroupNames() []string {
	return slices.Collect(maps.Keys(a.hostGroups))
}

// findActiveInstances marks the backends that have an instance at their active site. Without one, the dry run
// evacuates nothing and checks no capacity, so swapped sites would be reported as protected.
func (a *assessment) findActiveInstances() {
	if a.hostGroups == nil || len(a.ComputeHosts) == 0 {
		return
	}
	all, err := a.listServers()
	if err != nil {
		a.Warn(fmt.Sprintf("the instances will be unknown, because Nova did not list them: %v", err))
		return
	}
	for _, s := range all {
		hasServer := func(group string) bool { return slices.Contains(a.hostGroups[group], s.Host) }
		for _, id := range s.Volumes {
			v, _ := a.state.Volume(id)
			b := a.backends[v.Cluster]
			if b != nil && slices.ContainsFunc(a.ComputeHosts[b.Site], hasServer) {
				b.hasActiveInstance = true
			}
		}
	}
}

// warnAboutInstances lets the user add a missing option before the slow measurements.
func (a *assessment) warnAboutInstances() {
	if a.Nova == nil {
		a.Warn("the instances will be unknown without a login: " + wordings[client.CauseNoNova].remedy)
	}
	var missing []string
	for _, b := range a.backends {
		for _, site := range b.sites {
			if b.configured && len(b.sites) > 1 && len(a.ComputeHosts[site]) == 0 {
				missing = append(missing, site)
			}
		}
	}
	if len(missing) > 0 {
		a.Warn("the instances will be unknown without --compute-hosts SITE=NAME for: " + listNames(missing))
	}
}

// siteDoubt returns the code of the cause that makes the dry run for a backend unreliable, if any.
func (a *assessment) siteDoubt(b *backend) string {
	switch {
	case a.computeHostsOf(b) == nil:
		return causeNoSites
	case !b.hasActiveInstance:
		return causeActiveSiteEmpty
	}
	return ""
}

// computeHostsOf returns the compute hosts of a backend's sites, or nil unless each site has some.
func (a *assessment) computeHostsOf(b *backend) []fsm.KeyValue {
	var all []fsm.KeyValue
	for _, site := range b.sites {
		if len(a.ComputeHosts[site]) == 0 {
			return nil
		}
		for _, name := range a.ComputeHosts[site] {
			all = append(all, fsm.KeyValue{Key: site, Value: name})
		}
	}
	return all
}

// serverDoubts returns what a deployment would know about a server, and an assessment does not.
func (a *assessment) serverDoubts(s *instances.Server) []client.Cause {
	var doubts []client.Cause
	add := func(doubt client.Cause) {
		doubt.Verdict = client.ProtectionUnknown
		if !slices.Contains(doubts, doubt) {
			doubts = append(doubts, doubt)
		}
	}

	isOwn := func(at fsm.Attachment) bool { return strings.EqualFold(at.Instance, s.ID) }
	for _, id := range s.Volumes {
		v, _ := a.state.Volume(id)
		b := a.backends[v.Cluster]
		if b == nil || !slices.ContainsFunc(a.state.Attachments(id), isOwn) {
			add(client.Cause{Code: causeUnknownVolume})
			continue
		}

		if v.KeyID != "" {
			add(client.Cause{Code: causeKeyUnchecked})
		}
		code := a.siteDoubt(b)
		if v.Replicated && code != "" {
			for _, target := range b.targets() {
				add(client.Cause{Code: code, Cluster: b.Cluster, Site: target})
			}
		}
	}
	return doubts
}
