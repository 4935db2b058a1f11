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

// The RPC methods that nodes call on each other's API. A node never forwards a call. If only the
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
	methodAutopilot     = "autopilot"      // which autopilot rules does this node's configuration have?
)

type applyResponse struct {
	Index   uint64       `cbor:"1,keyasint"`
	Refusal *fsm.Refusal `cbor:"2,keyasint,omitempty"`
}

// leaseRequest requests a lease with the timing in the member's own configuration. The
// leader must know how long the member will really serve, which its own configuration
// does not tell.
type leaseRequest struct {
	Host       string        `cbor:"1,keyasint"`
	Node       string        `cbor:"2,keyasint"`
	Duration   time.Duration `cbor:"3,keyasint"`
	Kill       time.Duration `cbor:"4,keyasint"`
	ClockError float64       `cbor:"5,keyasint,omitempty"`
	Cluster    string        `cbor:"6,keyasint,omitempty"` // the cluster in the service's configuration
	Applied    uint64        `cbor:"7,keyasint,omitempty"` // how far the member's node has applied the log
	Holder     uint64        `cbor:"8,keyasint,omitempty"` // identifies the process that asks
}

// leaseReturn gives a lease back to the leader of a term.
type leaseReturn struct {
	Host   string `cbor:"1,keyasint"`
	Holder uint64 `cbor:"2,keyasint"`
	Term   uint64 `cbor:"3,keyasint"`
}

func (q leaseRequest) span() time.Duration {
	return LeaseTiming{Duration: q.Duration, Kill: q.Kill, ClockError: q.ClockError}.Span()
}

// check rejects durations that make no lease.
func (q leaseRequest) check() error {
	if q.Duration > 0 && q.Kill >= 0 && q.ClockError >= 0 && q.ClockError <= lease.MaxClockError {
		return nil
	}
	return &fsm.Refusal{
		Code:  fsm.ErrInvalid,
		Field: "lease",
		Value: fmt.Sprintf("%v, %v, %v", q.Duration, q.Kill, q.ClockError),
		Message: fmt.Sprintf("invalid lease request: duration %v, kill %v, clock_error %v",
			q.Duration, q.Kill, q.ClockError),
	}
}

type indexResponse struct {
	Index uint64 `cbor:"1,keyasint"`
}

// appliedResponse says how far a node has applied the log, and which leader it follows. In
// an idle deployment, the index alone does not show that a node gets no entries.
type appliedResponse struct {
	Index  uint64 `cbor:"1,keyasint"`
	Leader string `cbor:"2,keyasint,omitempty"`
}

// termRequest asks for a node's term. The leader of that term may also ask it to withhold
// its vote for a time.
type termRequest struct {
	Term     uint64        `cbor:"1,keyasint,omitempty"`
	Withhold time.Duration `cbor:"2,keyasint,omitempty"`
	Scope    lease.Scope   `cbor:"3,keyasint,omitzero"`
	Inherits bool          `cbor:"4,keyasint,omitempty"` // a new leader wants to know about earlier leases
}

// termResponse contains a node's Raft term, and its data directory. The directory shows
// whether the node may have forgotten votes.
type termResponse struct {
	Term      uint64        `cbor:"1,keyasint"`
	Directory fsm.Directory `cbor:"2,keyasint"`
	Withheld  bool          `cbor:"3,keyasint,omitempty"` // the node withholds its vote for the requested time

	// EarlierTermAge is a lower bound of the time since the node last confirmed an earlier term.
	EarlierTermAge time.Duration `cbor:"4,keyasint,omitempty"`

	// Leases has such times by service. It is nil unless the request has Inherits.
	Leases *lease.ConfirmationAges `cbor:"5,keyasint,omitempty"`
}

