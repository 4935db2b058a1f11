package fsm

import (
	"cmp"
	"iter"
	"time"
)

// Node is one Lockstep process.
type Node struct {
	ID        string `cbor:"1,keyasint"`
	Raft      string `cbor:"2,keyasint,omitempty"` // address of its Raft transport
	API       string `cbor:"3,keyasint,omitempty"` // base URL of its HTTP API
	Gossip    string `cbor:"4,keyasint,omitempty"` // address of its gossip
	Release   string `cbor:"5,keyasint,omitempty"` // version of its build
	Format    uint8  `cbor:"6,keyasint,omitempty"` // newest log format that it reads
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

// Vote is an operator's wish about a node's vote in Raft. The leader follows it as far as
// a majority stays up.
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

// Node returns the node with the given id.
func (s *State) Node(id string) (Node, bool) { return deref(s.nodes.Get(id)) }

// Nodes yields all nodes by id.
func (s *State) Nodes() iter.Seq[Node] { return values(&s.nodes) }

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

// Directory identifies a node's data directory and its current start. A node that lost
// its directory has also lost its votes and the entries that it acknowledged. The other
// nodes must not take it for the node that they know, even under the same name.
type Directory struct {
	ID    string `cbor:"1,keyasint,omitempty"` // random, created with the directory
	Start uint64 `cbor:"2,keyasint,omitempty"` // grows by one with a start, if the one before was registered
	Nonce string `cbor:"3,keyasint,omitempty"` // random, new whenever Start grows
}

// Follows reports whether d can be a later state of known: the same directory, in the
// same start or in a later one. A directory that was restored from a copy is in an
// earlier start, or repeats one with another nonce.
func (d Directory) Follows(known Directory) bool {
	if known.ID == "" {
		return true
	}
	return d.ID == known.ID && (d.Start > known.Start || d.Start == known.Start && d.Nonce == known.Nonce)
}

// Autopilot holds the rules by which the leader changes the votes and the members of the
// deployment by itself. A rule may be nil, which means that it is not set here.
type Autopilot struct {
	Voters            *int           `cbor:"1,keyasint,omitempty"` // maximum number of voters
	ReplaceVoterAfter *time.Duration `cbor:"2,keyasint,omitempty"` // silence of a voter after which another node takes its vote
	RemoveNodeAfter   *time.Duration `cbor:"3,keyasint,omitempty"` // silence of a node without a vote after which it is removed; 0: never
}

// The names of the rules in the API and in the configuration of a node.
const (
	RuleVoters            = "voters"
	RuleReplaceVoterAfter = "replace_voter_after"
	RuleRemoveNodeAfter   = "remove_node_after"
)

// Over merges two sets of rules. Those of a take precedence, and below fills the gaps.
func (a Autopilot) Over(below Autopilot) Autopilot {
	return Autopilot{
		Voters:            cmp.Or(a.Voters, below.Voters),
		ReplaceVoterAfter: cmp.Or(a.ReplaceVoterAfter, below.ReplaceVoterAfter),
		RemoveNodeAfter:   cmp.Or(a.RemoveNodeAfter, below.RemoveNodeAfter),
	}
}

// Set returns the names of the rules that a sets.
func (a Autopilot) Set() []string {
	names := []string{}
	if a.Voters != nil {
		names = append(names, RuleVoters)
	}
	if a.ReplaceVoterAfter != nil {
		names = append(names, RuleReplaceVoterAfter)
	}
	if a.RemoveNodeAfter != nil {
		names = append(names, RuleRemoveNodeAfter)
	}
	return names
}

// Check returns a refusal for each rule that is out of bounds. The configuration of a node
// has the same bounds. To remove a node sooner than after an hour could remove one that is
// being repaired.
func (a Autopilot) Check() (wrong []*Refusal) {
	check := func(holds bool, rule string, value any, allowed ...string) {
		if !holds {
			wrong = append(wrong, refuseField(ErrInvalid, RuleInvalid, rule, value).allowing(allowed...))
		}
	}
	if v := a.Voters; v != nil {
		check(*v >= 1 && *v <= 7, RuleVoters, *v, "1..7")
	}
	if d := a.ReplaceVoterAfter; d != nil {
		check(*d >= time.Second && *d <= 24*time.Hour, RuleReplaceVoterAfter, *d, "1s..24h")
	}
	if d := a.RemoveNodeAfter; d != nil {
		check(*d == 0 || *d >= time.Hour && *d <= 365*24*time.Hour, RuleRemoveNodeAfter, *d, "0s", "1h..8760h") //mutant:node-removed-during-a-repair
	}
	return wrong
}

// Autopilot returns the rules that operators have set for the whole deployment. The
// configuration of the leader's node gives the others.
func (s *State) Autopilot() Autopilot { return s.autopilot }

// SetAutopilot sets rules for the whole deployment, and keeps those that it does not name.
type SetAutopilot struct {
	Rules Autopilot `cbor:"1,keyasint,omitzero"`
	Unset []string  `cbor:"2,keyasint,omitempty"` // names of rules that the configuration gives again
}

func (c SetAutopilot) apply(s *State, _ Meta) error {
	rules, err := c.over(s.autopilot)
	if err != nil {
		return err
	}
	s.autopilot = rules
	return nil
}

// over returns the rules after the change.
func (c SetAutopilot) over(rules Autopilot) (Autopilot, error) {
	if wrong := c.Rules.Check(); len(wrong) > 0 {
		return Autopilot{}, wrong[0]
	}
	for _, rule := range c.Unset {
		switch rule {
		case RuleVoters:
			rules.Voters = nil
		case RuleReplaceVoterAfter:
			rules.ReplaceVoterAfter = nil
		case RuleRemoveNodeAfter:
			rules.RemoveNodeAfter = nil
		default:
			return Autopilot{}, refuseField(ErrInvalid, RuleInvalid, "unset", rule).allowing(RuleVoters, RuleReplaceVoterAfter, RuleRemoveNodeAfter)
		}
	}
	return c.Rules.Over(rules), nil //mutant:one-rule-unsets-the-others
}
