package assess

import (
	"context"
	"slices"
	"strings"

	"github.com/lockstep-storage/lockstep/api/client"
	"github.com/lockstep-storage/lockstep/api/servers"
	"github.com/lockstep-storage/lockstep/fsm"
)

// Nova is the compute service with its Placement. An assessment only reads from it.
type Nova interface {
	servers.Compute
	servers.Placer
}

// listHostNames returns the zones and aggregates that have hosts. It returns nil if Nova does not
// answer, which the forecast then reports.
func listHostNames(ctx context.Context, nova Nova) []string {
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
	var names []string
	for _, host := range hosts {
		names = append(names, host.Zone)
	}
	for _, aggregate := range aggregates {
		if len(aggregate.Hosts) > 0 {
			names = append(names, aggregate.Name)
		}
	}
	return names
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
func (a *assessment) serverDoubts(s *servers.Server) []client.Cause {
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
		if v.Replicated && a.computeHostsOf(b) == nil {
			for _, target := range b.targets() {
				add(client.Cause{Code: causeNoSites, Cluster: b.Cluster, Site: target})
			}
		}
	}
	return doubts
}
