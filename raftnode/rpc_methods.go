package raftnode

import (
	"context"
	"fmt"
	"time"

	"github.com/fxamacker/cbor/v2"

	"github.com/lockstep-storage/lockstep/fsm"
	"github.com/lockstep-storage/lockstep/raftnode/internal/lease"
	"github.com/lockstep-storage/lockstep/raftnode/internal/roster"
)

// The questions that nodes ask each other. A node never forwards a question. If only the
// leader can answer, other nodes return an error.
const (
	methodApply         = "apply"          // commit a command
	methodApplyAll      = "apply-all"      // commit several commands
	methodLease         = "lease"          // grant a service a lease
	methodLeaseAll      = "lease-all"      // grant several services a lease
	methodGiveBack      = "give-back"      // end the wait for a service that has stopped
	methodTerm          = "term"           // which Raft term is this node in?
	methodRead          = "read"           // which index must a linearizable read wait for?
	methodPresence      = "presence"       // which services hold leases?
	methodApplied       = "applied"        // how far has this node applied the log?
	methodRemove        = "remove"         // remove a node from the deployment
	methodRemoveService = "remove-service" // remove a service
	methodSpace         = "space"          // how much disk space does this node have?
	methodPeer          = "peer"           // is the membership of a node committed?
	methodWho           = "who"            // who is this node, and where?
	methodVoter         = "voter"          // is a node a voter?
	methodDirectory     = "directory"      // has a node registered a data directory?
	methodVote          = "vote"           // let a node vote, or take its vote
	methodLead          = "lead"           // make a node the leader
	methodFinalize      = "finalize"       // finalize a log format
	methodAdd           = "add"            // look for a new node at an address
	methodAutopilot     = "autopilot"      // which rules for votes and members does this node's configuration have?
)

type applyAnswer struct {
	Index   uint64       `cbor:"1,keyasint"`
	Refusal *fsm.Refusal `cbor:"2,keyasint,omitempty"`
}

// leaseQuestion requests a lease with the timing in the member's own configuration. The
// leader must know how long the member will really serve, which its own configuration
// does not tell.
type leaseQuestion struct {
	Host       string        `cbor:"1,keyasint"`
	Node       string        `cbor:"2,keyasint"`
	Duration   time.Duration `cbor:"3,keyasint"`
	Kill       time.Duration `cbor:"4,keyasint"`
	ClockError float64       `cbor:"5,keyasint,omitempty"`
	Cluster    string        `cbor:"6,keyasint,omitempty"` // the cluster in the service's configuration
	Applied    uint64        `cbor:"7,keyasint,omitempty"` // how far the member's node has applied the log
	Holder     uint64        `cbor:"8,keyasint,omitempty"` // identifies the process that asks; 0 from earlier releases
}

// leaseReturn gives a lease back to the leader of a term.
type leaseReturn struct {
	Host   string `cbor:"1,keyasint"`
	Holder uint64 `cbor:"2,keyasint"`
	Term   uint64 `cbor:"3,keyasint"`
}

func (q leaseQuestion) span() time.Duration {
	return LeaseTiming{Duration: q.Duration, Kill: q.Kill, ClockError: q.ClockError}.Span()
}

// check rejects durations that make no lease.
func (q leaseQuestion) check() error {
	if q.Duration > 0 && q.Kill >= 0 && q.ClockError >= 0 && q.ClockError <= lease.MaxClockError {
		return nil
	}
	return &fsm.Refusal{
		Code: fsm.ErrInvalid, Field: "lease", Value: fmt.Sprintf("%v, %v, %v", q.Duration, q.Kill, q.ClockError),
		Message: fmt.Sprintf("invalid lease request: duration %v, kill %v, clock_error %v", q.Duration, q.Kill, q.ClockError),
	}
}

type indexAnswer struct {
	Index uint64 `cbor:"1,keyasint"`
}

// appliedAnswer says how far a node has applied the log, and which leader it follows. In
// an idle deployment, the index alone does not show that a node gets no entries.
type appliedAnswer struct {
	Index  uint64 `cbor:"1,keyasint"`
	Leader string `cbor:"2,keyasint,omitempty"`
}

