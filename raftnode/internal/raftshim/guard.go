package raftshim

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hashicorp/go-hclog"
	"github.com/hashicorp/raft"

	"github.com/lockstep-storage/lockstep/fsm"
)

const (
	// maxTermJump is how far a received term may be ahead of this node's. Each election
	// takes one term, so the limit allows for three hours of failed elections at a
	// hundred per second. Without it, a single message with a term near the maximum would
	// end the deployment for good, because a node keeps the highest term that it has
	// seen.
	maxTermJump = 1 << 20
	// maxSnapshot is the maximum size of a snapshot in bytes. The whole state must fit
	// into memory.
	maxSnapshot = 64 << 30
	// stepDownAfter is how long a leader ignores higher terms of non-voters. So they cause at
	// most one election in that time.
	stepDownAfter = time.Minute
	// maxRefusedPeers limits how many rejected peers the node remembers.
	maxRefusedPeers = 64
)

// RefusedPeer describes a node whose Raft messages or answers this node has rejected.
type RefusedPeer struct {
	Node   string
	Reason string // of the last rejection
	Count  uint64
	At     time.Time // of the last rejection
}

// Role is the role of a node, as far as this node can tell.
type Role int

// The values of [Role].
const (
	NonMember Role = iota // not a member
	Nonvoter
	ConfirmedVoter // a voter that this node's older configuration lacks, but that a known voter confirms
	Voter
	UnknownRole // this node has no configuration yet, or an old one; see [Membership.MayLead]
)

// Membership tells the guard about the nodes' membership, the leader and the current
// term.
type Membership interface {
	Role(ctx context.Context, node string) Role
	CurrentTerm() uint64
	IsLeader(node string) bool // according to what this node knows
	// MayLead reports whether a node without a configuration takes another one for a voter.
	MayLead(ctx context.Context, node string) bool
	// HasRejoined reports whether the known voters say that a node has a new data directory.
	HasRejoined(ctx context.Context, node string, with fsm.Directory) bool
}

// Guard rejects Raft messages from nodes that may not send them. Raft itself trusts every
// message. Without the guard, any node with a connection could vote, lead or install a
// snapshot in another node's name.
type Guard struct {
	logger     hclog.Logger
	membership atomic.Pointer[Membership]

	mu         sync.Mutex
	refused    map[string]*RefusedPeer
	higherTerm struct {
		term  uint64    // this leader's term, in which a non-voter responded with a higher one
		since time.Time // its first such answer
	}
}

// NewGuard returns a guard that rejects every message until [Guard.SetMembership] is called.
func NewGuard(logger hclog.Logger) *Guard {
	return &Guard{logger: logger, refused: map[string]*RefusedPeer{}}
}

// SetMembership tells the guard whom to ask about the nodes. Until then the guard rejects every message.
func (g *Guard) SetMembership(m Membership) { g.membership.Store(&m) }

// AdmitConnection rejects a connection from a node that is not a member of the deployment. The
// certificate alone is not enough, because it stays valid after the node's removal.
func (g *Guard) AdmitConnection(ctx context.Context, node string) error {
	if m := g.membership.Load(); m != nil && (*m).Role(ctx, node) == NonMember { //mutant:strangers-get-a-connection
		return fmt.Errorf("node %q is not a member of the deployment", node)
	}
	return nil
}

// HasRejoined reports whether a node may connect although this one knows another data
// directory of it.
func (g *Guard) HasRejoined(ctx context.Context, node string, directory fsm.Directory) bool {
	m := g.membership.Load()
	return m != nil && (*m).HasRejoined(ctx, node, directory)
}

// AdmitRequest returns an error unless the message is from a voter, in its own name, with a
// plausible term and readable content.
func (g *Guard) AdmitRequest(ctx context.Context, node string, command any) error {
	membership := g.membership.Load()
	if membership == nil {
		return fmt.Errorf("this node is starting")
	}
	err := g.checkRequest(ctx, *membership, node, command)
	if err != nil {
		g.recordRejection(node, err)
	}
	return err
}

// checkRequest checks the sender, the term and the content of a request, in that order.
func (g *Guard) checkRequest(ctx context.Context, m Membership, node string, command any) error {
	if err := g.checkSender(ctx, m, node, command); err != nil {
		return err
	}
	if term := termOf(command); isTermJump(term, m.CurrentTerm()) { //mutant:any-term-is-taken
		return fmt.Errorf("term %d is over %d ahead of term %d", term, maxTermJump, m.CurrentTerm())
	}
	if err := checkDecodable(command); err != nil {
		return err
	}
	if snapshot, ok := command.(*raft.InstallSnapshotRequest); ok {
		return checkSnapshotRequest(snapshot, m.CurrentTerm())
	}
	return nil
}

// MayBeVoter reports whether a node may be a voter. Only such a node may send large messages.
func (g *Guard) MayBeVoter(ctx context.Context, node string) bool {
	if m := g.membership.Load(); m != nil {
		switch (*m).Role(ctx, node) {
		case Voter, ConfirmedVoter, UnknownRole:
			return true
		case NonMember, Nonvoter:
		}
	}
	return false
}

// checkSnapshotRequest rejects a snapshot that Raft would read completely and then discard. Raft
// does nothing else while it reads one.
func checkSnapshotRequest(m *raft.InstallSnapshotRequest, current uint64) error {
	switch {
	case m.Term < current: //mutant:snapshot-read-for-nothing
		return fmt.Errorf("snapshot of term %d, which is over: the term is %d", m.Term, current)
	case m.Size < 0 || m.Size > maxSnapshot:
		return fmt.Errorf("snapshot of %d bytes: at most %d are taken", m.Size, int64(maxSnapshot))
	}
	return nil
}

