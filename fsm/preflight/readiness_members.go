package preflight

import (
	"fmt"
	"maps"
	"slices"

	"github.com/lockstep-storage/lockstep/fsm"
)

// findNoSurvivor holds if every member that knows the target would be lost together with the active
// site. It goes by where the nodes are, and not by whether they are up. A deployment at one site
// protects only against the loss of storage, so the condition does not apply to it.
func (s subject) findNoSurvivor() error {
	nodeSites := s.nodeSites()
	memberSites := s.executorSites()
	if len(nodeSites) < 2 || len(memberSites) != 1 {
		return nil
	}

	// If no node names the active site, a site that is no backend id may be another name for it.
	site := memberSites[0]
	active := s.cluster().ActiveBackendID
	mayBeActive := site != "" && !nodeSites[active] && !slices.Contains(s.state.BackendIDs(s.Cluster), site)
	if s.To == active || (site != active && !mayBeActive) {
		return nil
	}
	return Blocker(fmt.Sprintf(
		"no member would survive the loss of site %s: configure the backend on a node at another site too", site))
}

// nodeSites returns the set of the sites that have a node.
func (s subject) nodeSites() map[string]bool {
	sites := map[string]bool{}
	for node := range s.state.Nodes() {
		if node.Site != "" {
			sites[node.Site] = true
		}
	}
	return sites
}

// executorSites returns the sites of the members that are configured with the target.
func (s subject) executorSites() []string {
	sites := map[string]bool{}
	for svc := range s.state.Members(s.Cluster) {
		if s.To == fsm.DefaultBackendID || slices.Contains(svc.Targets, s.To) {
			node, _ := s.state.Node(svc.Node)
			sites[node.Site] = true
		}
	}
	return slices.Sorted(maps.Keys(sites))
}