// termQuestion asks for a node's term. The leader of that term may also ask it to withhold
// its vote for a time.
type termQuestion struct {
	Term     uint64        `cbor:"1,keyasint,omitempty"`
	Withhold time.Duration `cbor:"2,keyasint,omitempty"`
	For      lease.Purpose `cbor:"3,keyasint,omitzero"`
	Inherits bool          `cbor:"4,keyasint,omitempty"` // a new leader wants to know about earlier leases
}

// termAnswer contains a node's Raft term, and its data directory. The directory shows
// whether the node may have forgotten votes.
type termAnswer struct {
	Term      uint64        `cbor:"1,keyasint"`
	Directory fsm.Directory `cbor:"2,keyasint"`
	Withheld  bool          `cbor:"3,keyasint,omitempty"` // it withholds its vote for that time
	Quiet     time.Duration `cbor:"4,keyasint,omitempty"` // it has confirmed no earlier term for at least this long
	Leases    *lease.Quiet  `cbor:"5,keyasint,omitempty"` // the same by service, if the leader inherits; nil from earlier releases
}

// Answer answers a question from another node. The name of that node, from, comes from
// its certificate, or from the request if nodes have no certificates. A node may ask only
// on its own behalf. Answer must handle any body safely. It returns [fsm.ErrNotLeader] if
// only the leader can answer.
func (n *Node) Answer(ctx context.Context, from, method string, body []byte) ([]byte, error) {
	if n.cfg.watch.Dead() {
		// The node may be unable to save what its answer would promise.
		return nil, fmt.Errorf("the disk of node %s does not answer: %w", n.cfg.ID, fsm.ErrNotLeader)
	}
	if method != methodWho && method != methodPeer && method != methodVoter { // a node that joins asks these //mutant:strangers-ask
		if err := n.MayAsk(from); err != nil {
			return nil, err
		}
	}
	switch method {
	case methodApply:
		return answer(n.apply(ctx, from, body))
	case methodApplyAll:
		return answerTo(body, func(entries [][]byte) ([]applyOutcome, error) { return n.applyAll(ctx, from, entries) })
	case methodLease:
		return answerTo(body, func(q leaseQuestion) (indexAnswer, error) { return n.grantTo(ctx, from, q) })
	case methodLeaseAll:
		return answerTo(body, func(all []leaseQuestion) ([]leaseOutcome, error) { return n.grantAll(ctx, from, all) })
	case methodGiveBack:
		return answerTo(body, func(r leaseReturn) (struct{}, error) { return struct{}{}, n.takeBack(from, r) })
	case methodTerm:
		return answerTo(body, func(q termQuestion) (termAnswer, error) { return n.term(from, q), nil })
	case methodRead:
		return answerTo(body, func(is termAnswer) (indexAnswer, error) { return n.readIndex(ctx, reader{from, is}) })
	case methodPresence:
		return answerTo(body, func(is termAnswer) (presenceAnswer, error) { return n.presence(ctx, reader{from, is}) })
	case methodSpace:
		return answer(n.space(), nil)
	case methodAutopilot:
		return answer(n.cfg.autopilot(), nil)
	case methodApplied:
		leader, _ := n.leaderID()
		return answer(appliedAnswer{n.raft.AppliedIndex(), leader}, nil)
	case methodWho:
		return answerTo(body, func(q whoQuestion) (roster.Answer, error) { return n.answerWho(from, q), nil })
	case methodVoter:
		return answerTo(body, func(id string) (testimony, error) { return n.isVoter(id) })
	case methodDirectory:
		return answerTo(body, func(q directoryQuestion) (testimony, error) { return n.hasDirectory(q), nil })
	case methodPeer:
		return answerTo(body, func(q peerQuestion) (struct{}, error) {
			if err := requireSelf(from, q.Node); err != nil {
				return struct{}{}, err
			}
			return struct{}{}, n.committedPeer(ctx, q)
		})
	case methodRemoveService, methodVote, methodLead, methodFinalize, methodRemove, methodAdd:
		return n.answerOperator(ctx, from, method, body)
	}
	// A newer release may ask questions that this one does not know. ErrNotFound would be
	// wrong here, because the other node could take it for the answer to its question.
	return nil, fmt.Errorf("method %q is not known to this release: %w", method, fsm.ErrInvalid)
}