// checkDecodable rejects an entry or configuration that would make Raft panic, and a command that this
// release cannot read. If the log contained such a command, the node would have to stop
// when it is committed, and could not start again.
func checkDecodable(command any) (err error) {
	defer func() {
		if p := recover(); p != nil {
			err = fmt.Errorf("message %T has a configuration that cannot be read: %v", command, p)
		}
	}()

	switch m := command.(type) {
	case *raft.InstallSnapshotRequest:
		_ = raft.DecodeConfiguration(m.Configuration)
	case *raft.AppendEntriesRequest:
		for _, entry := range m.Entries {
			switch entry.Type {
			case raft.LogConfiguration:
				_ = raft.DecodeConfiguration(entry.Data)
			case raft.LogCommand:
				if _, _, err := fsm.Decode(entry.Data); err != nil { //mutant:newer-entry-kept
					return fmt.Errorf("entry %d: %w", entry.Index, err)
				}
			case raft.LogNoop, raft.LogBarrier: //mutant:entries-of-any-type
			case raft.LogAddPeerDeprecated, raft.LogRemovePeerDeprecated:
				fallthrough
			default: // Raft panics at other types, or does not start again with them
				return fmt.Errorf("entry %d has type %d", entry.Index, entry.Type)
			}
		}
	}
	return nil
}

// checkSender rejects a message that names another node as its sender, or that comes from a
// node that is not a voter. A leader that was added while this node was away may send
// entries and snapshots, if the known voters confirm it.
func (*Guard) checkSender(ctx context.Context, m Membership, node string, command any) error {
	message, ok := command.(raft.WithRPCHeader)
	if !ok {
		return fmt.Errorf("message %T names no sender", command)
	}
	if id := string(message.GetRPCHeader().ID); id != node { //mutant:sender-not-compared
		return fmt.Errorf("message %T names node %q as its sender and comes from node %q", command, id, node)
	}

	switch m.Role(ctx, node) {
	case UnknownRole:
		// A single high term from a non-member would keep this node out for good.
		if !m.MayLead(ctx, node) { //mutant:new-node-hears-strangers
			return fmt.Errorf("message %T comes from node %q, which is not known as a voter", command, node)
		}
		fallthrough
	case Voter:
		if _, isTransfer := command.(*raft.TimeoutNowRequest); isTransfer && !m.IsLeader(node) { //mutant:leadership-handed-over-by-a-follower
			return fmt.Errorf("node %q hands over a leadership that it has not", node)
		}
		return nil
	case ConfirmedVoter:
		switch command.(type) {
		case *raft.AppendEntriesRequest, *raft.InstallSnapshotRequest:
			return nil
		}
	case NonMember, Nonvoter: //mutant:non-voters-send-raft
	}
	return fmt.Errorf("message %T comes from node %q, which is not a voter", command, node)
}

// CheckResponseTerm checks the term in a node's answer. Raft steps down at any higher term, even
// in the answer of a non-voter. That is necessary once in a while: a node can have begun an
// election, stopped and lost its vote. With its higher term, it takes no entries until
// another election.
func (g *Guard) CheckResponseTerm(ctx context.Context, node string, asked, term uint64) error {
	if term <= asked {
		return nil
	}
	m := g.membership.Load()
	var err error
	switch {
	case isTermJump(term, asked): //mutant:any-term-in-an-answer
		err = fmt.Errorf("the answer has term %d, over %d ahead of term %d", term, maxTermJump, asked)
	case m != nil && (*m).Role(ctx, node) == Nonvoter && !g.shouldStepDown(asked, time.Now()): //mutant:non-voters-depose
		err = fmt.Errorf("the answer has term %d after term %d, and the node is not a voter", term, asked)
	default:
		return nil
	}
	g.recordRejection(node, err)
	return err
}

// shouldStepDown reports whether the leader of a term steps down for a non-voter. That takes
// stepDownAfter from the first such answer in each term.
func (g *Guard) shouldStepDown(term uint64, now time.Time) bool {
	g.mu.Lock()
	defer g.mu.Unlock()
	if g.higherTerm.term != term {
		g.higherTerm.term = term
		g.higherTerm.since = now
	}
	return now.Sub(g.higherTerm.since) >= stepDownAfter //mutant:non-voter-ends-every-term
}

// isTermJump reports whether a term is further ahead than elections can explain.
func isTermJump(term, current uint64) bool { return term > current && term-current > maxTermJump }

func termOf(command any) uint64 {
	switch m := command.(type) {
	case *raft.AppendEntriesRequest:
		return m.Term
	case *raft.RequestVoteRequest:
		return m.Term
	case *raft.RequestPreVoteRequest:
		return m.Term
	case *raft.InstallSnapshotRequest:
		return m.Term
	}
	return 0
}

// recordRejection records a rejection. It logs only the first one of each node, because a node
// that can cause one can cause any number.
func (g *Guard) recordRejection(node string, err error) {
	g.mu.Lock()
	defer g.mu.Unlock()
	r, seen := g.refused[node]
	if !seen {
		if len(g.refused) == maxRefusedPeers {
			return
		}
		r = &RefusedPeer{Node: node}
		g.refused[node] = r
		g.logger.Warn("rejected Raft message", "peer", node, "error", err)
	}
	r.Reason = err.Error()
	r.At = time.Now()
	r.Count++
}

// RefusedPeers returns the rejected nodes, sorted by name.
func (g *Guard) RefusedPeers() []RefusedPeer {
	g.mu.Lock()
	defer g.mu.Unlock()
	all := make([]RefusedPeer, 0, len(g.refused))
	for _, r := range g.refused {
		all = append(all, *r)
	}
	slices.SortFunc(all, func(a, b RefusedPeer) int { return strings.Compare(a.Node, b.Node) })
	return all
}
