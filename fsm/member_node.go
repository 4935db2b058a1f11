package fsm

import (
	"iter"
	"time"

	"github.com/lockstep-storage/lockstep/fsm/internal/tree"
)

// Node is one Lockstep process.
type Node struct {
	ID        string `cbor:"1,keyasint"`
	Raft      string `cbor:"2,keyasint,omitempty"`             // address of its Raft transport
	API       string `cbor:"3,keyasint,omitempty" chars:"510"` // base URL of its HTTP API
	Gossip    string `cbor:"4,keyasint,omitempty"`             // address of its gossip
	Release   string `cbor:"5,keyasint,omitempty"`             // version of its build
	Format    uint8  `cbor:"6,keyasint,omitempty"`             // newest log format that it reads
	CreatedAt Time   `cbor:"7,keyasint,omitempty"`
	UpdatedAt Time   `cbor:"8,keyasint,omitempty"`
	Index     uint64 `cbor:"9,keyasint,omitempty"` // log index of its last change

	// LeaseSpan is how long calls may still run after one of the node's services has
	// asked for the lease that covers them. Leaders may have different configurations.
	// This field tells each of them how long to wait for this node.
	LeaseSpan time.Duration `cbor:"10,keyasint,omitempty"`

	Directory Directory `cbor:"11,keyasint,omitzero"`

	Site string `cbor:"12,keyasint,omitempty"` // where the machine stands; empty if the operator has not said
	Vote Vote   `cbor:"13,keyasint,omitempty"`

	VoteReason string `cbor:"14,keyasint,omitempty" since:"2"` // why the operator wants that
}

// Vote is an operator's preference for a node's vote in Raft. The leader applies it as long as a majority of the
// voters stays up.
type Vote uint8

// Values of Vote.
const (
	VoteByRule    Vote = iota // the leader decides
	VotePreferred             // before the nodes without a wish
	VoteNever
)

// MaxLeaseSpan bounds [Node.LeaseSpan]. Failovers and removals wait that long after a
// node is lost, so a node with a longer span could not be removed.
const MaxLeaseSpan = 3 * time.Minute

// maxSite is the maximum length of [Node.Site].
const maxSite = 255

type nodeTable struct {
	nodes tree.Map[string, *Node]
}

func (t *nodeTable) copyFrom(s *State) { t.nodes = tree.Copy(s.nodes) }

func (t *nodeTable) sections(*State) []section {
	return []section{sectionOf(1, t.nodes, func(v *Node) { t.nodes.Set(v.ID, v) })}
}

// Node returns the node with the given id.
func (s *State) Node(id string) (Node, bool) { return deref(s.nodes.Get(id)) }

// Nodes yields all nodes by id.
func (s *State) Nodes() iter.Seq[Node] { return tree.Values(s.nodes) }

// RegisterNode records that a node exists, and its addresses. Repeating it is harmless.
// The node's LeaseSpan grows at once. It shrinks only when no lease from an earlier run
// of the node can matter any more. The state rejects a data directory other than the
// node's own. The exception is a replacement: a leader has removed the node from Raft,
// and names the old directory.
type RegisterNode struct {
	Node     Node          `cbor:"1,keyasint"`
	Running  time.Duration `cbor:"2,keyasint,omitempty"` // minimum time that the current run has lasted
	Replaces string        `cbor:"3,keyasint,omitempty"` // the ID of the directory that the node has lost
	Adds     bool          `cbor:"4,keyasint,omitempty"` // a leader registers a node that it is about to add
}

// node returns the registering node. It returns no node if a leader adds the node or
// accepts another directory for it.
func (c RegisterNode) node() string {
	if c.Replaces != "" || c.Adds {
		return ""
	}
	return c.Node.ID
}