// answerOperator answers the questions that an operator's commands cause.
func (n *Node) answerOperator(ctx context.Context, from, method string, body []byte) ([]byte, error) {
	var err error
	p := n.proposer(from)
	n.View(func(s *fsm.State) { err = s.SpeaksForUsers(p) })
	if err != nil {
		return nil, err
	}
	switch method {
	case methodRemoveService:
		return answerTo(body, func(q removalQuestion) (struct{}, error) { return struct{}{}, n.removeService(ctx, q) })
	case methodVote:
		return answerTo(body, func(q voteWish) (struct{}, error) { return struct{}{}, n.setVote(ctx, q) })
	case methodLead:
		return answerTo(body, func(id string) (struct{}, error) { return struct{}{}, n.yield(ctx, id) })
	case methodAdd:
		return answerTo(body, func(address string) (string, error) { return n.addPeer(ctx, address) })
	case methodFinalize:
		return answerTo(body, func(format uint8) (indexAnswer, error) { return n.finalize(ctx, format) })
	default: // methodRemove
		return answerTo(body, func(q nodeRemoval) (struct{}, error) { return struct{}{}, n.removePeer(ctx, q) })
	}
}

func answer[A any](a A, err error) ([]byte, error) {
	if err != nil {
		return nil, err
	}
	return cbor.Marshal(a)
}

func answerTo[Q, A any](body []byte, fn func(Q) (A, error)) ([]byte, error) {
	var q Q
	if err := cbor.Unmarshal(body, &q); err != nil {
		return nil, fmt.Errorf("question: %w: %w", fsm.ErrInvalid, err)
	}
	return answer(fn(q))
}

// askLeader asks the leader, which may be this node. It gives up when this node learns of
// a new leader, because the old one may never answer.
func askLeader[A any](ctx context.Context, n *Node, method string, question any) (answer A, err error) {
	ctx, cancel := n.underLeader(ctx)
	defer cancel()
	id, ok := n.leaderID()
	if !ok {
		return answer, fsm.ErrNotLeader
	}
	return ask[A](ctx, n, id, method, question)
}

// tellLeader sends a request whose answer is empty. It retries through elections.
func (n *Node) tellLeader(ctx context.Context, method string, request any) error {
	return n.retry(ctx, func() error {
		_, err := askLeader[struct{}](ctx, n, method, request)
		return err
	})
}

// ask sends a question to a node and decodes the answer. It sends a []byte, which is an
// encoded log entry, without encoding it again.
func ask[A any](ctx context.Context, n *Node, id, method string, question any) (A, error) {
	var a A
	var raw []byte
	body, encoded := question.([]byte)
	var err error
	if !encoded {
		if body, err = cbor.Marshal(question); err != nil {
			return a, fmt.Errorf("encode %s: %w", method, err)
		}
	}
	if id == n.cfg.ID {
		raw, err = n.Answer(ctx, id, method, body)
	} else {
		address, ok := n.addressOf(id)
		if !ok {
			return a, fmt.Errorf("the address of node %q is not known: %w", id, fsm.ErrNotLeader)
		}
		raw, err = n.asker.Ask(ctx, id, address, method, body)
	}
	if err != nil {
		return a, fmt.Errorf("ask %s of %s: %w", method, id, err)
	}
	if err := cbor.Unmarshal(raw, &a); err != nil {
		return a, fmt.Errorf("answer of %s to %s: %w", id, method, err)
	}
	return a, nil
}

// addressOf returns the host:port of a node's API. It prefers the address that the node
// has proved, then the registered one, and uses gossip only as a last resort.
func (n *Node) addressOf(id string) (address string, ok bool) {
	if proof, ok := n.roster.Proven(id); ok {
		return proof.Meta.API, true
	}
	if address = n.registeredAPI(id); address != "" {
		return address, true
	}
	p, ok := n.peers.Peer(id)
	return p.Meta.API, ok && p.Meta.API != ""
}

// leaderID returns the id of the leader, if known. It ignores this node while its disk
// hangs, because Raft may still report it as the leader.
func (n *Node) leaderID() (string, bool) {
	_, id := n.raft.LeaderWithID()
	if string(id) == n.cfg.ID && n.cfg.watch.Dead() {
		return "", false
	}
	return string(id), id != ""
}
