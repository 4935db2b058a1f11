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

func (q Quorum) warns() bool { return q.Fragile != "" }
func (Quorum) stake() string { return "" }

// quorum presumes that the site which a forced failover leaves is lost, and the nodes there
// with it. If no node names that site, it may be any of theirs but the target.
func (s subject) quorum() Finding {
	votes, sites := CountVotes(s.Nodes), SitesOf(s.Nodes)
	if slices.Contains(sites, s.From) {
		sites = []string{s.From}
	}
	for _, site := range sites {
		if left := votes.Without(site); s.Mode == fsm.Forced && site != s.To && !left.Quorum() {
			return Quorum{Votes: left, Fragile: site}
		}
	}
	return Quorum{Votes: votes}
}