func (c RegisterNode) apply(s *State, m Meta) error {
	n := c.Node
	if err := checkName("node", n.ID); err != nil {
		return err
	}
	if len(n.Site) > maxSite {
		return refuseField(ErrInvalid, NameLengthInvalid, "site", n.Site, len(n.Site))
	}
	if n.LeaseSpan < 0 || n.LeaseSpan > MaxLeaseSpan { //mutant:span-without-bound
		return refuseField(ErrInvalid, LeaseSpanInvalid, "lease_span", n.LeaseSpan, MaxLeaseSpan).allowing("0s.." + MaxLeaseSpan.String())
	}

	n.CreatedAt, n.UpdatedAt, n.Index, n.Vote, n.VoteReason = m.At, m.At, m.Index, VoteByRule, ""
	if old, ok := s.nodes.Get(n.ID); ok {
		n.CreatedAt, n.Vote, n.VoteReason = old.CreatedAt, old.Vote, old.VoteReason // only an operator changes the vote
		if !c.Admitted(old.Directory) {
			return refuseField(ErrConflict, DirectoryDiffers, "node", n.ID, old.Directory.ID, old.Directory.Start, n.Directory.ID, n.Directory.Start)
		}
		if c.Running < old.LeaseSpan {
			n.LeaseSpan = max(n.LeaseSpan, old.LeaseSpan)
		}
	}

	s.nodes.Set(n.ID, &n)
	return nil
}

// SetVote records whether an operator wants a node to vote. The leader proposes it, once
// it has checked that a majority stays up.
type SetVote struct {
	Node string `cbor:"1,keyasint"`
	Vote Vote   `cbor:"2,keyasint,omitempty"`

	Reason string `cbor:"3,keyasint,omitempty" since:"2"`
}

func (c SetVote) apply(s *State, m Meta) error {
	node, ok := s.Node(c.Node)
	if !ok {
		return refuseField(ErrNotFound, NodeNotFound, "node", c.Node)
	}
	node.Vote, node.VoteReason, node.UpdatedAt, node.Index = min(c.Vote, VoteNever), c.Reason, m.At, m.Index
	s.nodes.Set(node.ID, &node)
	return nil
}

// Admitted reports whether the state accepts the registration from a node whose
// registered directory is known.
func (c RegisterNode) Admitted(known Directory) bool {
	return c.Node.Directory.Follows(known) || c.Replaces != "" && c.Replaces == known.ID
}

// RemoveNode forgets a node that has left for good, and its data directory. The state
// rejects it while the node has services. It also rejects it if another directory is
// registered by now, because the node has come back as a new one.
type RemoveNode struct {
	ID        string `cbor:"1,keyasint"`
	Directory string `cbor:"2,keyasint,omitempty"` // ID of the directory; empty for a node that never registered one
}

func (c RemoveNode) apply(s *State, _ Meta) error {
	if err := c.Check(s); err != nil {
		return err
	}
	for svc := range s.Services() {
		if svc.Node == c.ID {
			return refuseField(ErrConflict, NodeHasService, "node", c.ID, svc.Host)
		}
	}
	s.nodes.Delete(c.ID)
	return nil
}

// Check returns an error if the node is not registered, or is registered with another
// directory than the one to remove.
func (c RemoveNode) Check(s *State) error {
	node, ok := s.Node(c.ID)
	switch {
	case !ok:
		return refuseField(ErrNotFound, NodeNotFound, "node", c.ID)
	case node.Directory.ID != c.Directory: //mutant:removal-of-any-directory
		return refuseField(ErrConflict, NodeReturned, "node", c.ID, node.Directory.ID, c.Directory)
	}
	return nil
}

// checkName rejects names that are not safe in a URL, a file name or a log.
func checkName(field, name string) error {
	if name == "" || len(name) > 255 {
		return refuseField(ErrInvalid, NameLengthInvalid, field, name, len(name))
	}
	for _, r := range name {
		if r <= ' ' || r == '/' || r == 0x7f || r == '\ufffd' {
			return refuseField(ErrInvalid, NameInvalid, field, name)
		}
	}
	return nil
}
