package raftshim

import (
	"context"
	"io"
	"sync/atomic"
	"time"

	"github.com/hashicorp/raft"
)

// Transport is a transport that corrects how hashicorp/raft handles some messages of a
// leader:
//
//   - A late snapshot: Raft installs every snapshot that a leader of its term
//     sends, even after later entries. It would return to an older state, discard
//     the end of its log, and then panic when it looks for that end. So Transport
//     answers that the snapshot is installed if this node has applied all of it
//     (Ongaro and Ousterhout, section 7).
//   - A snapshot that reaches a candidate, see heartbeatBefore.
//   - Entries that follow an index inside a snapshot, see dropBefore.
//   - The first entries of a new node: Transport rejects them until the node's
//     membership is committed, see [NewTransport].
//   - A second transfer of leadership to a silent voter, see transfers.
type Transport struct {
	raft.Transport
	raft.WithPreVote
	Logs      raft.LogStore      // the log store that Raft must use
	Snapshots raft.SnapshotStore // the snapshot store that Raft must use

	// BeforeTransfer is called before this node makes another one the leader.
	BeforeTransfer func()

	Heartbeat      time.Duration // Raft's heartbeat timeout; default 1s
	HeartbeatGrace time.Duration // for how long a silent follower still counts as in contact, see heartbeats

	tail              *tailLog // the same as logs
	consumer          chan raft.RPC
	confirmMembership func(ctx context.Context, leader string) error
	votes             *Votes
	serving           atomic.Pointer[raft.Raft] // nil until Serve runs
	stopped           chan struct{}             // closed when Serve ends
	resigned          atomic.Bool

	campaign   campaign
	heartbeats heartbeats
	transfers  transfers
	announcer  announcer
	distances  distances
	pipelines  atomic.Int32 // that are open
}

// NewTransport wraps the transport and the stores of a Raft. The wrapper passes no
// message on until Serve runs. If confirmMembership returns an error, the node rejects its first
// entries with that error.
func NewTransport(
	t raft.Transport,
	logs raft.LogStore,
	snapshots raft.SnapshotStore,
	votes *Votes,
	confirmMembership func(ctx context.Context, leader string) error,
) *Transport {
	tail := &tailLog{LogStore: logs}
	p := &Transport{
		Transport:         t,
		Logs:              tail,
		Snapshots:         &verifiedSnapshots{snapshots, &tail.installing},
		tail:              tail,
		consumer:          make(chan raft.RPC),
		confirmMembership: confirmMembership,
		votes:             votes,
		BeforeTransfer:    func() {},
		announcer:         announcer{transport: t},
		stopped:           make(chan struct{}),
		Heartbeat:         time.Second,
	}
	p.WithPreVote, _ = t.(raft.WithPreVote)
	return p
}

// Consumer implements [raft.Transport].
func (p *Transport) Consumer() <-chan raft.RPC { return p.consumer }

// Close implements [raft.WithClose].
func (p *Transport) Close() error {
	if c, ok := p.Transport.(raft.WithClose); ok {
		return c.Close()
	}
	return nil
}

// TimeoutNow implements [raft.Transport]. Raft sends it to hand leadership over.
func (p *Transport) TimeoutNow(
	id raft.ServerID, target raft.ServerAddress, args *raft.TimeoutNowRequest, resp *raft.TimeoutNowResponse,
) error {
	p.BeforeTransfer()
	return p.Transport.TimeoutNow(id, target, args, resp)
}

// Serve passes messages on until ctx ends, one at a time like Raft itself. So while it
// examines one message, only earlier messages can change what r has applied.
func (p *Transport) Serve(ctx context.Context, r *raft.Raft) {
	p.serving.Store(r)
	defer close(p.stopped)
	stopAnnouncing := p.announcer.serve(r)
	defer stopAnnouncing()

	for {
		select {
		case rpc := <-p.Transport.Consumer():
			rejection := voteRejection(rpc.Command, r.CurrentTerm())
			if rejection == nil { // not a request for a vote
				p.handleRPC(ctx, rpc, r)
				continue
			}
			withheld := p.votes.voteUnlessWithheld(func() { p.handleRPC(ctx, rpc, r) })
			if withheld {
				rpc.Respond(rejection, nil)
			}
		case <-ctx.Done():
			return
		}
	}
}

