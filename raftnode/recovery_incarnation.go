package raftnode

import (
	"fmt"
	"slices"
	"time"

	"github.com/hashicorp/raft"

	"github.com/lockstep-storage/lockstep/fsm"
)

// A deployment that was recovered without some of its nodes is a later incarnation. This
// file keeps those nodes from acting as the deployment when they return.

const (
	// hearFor is how long a node that starts waits for peers that neither answer nor refuse
	// the connection. One of them may know that the deployment was recovered.
	hearFor = 3 * time.Second
	// onTrial is how long a node that has started listens to a single peer that says that the
	// deployment was recovered without it.
	onTrial = time.Minute
)

// settled reports whether this node knows of every peer if it is there.
func (n *Node) settled(servers []raft.Server) bool {
	return !slices.ContainsFunc(servers, func(s raft.Server) bool {
		return string(s.ID) != n.cfg.ID && !n.roster.Settled(string(s.ID))
	})
}

// leftBehind returns a peer that belongs to a later incarnation of the deployment, if there
// is one. The deployment was then recovered without this node, and what this node holds is
// no longer the truth.
//
// But one faulty peer must not end a working deployment. So a node that has worked for a
// while does not listen, nor does one that starts beside a leader that has.
func (n *Node) leftBehind(servers []raft.Server) (later string) {
	if n.running() >= onTrial || n.metLeader {
		return ""
	}
	own := n.incarnation()
	for _, s := range servers {
		if verdict := n.roster.Verdict(string(s.ID), time.Time{}); verdict.Leads && verdict.Proven && verdict.Meta.Incarnation == own {
			n.metLeader = true // it still counts during the next election
			return ""
		}
	}
	for _, s := range servers {
		if n.roster.Incarnation(string(s.ID)) > own { //mutant:left-behind-takes-part
			later = string(s.ID)
		}
	}
	return later
}

// takesPart reports whether this node votes and replicates.
func (n *Node) takesPart() bool {
	select {
	case <-n.cleared:
		return true
	default:
		return false
	}
}

// incarnation returns the last incarnation that left nodes behind, as far as this node knows.
// A backup that was restored through the log left none.
func (n *Node) incarnation() (number uint64) {
	n.View(func(s *fsm.State) { number = s.Lineage() })
	return number
}

// blame records why this node stops, if the reason is a peer of a later incarnation.
func (n *Node) blame(later string) {
	n.expelled.mu.Lock()
	defer n.expelled.mu.Unlock()
	if n.expelled.why == nil {
		n.expelled.why = fmt.Errorf("%w: the deployment was recovered without node %q (says %s): empty its data directory and start it again; "+
			"if it was recovered by mistake, keep this directory and empty that of %s", errExpelled, n.cfg.ID, later, later)
	}
}
