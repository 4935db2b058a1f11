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
	// startupProbeTimeout is how long a node that starts waits for peers that neither answer nor refuse
	// the connection. One of them may know that the deployment was recovered.
	startupProbeTimeout = 3 * time.Second
	// probationPeriod is how long a node that has started listens to a single peer that says that the
	// deployment was recovered without it.
	probationPeriod = time.Minute
)

// allProbesConclusive reports whether this node knows of every peer if it is there.
func (n *Node) allProbesConclusive(servers []raft.Server) bool {
	return !slices.ContainsFunc(servers, func(s raft.Server) bool {
		return string(s.ID) != n.cfg.ID && !n.roster.ProbeConclusive(string(s.ID))
	})
}

// peerOfLaterIncarnation returns a peer that belongs to a later incarnation of the deployment, if there
// is one. The deployment was then recovered without this node, and what this node holds is
// no longer the truth.
//
// But one faulty peer must not end a working deployment. So a node that has worked for a
// while does not listen, nor does one that starts beside a leader that has.
func (n *Node) peerOfLaterIncarnation(servers []raft.Server) (later string) {
	if n.uptime() >= probationPeriod || n.sawEstablishedLeader {
		return ""
	}
	own := n.incarnation()
	for _, s := range servers {
		if verdict := n.roster.ResponseSince(string(s.ID), time.Time{}); verdict.IsLeader && verdict.Established && verdict.Meta.Incarnation == own {
			n.sawEstablishedLeader = true // it still counts during the next election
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

// isRaftAllowed reports whether this node votes and replicates.
func (n *Node) isRaftAllowed() bool {
	select {
	case <-n.raftAllowed:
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

// recordLeftBehind records why this node stops, if the reason is a peer of a later incarnation.
func (n *Node) recordLeftBehind(later string) {
	n.expelled.mu.Lock()
	defer n.expelled.mu.Unlock()
	if n.expelled.why == nil {
		n.expelled.why = fmt.Errorf("%w: the deployment was recovered without node %q (says %s): empty its data directory and start it again; "+
			"if it was recovered by mistake, keep this directory and empty that of %s", errExpelled, n.cfg.ID, later, later)
	}
}
