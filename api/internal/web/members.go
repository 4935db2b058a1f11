package web

import (
	"strings"

	"github.com/lockstep-storage/lockstep/fsm"
	"github.com/lockstep-storage/lockstep/fsm/explain"
	"github.com/lockstep-storage/lockstep/fsm/preflight"
)

// ProblemOf returns the sentence for why a member cannot work on the committed site, or "".
func ProblemOf(state *fsm.State, cl *fsm.Cluster, svc *fsm.Service) string {
	return explain.Refusal(preflight.ProblemOf(state, cl, svc))
}

// Live returns whether each service is up, by host.
func Live(up map[string]Presence) map[string]bool {
	live := make(map[string]bool, len(up))
	for host, p := range up {
		live[host] = p.Up
	}
	return live
}

// ClustersOnHost returns the clusters of a host's services. A host without @backend matches all
// of its backends.
func ClustersOnHost(state *fsm.State, host string) []fsm.Cluster {
	var all []fsm.Cluster
	seen := map[string]bool{}
	for svc := range state.Services() {
		if !MatchesHost(svc.Host, host) || seen[svc.ClusterName()] {
			continue
		}
		seen[svc.ClusterName()] = true
		if cl, ok := state.Cluster(svc.ClusterName()); ok {
			all = append(all, cl)
		}
	}
	return all
}

// MatchesHost reports whether host equals asked or is one of its backends.
func MatchesHost(host, asked string) bool {
	return host == asked || !strings.Contains(asked, "@") && strings.HasPrefix(host, asked+"@")
}
