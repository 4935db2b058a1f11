package preflight

import "slices"

// Node is a node of the deployment, as one node sees it.
type Node struct {
	ID        string
	Site      string // empty if it is not configured
	Voter     bool
	Alive     bool
	LastIndex uint64 // of its log

	Incompatible bool // its release is too old to work with this one
}

// Vote says whether a voter can vote, or why it cannot.
type Vote string

// Values of Vote.
const (
	CanVote      Vote = "able"
	Silent       Vote = "silent"       // it does not answer, and may still have its data
	Emptied      Vote = "emptied"      // it answers with an empty log, so the others ignore its vote
	Incompatible Vote = "incompatible" // its release is too old to work with this one
)

// Voter is a node that has a vote in the Raft configuration.
type Voter struct {
	Node
	Vote Vote
}

// Votes are the voters of a deployment.
type Votes []Voter

// CountVotes returns the voters among the nodes, in their order.
func CountVotes(nodes []Node) Votes {
	// A node that knows voters has a log. If it lists none, the logs are not known.
	logsKnown := slices.ContainsFunc(nodes, func(n Node) bool { return n.LastIndex > 0 })
	var votes Votes
	for _, n := range nodes {
		vote := CanVote
		switch {
		case !n.Voter:
			continue
		case n.Incompatible:
			vote = Incompatible
		case !n.Alive:
			vote = Silent
		case n.LastIndex == 0 && logsKnown:
			vote = Emptied
		}
		votes = append(votes, Voter{n, vote})
	}
	return votes
}

// Of returns the vote of a node, or "" if the node is not a voter.
func (v Votes) Of(node string) Vote {
	for _, voter := range v {
		if voter.ID == node {
			return voter.Vote
		}
	}
	return ""
}

// Able returns how many voters can vote.
func (v Votes) Able() (n int) {
	for _, voter := range v {
		if voter.Vote == CanVote {
			n++
		}
	}
	return n
}

// Needed returns how many votes elect a leader.
func (v Votes) Needed() int { return len(v)/2 + 1 }

// Margin returns how many more voters may be lost. It is negative without a quorum.
func (v Votes) Margin() int { return v.Able() - v.Needed() }

// Quorum reports whether enough voters can vote to elect a leader.
func (v Votes) Quorum() bool { return v.Margin() >= 0 }

// Without returns the votes after the loss of the nodes at a site.
func (v Votes) Without(site string) Votes {
	left := slices.Clone(v)
	for i := range left {
		if left[i].Site == site {
			left[i].Vote = Silent
		}
	}
	return left
}

// SitesOf returns the sites at which the nodes stand, sorted.
func SitesOf(nodes []Node) (sites []string) {
	for _, n := range nodes {
		if n.Site != "" {
			sites = append(sites, n.Site)
		}
	}
	slices.Sort(sites)
	return slices.Compact(sites)
}
