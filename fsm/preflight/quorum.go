package preflight

import (
	"slices"

	"github.com/lockstep-storage/lockstep/fsm"
)

// Quorum tells whether a leader remains during a failover.
type Quorum struct {
	Votes   Votes  // without the nodes at Fragile
	Fragile string // a site that may be lost, and whose nodes the quorum needs; may be empty
}

func (q Quorum) warns() bool       { return q.Fragile != "" }
func (Quorum) fingerprint() string { return "" }

func (s subject) checkQuorum() Finding {
	if s.Mode != fsm.Forced {
		return Quorum{Votes: CountVotes(s.Nodes)}
	}
	return s.quorumWithout(s.From)
}

// quorumWithout returns the quorum after the loss of the physical site that has some storage.
func (s subject) quorumWithout(backendID string) Quorum {
	return quorumAfterLoss(s.Nodes, s.locationOf(backendID), s.To)
}

// locationOf returns the site that the nodes beside some storage are expected to name.
func (s subject) locationOf(backendID string) string {
	location := s.state.PhysicalSite(s.Cluster, backendID)
	if location != "" {
		return location
	}
	if name := s.state.PrimaryName(s.Cluster); backendID == fsm.DefaultBackendID && s.nodeSites()[name] {
		return name
	}
	return backendID
}

// quorumAfterLoss presumes that the site which a forced failover leaves is lost, and the nodes there
// with it. If no node names that site, it may be any of the nodes' sites but the target.
func quorumAfterLoss(nodes []Node, lost, target string) Quorum {
	votes := CountVotes(nodes)
	candidates := SitesOf(nodes)
	if slices.Contains(candidates, lost) {
		candidates = []string{lost}
	}
	for _, site := range candidates {
		remaining := votes.Without(site)
		if site != target && !remaining.Quorum() {
			return Quorum{Votes: remaining, Fragile: site}
		}
	}
	return Quorum{Votes: votes}
}
