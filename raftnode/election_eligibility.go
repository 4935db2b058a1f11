package raftnode

import (
	"cmp"
	"context"
	"slices"
	"sync"
	"time"

	"github.com/hashicorp/raft"

	"github.com/lockstep-storage/lockstep/raftnode/internal/raftshim"
)

const (
	// confirmationTTL and denialTTL are how long this node relies on the voters' answer. A confirmed
	// leader soon brings the log, which settles the question. A rejected node may try
	// again and again, so its answer is kept as well.
	confirmationTTL = 30 * time.Second
	denialTTL       = 2 * time.Second
	// maxCachedAnswers limits how many answers this node remembers.
	maxCachedAnswers = 64
)

// membershipView tells the guard of the transport what this node knows about the others.
type membershipView struct{ *Node }

// Role implements [raftshim.Electorate].
func (e membershipView) Role(ctx context.Context, node string) raftshim.Role {
	return e.roleOf(ctx, node)
}

// CurrentTerm implements [raftshim.Electorate].
func (e membershipView) CurrentTerm() uint64 { return e.raft.CurrentTerm() }

// IsLeader implements [raftshim.Electorate].
func (e membershipView) IsLeader(node string) bool {
	leader, _ := e.leaderID()
	return leader == node
}

// MayLead implements [raftshim.Electorate]. Gossip must know the node, and most of the others
// must not deny that it is a voter. The first nodes of a deployment know no voters yet.
func (e membershipView) MayLead(ctx context.Context, node string) bool {
	_, known := e.peers.Peer(node)
	return known && e.answerCache.getOrAsk("leader "+node, func() bool { return !e.peersDenyVoter(ctx, node) })
}

// roleOf returns the role of a node. If this node does not know the other one as a
// voter, it asks the voters that it knows. Its own configuration may be out of date after
// an absence. Without the question, it could never accept the log from a leader that was
// added in the meantime.
func (n *Node) roleOf(ctx context.Context, node string) raftshim.Role {
	servers, err := n.servers()
	if err != nil {
		return raftshim.NonMember
	}
	if len(servers) == 0 || n.isJoining() { //mutant:old-configuration-hears-no-leader
		return raftshim.UnknownRole
	}
	is := raftshim.NonMember
	if i := slices.IndexFunc(servers, func(s raft.Server) bool { return string(s.ID) == node }); i >= 0 {
		if is = raftshim.Nonvoter; servers[i].Suffrage == raft.Voter {
			return raftshim.Voter
		}
	}
	if n.raft.State() != raft.Leader && n.answerCache.getOrAsk(node, func() bool { return n.votersConfirmVoter(ctx, node, servers) }) {
		return raftshim.ConfirmedVoter
	}
	return is
}

// membershipAnswer is what a node says about another one, and how far it has applied the log.
type membershipAnswer struct {
	Confirmed bool   `cbor:"1,keyasint,omitempty"`
	Index     uint64 `cbor:"2,keyasint"`
}

// handleVoter answers methodVoter.
func (n *Node) handleVoter(node string) (membershipAnswer, error) {
	servers, err := n.servers()
	return membershipAnswer{
		Confirmed: slices.ContainsFunc(servers, func(s raft.Server) bool { return string(s.ID) == node && s.Suffrage == raft.Voter }),
		Index:     n.raft.AppliedIndex(),
	}, err
}

// votersConfirmVoter asks the known voters whether a node is a voter now.
func (n *Node) votersConfirmVoter(ctx context.Context, node string, servers []raft.Server) bool {
	return n.askKnownVoters(ctx, node, servers, n.raft.AppliedIndex(), methodVoter, node)
}

// askKnownVoters asks the known voters about another node. It believes the answer of the voter
// that has applied the most, if that voter has applied the log up to an index.
func (n *Node) askKnownVoters(ctx context.Context, node string, servers []raft.Server, upTo uint64, method string, question any) bool {
	ctx, cancel := context.WithTimeout(ctx, n.cfg.Timing.rpcTimeout()/2)
	defer cancel()
	answers := make([]membershipAnswer, len(servers))
	var wg sync.WaitGroup
	for i, server := range servers {
		if id := string(server.ID); server.Suffrage == raft.Voter && id != n.cfg.ID && id != node {
			wg.Go(func() {
				if a, err := ask[membershipAnswer](ctx, n, id, method, question); err == nil {
					answers[i] = a
				}
			})
		}
	}
	wg.Wait()
	newest := slices.MaxFunc(answers, func(a, b membershipAnswer) int { return cmp.Compare(a.Index, b.Index) })
	return newest.Confirmed && newest.Index >= upTo
}

// answerCache caches the voters' answers about other nodes.
type answerCache struct {
	mu      sync.Mutex
	answers map[string]cachedAnswer
}

type cachedAnswer struct {
	voter bool
	until time.Time
}

// getOrAsk returns the cached answer about a node, or calls ask if that has expired.
func (v *answerCache) getOrAsk(node string, ask func() bool) bool {
	v.mu.Lock()
	was, ok := v.answers[node]
	v.mu.Unlock()
	if ok && time.Now().Before(was.until) {
		return was.voter
	}
	is := ask()
	v.mu.Lock()
	defer v.mu.Unlock()
	if v.answers == nil || len(v.answers) >= maxCachedAnswers {
		v.answers = map[string]cachedAnswer{}
	}
	until := time.Now().Add(denialTTL)
	if is {
		until = time.Now().Add(confirmationTTL)
	}
	v.answers[node] = cachedAnswer{is, until}
	return is
}
