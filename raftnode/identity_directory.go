package raftnode

import (
	"context"

	"github.com/hashicorp/raft"

	"github.com/lockstep-storage/lockstep/fsm"
	"github.com/lockstep-storage/lockstep/raftnode/internal/identity"
)

// directoryRequest asks whether a node has registered a data directory.
type directoryRequest struct {
	Node      string        `cbor:"1,keyasint"`
	Directory fsm.Directory `cbor:"2,keyasint"`
}

// handleDirectory answers methodDirectory.
func (n *Node) handleDirectory(q directoryRequest) (is membershipAnswer) {
	n.View(func(s *fsm.State) {
		known, _ := s.Node(q.Node)
		is = membershipAnswer{known.Directory.ID != "" && q.Directory.Follows(known.Directory), s.Index()}
	})
	return is
}

// HasRejoined implements [raftshim.Electorate].
func (e membershipView) HasRejoined(ctx context.Context, node string, directory fsm.Directory) bool {
	return e.hasRejoined(ctx, node, directory)
}

// hasRejoined reports whether another node has been taken back with a new data directory, of
// which this node does not know yet. It asks the voters that it knows. If the other node
// leads, only its messages could tell. After a recovery, that holds for every node but one.
func (n *Node) hasRejoined(ctx context.Context, node string, directory fsm.Directory) bool {
	if n.isJoining() {
		return membershipView{n}.MayLead(ctx, node)
	}
	servers, err := n.servers()
	if err != nil || n.raft.State() == raft.Leader {
		return false
	}
	return n.answerCache.getOrAsk(node+" "+identity.DirectoryText(directory), func() bool {
		return n.askKnownVoters(ctx, node, servers, n.replica.Index(), methodDirectory, directoryRequest{node, directory})
	})
}

// Admits reports whether this node accepts Raft connections from another one with that data
// directory.
func (n *Node) Admits(ctx context.Context, node string, directory fsm.Directory) bool {
	return n.Accepts(node, directory) || n.hasRejoined(ctx, node, directory)
}

// Accepts reports whether this node connects to another one with that data directory. It
// counts the votes of such nodes.
func (n *Node) Accepts(node string, directory fsm.Directory) bool {
	return n.cfg.directories.Check(node, directory) == nil
}