// Answer answers a question from another node. The name of that node, from, comes from
// its certificate, or from the request if nodes have no certificates. A node may ask only
// on its own behalf. Answer must handle any body safely. It returns [fsm.ErrNotLeader] if
// only the leader can answer.
func (n *Node) Answer(ctx context.Context, from, method string, body []byte) ([]byte, error) {
	if n.cfg.watch.Unusable() {
		// The node may be unable to save what its answer would promise.
		return nil, fmt.Errorf("the disk of node %s does not answer: %w", n.cfg.ID, fsm.ErrNotLeader)
	}

	// Only members may call a method, except for the three that a joining node needs.
	if method != methodWho && method != methodPeer && method != methodVoter { //mutant:strangers-ask
		if err := n.MayAsk(from); err != nil {
			return nil, err
		}
	}

	switch method {
	case methodApply:
		return encodeResponse(n.apply(ctx, from, body))
	case methodApplyAll:
		return handleRequest(body, func(entries [][]byte) ([]applyOutcome, error) {
			return n.handleApplyBatch(ctx, from, entries)
		})
	case methodLease:
		return handleRequest(body, func(q leaseRequest) (indexResponse, error) { return n.handleLease(ctx, from, q) })
	case methodLeaseAll:
		return handleRequest(body, func(all []leaseRequest) ([]leaseOutcome, error) {
			return n.handleLeaseBatch(ctx, from, all)
		})
	case methodGiveBack:
		return handleRequest(body, func(r leaseReturn) (struct{}, error) {
			return struct{}{}, n.handleLeaseReturn(from, r)
		})
	case methodTerm:
		return handleRequest(body, func(q termRequest) (termResponse, error) { return n.handleTerm(from, q), nil })
	case methodRead:
		return handleRequest(body, func(term termResponse) (indexResponse, error) {
			return n.readIndex(ctx, readRequester{from, term})
		})
	case methodPresence:
		return handleRequest(body, func(term termResponse) (presenceResponse, error) {
			return n.handlePresence(ctx, readRequester{from, term})
		})
	case methodSpace:
		return encodeResponse(n.diskSpace(), nil)
	case methodAutopilot:
		return encodeResponse(n.cfg.autopilot(), nil)
	case methodApplied:
		leader, _ := n.leaderID()
		return encodeResponse(appliedResponse{n.raft.AppliedIndex(), leader}, nil)
	case methodWho:
		return handleRequest(body, func(q identityRequest) (roster.Response, error) {
			return n.handleIdentity(from, q), nil
		})
	case methodVoter:
		return handleRequest(body, func(id string) (membershipAnswer, error) { return n.handleVoter(id) })
	case methodDirectory:
		return handleRequest(body, func(q directoryRequest) (membershipAnswer, error) {
			return n.handleDirectory(q), nil
		})
	case methodPeer:
		return handleRequest(body, func(q membershipRequest) (struct{}, error) {
			if err := requireSelf(from, q.Node); err != nil {
				return struct{}{}, err
			}
			return struct{}{}, n.checkMembershipCommitted(ctx, q)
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
		return handleRequest(body, func(q serviceRemoval) (struct{}, error) {
			return struct{}{}, n.removeService(ctx, q)
		})
	case methodVote:
		return handleRequest(body, func(q voteChange) (struct{}, error) { return struct{}{}, n.setVote(ctx, q) })
	case methodLead:
		return handleRequest(body, func(id string) (struct{}, error) { return struct{}{}, n.handleTransfer(ctx, id) })
	case methodAdd:
		return handleRequest(body, func(address string) (string, error) { return n.addPeer(ctx, address) })
	case methodFinalize:
		return handleRequest(body, func(format uint8) (indexResponse, error) { return n.finalize(ctx, format) })
	default: // methodRemove
		return handleRequest(body, func(q nodeRemoval) (struct{}, error) { return struct{}{}, n.removePeer(ctx, q) })
	}
}

// encodeResponse encodes the result of a handler.
func encodeResponse[A any](a A, err error) ([]byte, error) {
	if err != nil {
		return nil, err
	}
	return cbor.Marshal(a)
}

// handleRequest decodes a request, calls its handler fn, and encodes the response.
func handleRequest[Q, A any](body []byte, fn func(Q) (A, error)) ([]byte, error) {
	var q Q
	if err := cbor.Unmarshal(body, &q); err != nil {
		return nil, fmt.Errorf("question: %w: %w", fsm.ErrInvalid, err)
	}
	return encodeResponse(fn(q))
}

// askLeader asks the leader, which may be this node. It gives up when this node learns of
// a new leader, because the old one may never answer.
func askLeader[A any](ctx context.Context, n *Node, method string, request any) (answer A, err error) {
	ctx, cancel := n.untilLeaderChanges(ctx)
	defer cancel()
	id, ok := n.leaderID()
	if !ok {
		return answer, fsm.ErrNotLeader
	}
	return ask[A](ctx, n, id, method, request)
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
func ask[A any](ctx context.Context, n *Node, id, method string, request any) (A, error) {
	var a A
	var raw []byte
	body, encoded := request.([]byte)
	var err error
	if !encoded {
		if body, err = cbor.Marshal(request); err != nil {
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
	if proof, ok := n.roster.Verified(id); ok {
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
	if string(id) == n.cfg.ID && n.cfg.watch.Unusable() {
		return "", false
	}
	return string(id), id != ""
}
