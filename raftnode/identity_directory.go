package raftnode

import (
	"context"

	"github.com/hashicorp/raft"

	"github.com/lockstep-storage/lockstep/fsm"
	"github.com/lockstep-storage/lockstep/raftnode/internal/identity"
)

// directoryQuestion asks whether a node has registered a data directory.
type directoryQuestion struct {
	Node      string        `cbor:"1,keyasint"`
	Directory fsm.Directory `cbor:"2,keyasint"`
}

// hasDirectory answers methodDirectory.
func (n *Node) hasDirectory(q directoryQuestion) (is testimony) {
	n.View(func(s *fsm.State) {
		known, _ := s.Node(q.Node)
		is = testimony{known.Directory.ID != "" && q.Directory.Follows(known.Directory), s.Index()}
	})
	return is
}

// TakenBack implements [raftshim.Electorate].
func (e electorate) TakenBack(ctx context.Context, node string, with fsm.Directory) bool {
	return e.takenBack(ctx, node, with)
}

// takenBack reports whether another node has been taken back with a new data directory, of
// which this node does not know yet. It asks the voters that it knows. If the other node
// leads, only its messages could tell. After a recovery, that holds for every node but one.
func (n *Node) takenBack(ctx context.Context, node string, with fsm.Directory) bool {
	if n.joining() {
		return electorate{n}.MayLead(ctx, node)
	}
	servers, err := n.servers()
	if err != nil || n.raft.State() == raft.Leader {
		return false
	}
	return n.vouches.of(node+" "+identity.DirectoryText(with), func() bool {
		return n.testified(ctx, node, servers, n.replica.Index(), methodDirectory, directoryQuestion{node, with})
	})
}

// Admits reports whether this node accepts Raft connections from another one with that data
// directory.
func (n *Node) Admits(ctx context.Context, node string, with fsm.Directory) bool {
	return n.Accepts(node, with) || n.takenBack(ctx, node, with)
}

// Accepts reports whether this node connects to another one with that data directory. It
// counts the votes of such nodes.
func (n *Node) Accepts(node string, with fsm.Directory) bool {
	return n.cfg.known.Check(node, with) == nil
}
