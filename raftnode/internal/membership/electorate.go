package membership

import (
	"cmp"
	"slices"
	"strings"
	"time"

	"github.com/hashicorp/raft"

	"github.com/lockstep-storage/lockstep/fsm"
)

// DefaultReplaceAfter is how long a voter may be silent before another node takes its
// vote. A restart of the agent or a stall of its disk is over by then. A longer time only
// extends the time in which the next loss may cost the majority.
const DefaultReplaceAfter = 10 * time.Second

// rank orders the nodes that may vote, the best first.
type rank int

const (
	preferred  rank = iota // an operator wants it to vote
	leading                // the leader
	voting                 // a voter that is up
	missing                // a voter that has been silent for less than ReplaceAfter
	spare                  // a non-voter that has kept up for long enough
	dead                   // a voter that has been silent for longer
	ineligible             // it may not vote now
)

// candidate is a server that may vote.
type candidate struct {
	raft.Server

	rank rank
	site string // empty: a site of its own
}

// rankOf returns the rank of a server.
func (m *members) rankOf(server raft.Server) rank {
	voter := server.Suffrage == raft.Voter
	switch {
	case m.Votes[server.ID] == fsm.VoteNever:
		return ineligible
	case voter && !m.isUp(server.ID):
		if m.Unreachable[server.ID] >= m.ReplaceAfter {
			return dead
		}
		return missing
	case !voter && !m.isPromotable(server.ID):
		return ineligible
	case m.Votes[server.ID] == fsm.VotePreferred:
		return preferred
	case server.ID == m.Leader:
		return leading
	case voter:
		return voting
	}
	return spare
}

// desiredVoters returns the servers that should vote, the best first. It depends only on
// the input, so every leader works towards the same voters.
//
// Their number is odd, because one more voter tolerates no more losses and slows down
// every commit. Two voters stay two: a single one would be the only node that surely has
// every acknowledged entry.
//
// No site holds a majority of them if the live nodes permit that. Fewer voters at enough
// sites are better than more voters that depend on one site.
func (m *members) desiredVoters() []candidate {
	// List the eligible servers, the best first.
	var eligible []candidate
	voters := 0
	for _, server := range m.Servers {
		c := candidate{Server: server, rank: m.rankOf(server), site: m.Sites[server.ID]}
		if c.rank == ineligible {
			continue
		}
		eligible = append(eligible, c)
		if server.Suffrage == raft.Voter {
			voters++
		}
	}
	slices.SortFunc(eligible, func(a, b candidate) int {
		return cmp.Or(cmp.Compare(a.rank, b.rank), strings.Compare(string(a.ID), string(b.ID)))
	})

	// Round the number of voters down to an odd one, unless two existing voters stay two.
	maxVoters := min(m.VoterLimit, len(eligible))
	keepTwo := maxVoters == 2 && m.VoterLimit != 2 && voters >= 2
	if maxVoters%2 == 0 && !keepTwo {
		maxVoters--
	}

	// Prefer the largest set in which no site has a majority.
	for count := maxVoters; count >= 3; count -= 2 {
		if chosen, ok := chooseVoters(eligible, count, count/2); ok { //mutant:majority-at-one-site
			return chosen
		}
	}

	// Otherwise keep the largest site's majority as small as possible.
	for perSite := maxVoters/2 + 1; perSite <= maxVoters; perSite++ {
		if chosen, ok := chooseVoters(eligible, maxVoters, perSite); ok {
			return chosen
		}
	}
	return nil
}

// chooseVoters takes the best count candidates, but at most perSite from one site. It fails if
// there are too few, or if a dead voter would keep out a live node.
func chooseVoters(candidates []candidate, count, perSite int) (chosen []candidate, ok bool) {
	chosenAt := map[string]int{} // by site
	skippedLiveNode := false
	for _, c := range candidates {
		switch {
		case len(chosen) == count:
			return chosen, true
		case c.site != "" && chosenAt[c.site] == perSite:
			if c.rank != dead {
				skippedLiveNode = true
			}
		case c.rank == dead && skippedLiveNode:
			return nil, false
		default:
			chosen = append(chosen, c)
			chosenAt[c.site]++
		}
	}
	return chosen, len(chosen) == count
}

// promotable returns the non-voters that should vote. It returns none if the voters that
// are up would be no majority with one more voter.
func (m *members) promotable() (servers []raft.Server) {
	if voters, up := m.CountVoters(); 2*(up+1) <= voters+1 {
		return nil
	}
	for _, c := range m.desiredVoters() {
		if c.Suffrage != raft.Voter {
			c.Suffrage = raft.Voter
			servers = append(servers, c.Server)
		}
	}
	return servers
}

// deadVotersToDemote returns the dead voters that should not vote, because a live node can, or
// because their number is then odd.
func (m *members) deadVotersToDemote() []raft.Server {
	return m.demotable(func(r rank, _ int) bool { return r == dead })
}

// liveVotersToDemote returns the live voters that should not vote. Only the wish of an operator
// takes the vote of a live node while another voter is down.
func (m *members) liveVotersToDemote() []raft.Server {
	return m.demotable(func(r rank, down int) bool { return r == ineligible || down == 0 }) //mutant:vote-moved-while-a-voter-is-down
}

// demotable returns the voters that are not among desiredVoters, and that the others can do
// without: a majority of the others is up. The function may must also agree. It gets the voter's
// rank, and the number of other voters that are down.
func (m *members) demotable(may func(r rank, down int) bool) (servers []raft.Server) {
	desired := m.desiredVoters()
	if len(desired) == 0 {
		return nil
	}
	for _, server := range m.Servers {
		isDesired := slices.ContainsFunc(desired, func(c candidate) bool { return c.ID == server.ID })
		if server.Suffrage != raft.Voter || isDesired {
			continue
		}
		down, others := m.OtherVotersDown(server.ID)
		if 2*len(down) < others && may(m.rankOf(server), len(down)) { //mutant:demoted-without-a-majority
			server.Suffrage = raft.Nonvoter
			servers = append(servers, server)
		}
	}
	return servers
}

// isUp reports whether a server answers and has its registered data directory.
func (m *members) isUp(id raft.ServerID) bool {
	peer := findPeer(m.alive, id)
	return id == m.Leader || (peer != nil && m.hasRegisteredDirectory(*peer))
}

// isPromotable reports whether a non-voter is up, is registered and has kept up long enough.
func (m *members) isPromotable(id raft.ServerID) bool {
	peer := findPeer(m.alive, id)
	if peer == nil {
		return false
	}
	caughtUpFor, caughtUp := m.CaughtUpFor[id]
	registered := peer.Meta.Directory == "" || m.Registered[id] == peer.Meta.Directory
	return registered && caughtUp && caughtUpFor >= promotionStable
}
