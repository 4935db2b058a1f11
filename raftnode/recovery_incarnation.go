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
	// probationPeriod is how long after its start a node believes a single peer that reports a
	// recovery without it. Afterwards, the node counts as established.
	probationPeriod = time.Minute
)

// allProbesConclusive reports whether each peer has responded, or is certainly not running.
func (n *Node) allProbesConclusive(servers []raft.Server) bool {
	return !slices.ContainsFunc(servers, func(s raft.Server) bool {
		return string(s.ID) != n.cfg.ID && !n.roster.ProbeConclusive(string(s.ID))
	})
}

// peerOfLaterIncarnation returns a peer that belongs to a later incarnation of the deployment, or
// "". With such a peer, the deployment was recovered without this node, whose state is obsolete.
//
// But one faulty peer must not stop a working deployment. So an established node ignores such
// peers. So does a node that has seen an established leader of its own incarnation.
func (n *Node) peerOfLaterIncarnation(servers []raft.Server) (peer string) {
	if n.uptime() >= probationPeriod || n.sawEstablishedLeader {
		return ""
	}
	own := n.incarnation()
	for _, s := range servers {
		response := n.roster.ResponseSince(string(s.ID), time.Time{})
		if response.IsLeader && response.Established && response.Meta.Incarnation == own {
			n.sawEstablishedLeader = true // it still counts during the next election
			return ""
		}
	}
	for _, s := range servers {
		if n.roster.Incarnation(string(s.ID)) > own { //mutant:left-behind-takes-part
			peer = string(s.ID)
		}
	}
	return peer
}

// isRaftAllowed reports whether this node may vote and replicate. After a start, it may not until
// [Node.probePeers] has looked for a recovery without this node.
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

// recordLeftBehind records a peer of a later incarnation as the reason why this node stops,
// unless there is a reason already.
func (n *Node) recordLeftBehind(later string) {
	n.expelled.mu.Lock()
	defer n.expelled.mu.Unlock()
	if n.expelled.why == nil {
		n.expelled.why = fmt.Errorf("%w: the deployment was recovered without node %q (says %s): "+
			"empty its data directory and start it again; "+
			"if it was recovered by mistake, keep this directory and empty that of %s",
			errExpelled, n.cfg.ID, later, later)
	}
}
