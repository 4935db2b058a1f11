package instances

import (
	"context"
	"maps"
	"slices"

	"github.com/lockstep-storage/lockstep/fsm"
)

// HostsToFence returns the compute hosts that some clusters leave in a failover between two of their
// sites, sorted. It returns nil unless the sites of each cluster have compute hosts of their own.
func (v *Survey) HostsToFence(state *fsm.State, clusters []string, from, to string) []string {
	p := planner{
		Survey: v, state: state,
		hostsAt: map[site]hostSet{}, routes: map[string]*route{}, originalHosts: map[string]string{},
	}
	p.locateSites()
	for _, cluster := range clusters {
		if !p.addRoute(cluster, from, to).changesHosts() {
			return nil
		}
	}
	return p.vacatedHosts().sorted()
}

// HostsOfSiteLeft returns the compute hosts that [fsm.RunOptions.HostsOff] declares lost for a run's own cluster.
func HostsOfSiteLeft(ctx context.Context, nova Compute, state *fsm.State, r *fsm.Run) ([]string, error) {
	survey, err := AskHosts(ctx, nova)
	if err != nil {
		return nil, err
	}
	return survey.HostsToFence(state, []string{r.Cluster}, r.From, r.Target), nil
}

// StoppedByFence returns the servers that the fence of an auto-failover policy would stop, and that its
// failover would not recover, by id. If the hosts of the site are unknown, any host may be one of them.
func (v *Survey) StoppedByFence(ctx context.Context, state *fsm.State, t *fsm.AutoTerms) ([]*Server, error) {
	if v.listErr != nil {
		return nil, v.listErr
	}
	recovered, err := v.recoveredByPolicy(ctx, state, t)
	if err != nil {
		return nil, err
	}
	first, _ := state.Cluster(t.Clusters[0])
	hosts := v.HostsToFence(state, t.Clusters, first.ActiveBackendID, t.Target)

	all := v.Servers()
	var stopped []*Server
	for _, id := range slices.Sorted(maps.Keys(all)) {
		s := all[id]
		fenced := s.Host != "" && (hosts == nil || slices.Contains(hosts, s.Host))
		if fenced && !recovered[id] && !state.IsTwin(id) {
			stopped = append(stopped, s)
		}
	}
	return stopped, nil
}

// recoveredByPolicy returns the servers that use a policy's clusters, and are blocked in none of them.
func (v *Survey) recoveredByPolicy(ctx context.Context, state *fsm.State, t *fsm.AutoTerms) (map[string]bool, error) {
	recovered := map[string]bool{}
	if !t.Servers {
		return recovered, nil
	}
	policy := fsm.AutoPolicy{Terms: *t}
	for _, cluster := range t.Clusters {
		question := Question{Cluster: cluster, Target: t.Target, Forced: true, With: policy.Request(cluster).Run.With}
		plan, err := v.Look(ctx, state, question)
		if err != nil {
			return nil, err
		}
		for _, verdict := range plan.Servers {
			recoveredSoFar, seen := recovered[verdict.ID]
			if seen && !recoveredSoFar {
				continue // an earlier cluster has blocked it
			}
			recovered[verdict.ID] = verdict.Outlook != Blocked
		}
	}
	return recovered, nil
}
