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

// handleDirectory handles methodDirectory: has a node registered this data directory?
func (n *Node) handleDirectory(q directoryRequest) (answer membershipAnswer) {
	n.View(func(s *fsm.State) {
		node, _ := s.Node(q.Node)
		answer.Confirmed = node.Directory.ID != "" && q.Directory.Follows(node.Directory)
		answer.Index = s.Index()
	})
	return answer
}

// HasRejoined implements [raftshim.Membership].
func (v membershipView) HasRejoined(ctx context.Context, node string, directory fsm.Directory) bool {
	return v.hasRejoined(ctx, node, directory)
}

// hasRejoined reports whether another node has rejoined with a new data directory that this
// node's log does not register yet. It asks the known voters, because the other node may be the
// leader: this node could then learn of the directory only through the connection that it is
// about to reject. After a recovery, all nodes but one rejoin in this way.
func (n *Node) hasRejoined(ctx context.Context, node string, directory fsm.Directory) bool {
	if n.isJoining() {
		return membershipView{n}.MayLead(ctx, node)
	}
	servers, err := n.servers()
	if err != nil || n.raft.State() == raft.Leader {
		return false
	}
	return n.answerCache.getOrAsk(node+" "+identity.DirectoryText(directory), func() bool {
		request := directoryRequest{Node: node, Directory: directory}
		return n.askKnownVoters(ctx, node, servers, n.replica.Index(), methodDirectory, request)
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