// handleRPC passes one request on to Raft, with the corrections that [Transport] lists.
func (p *Transport) handleRPC(ctx context.Context, rpc raft.RPC, r *raft.Raft) {
	// A node with an empty log accepts entries only once its membership is committed.
	if leader, carries := carriesLog(rpc.Command); carries && r.LastIndex() == 0 {
		if err := p.confirmMembership(ctx, leader); err != nil {
			if rpc.Reader != nil {
				_, _ = io.Copy(io.Discard, rpc.Reader) // drains the content, so that the next message can follow
			}
			rpc.Respond(nil, err)
			return
		}
	}

	// Acknowledge a snapshot that this node has already applied, without installing it.
	install, isSnapshot := rpc.Command.(*raft.InstallSnapshotRequest)
	if isSnapshot && install.LastLogIndex <= r.AppliedIndex() { //mutant:snapshot-that-is-late
		_, err := io.Copy(io.Discard, rpc.Reader)
		rpc.Respond(&raft.InstallSnapshotResponse{
			RPCHeader: install.RPCHeader, Term: r.CurrentTerm(), Success: install.Term >= r.CurrentTerm(),
		}, err)
		return
	}

	// Before any other snapshot, make a candidate a follower, and protect the entries after it.
	if isSnapshot {
		p.callRaft(ctx, raft.RPC{Command: heartbeatBefore(install)}) //mutant:candidate-keeps-a-silent-leader
		p.tail.installing.Store(install.LastLogIndex)
		defer p.tail.installing.Store(0) //mutant:installing-for-ever
	}

	// Let Raft handle the request, and pass its response on.
	corrected := rpc
	if entries, ok := rpc.Command.(*raft.AppendEntriesRequest); ok {
		corrected.Command = p.correctAppendEntries(entries, r)
	}
	answer, answered := p.callRaft(ctx, corrected)
	if !answered {
		return
	}
	p.campaign.revokeRivalPreVote(rpc.Command, answer.Response, r)
	p.campaign.recordResponse(answer.Response, p.Heartbeat, r.ReloadableConfig().ElectionTimeout)
	rpc.RespChan <- answer
}

// callRaft gives Raft a message and waits for the answer until ctx ends.
func (p *Transport) callRaft(ctx context.Context, rpc raft.RPC) (answer raft.RPCResponse, answered bool) {
	answers := make(chan raft.RPCResponse, 1)
	rpc.RespChan = answers
	select {
	case p.consumer <- rpc:
	case <-ctx.Done():
		return answer, false
	}
	select {
	case answer = <-answers:
		return answer, true
	case <-ctx.Done():
		return answer, false
	}
}

// heartbeatBefore returns the heartbeat that Raft must receive before the snapshot m. A
// snapshot alone tells a candidate who the leader is, but leaves it a candidate. Only a
// follower forgets a lost leader. So after losing that leader, the candidate would refuse
// its vote to all others forever.
func heartbeatBefore(m *raft.InstallSnapshotRequest) *raft.AppendEntriesRequest {
	return &raft.AppendEntriesRequest{RPCHeader: m.RPCHeader, Term: m.Term}
}

// carriesLog reports whether a message would start an empty log, and returns its sender.
func carriesLog(command any) (leader string, carries bool) {
	switch m := command.(type) {
	case *raft.AppendEntriesRequest:
		return string(m.ID), len(m.Entries) > 0
	case *raft.InstallSnapshotRequest:
		return string(m.ID), true
	}
	return "", false
}

// correctAppendEntries corrects two faults of hashicorp/raft in what it does with a leader's entries.
//
// Invariant: every leader of this term or a later one has all entries that this node has
// applied (leader completeness). It may lack the entries after those. So this node must
// compare the latter with the leader's log before it commits them, and never needs to
// compare the former.
func (p *Transport) correctAppendEntries(m *raft.AppendEntriesRequest, r *raft.Raft) *raft.AppendEntriesRequest {
	if m.Term < r.CurrentTerm() {
		return m // from a deposed leader; Raft rejects it
	}
	corrected := *m
	commitOnlyCompared(&corrected)
	if m.PrevLogEntry != r.LastIndex() {
		if first, err := p.firstIndex(r); err == nil {
			dropBefore(first, &corrected)
		}
	}
	return &corrected
}

// commitOnlyCompared lowers the leader's commit index to the last entry in the message.
// Raft marks its own entries committed up to that index, but has compared only those in
// this message with the leader's log.
func commitOnlyCompared(m *raft.AppendEntriesRequest) {
	compared := m.PrevLogEntry + uint64(len(m.Entries))
	m.LeaderCommitIndex = min(m.LeaderCommitIndex, compared) //mutant:commit-not-compared
}

// firstIndex returns the index at which this node's log begins, or will begin if it is
// empty. Everything before it is applied.
func (p *Transport) firstIndex(r *raft.Raft) (uint64, error) {
	first, err := p.Logs.FirstIndex()
	if first == 0 {
		first = r.AppliedIndex() + 1 // the log is empty: the whole state came from a snapshot //mutant:entries-behind-a-snapshot
	}
	return first, err
}

// dropBefore drops the entries before first, together with the check of what they follow.
// Raft accepts entries only if they follow its last entry or one in its log, and rejects
// those that follow an index inside its snapshot. That happens when the answer to the
// first entries is lost, or when a new leader has an older snapshot. The leader then
// steps back entry by entry, sends its snapshot again, and repeats this without end.
func dropBefore(first uint64, m *raft.AppendEntriesRequest) {
	if m.PrevLogEntry < first {
		m.Entries = m.Entries[min(first-1-m.PrevLogEntry, uint64(len(m.Entries))):]
		m.PrevLogEntry = 0
		m.PrevLogTerm = 0
	}
}

// Resign ends this node's heartbeats for good, so that it steps down if it leads.
func (p *Transport) Resign() { p.resigned.Store(true) }
