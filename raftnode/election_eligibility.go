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
	// vouchedFor and deniedFor are how long this node relies on the voters' answer. A confirmed
	// leader soon brings the log, which settles the question. A rejected node may try
	// again and again, so its answer is kept as well.
	vouchedFor = 30 * time.Second
	deniedFor  = 2 * time.Second
	// maxVouches limits how many answers this node remembers.
	maxVouches = 64
)

// electorate tells the guard of the transport what this node knows about the others.
type electorate struct{ *Node }

// Standing implements [raftshim.Electorate].
func (e electorate) Standing(ctx context.Context, node string) raftshim.Standing {
	return e.standing(ctx, node)
}

// CurrentTerm implements [raftshim.Electorate].
func (e electorate) CurrentTerm() uint64 { return e.raft.CurrentTerm() }

// Leads implements [raftshim.Electorate].
func (e electorate) Leads(node string) bool {
	leader, _ := e.leaderID()
	return leader == node
}

// MayLead implements [raftshim.Electorate]. Gossip must know the node, and most of the others
// must not deny that it is a voter. The first nodes of a deployment know no voters yet.
func (e electorate) MayLead(ctx context.Context, node string) bool {
	_, known := e.peers.Peer(node)
	return known && e.vouches.of("leader "+node, func() bool { return !e.disowned(ctx, node) })
}

// standing returns the role of a node. If this node does not know the other one as a
// voter, it asks the voters that it knows. Its own configuration may be out of date after
// an absence. Without the question, it could never accept the log from a leader that was
// added in the meantime.
func (n *Node) standing(ctx context.Context, node string) raftshim.Standing {
	servers, err := n.servers()
	if err != nil {
		return raftshim.Stranger
	}
	if len(servers) == 0 || n.joining() { //mutant:old-configuration-hears-no-leader
		return raftshim.Unknown
	}
	is := raftshim.Stranger
	if i := slices.IndexFunc(servers, func(s raft.Server) bool { return string(s.ID) == node }); i >= 0 {
		if is = raftshim.Nonvoter; servers[i].Suffrage == raft.Voter {
			return raftshim.Voter
		}
	}
	if n.raft.State() != raft.Leader && n.vouches.of(node, func() bool { return n.vouch(ctx, node, servers) }) {
		return raftshim.VouchedVoter
	}
	return is
}

// testimony is what a node says about another one, and how far it has applied the log.
type testimony struct {
	Yes   bool   `cbor:"1,keyasint,omitempty"`
	Index uint64 `cbor:"2,keyasint"`
}

// isVoter answers methodVoter.
func (n *Node) isVoter(node string) (testimony, error) {
	servers, err := n.servers()
	return testimony{
		Yes:   slices.ContainsFunc(servers, func(s raft.Server) bool { return string(s.ID) == node && s.Suffrage == raft.Voter }),
		Index: n.raft.AppliedIndex(),
	}, err
}

// vouch asks the known voters whether a node is a voter now.
func (n *Node) vouch(ctx context.Context, node string, servers []raft.Server) bool {
	return n.testified(ctx, node, servers, n.raft.AppliedIndex(), methodVoter, node)
}

// testified asks the known voters about another node. It believes the answer of the voter
// that has applied the most, if that voter has applied the log up to an index.
func (n *Node) testified(ctx context.Context, node string, servers []raft.Server, upTo uint64, method string, question any) bool {
	ctx, cancel := context.WithTimeout(ctx, n.cfg.Timing.answerWithin()/2)
	defer cancel()
	answers := make([]testimony, len(servers))
	var wg sync.WaitGroup
	for i, server := range servers {
		if id := string(server.ID); server.Suffrage == raft.Voter && id != n.cfg.ID && id != node {
			wg.Go(func() {
				if a, err := ask[testimony](ctx, n, id, method, question); err == nil {
					answers[i] = a
				}
			})
		}
	}
	wg.Wait()
	newest := slices.MaxFunc(answers, func(a, b testimony) int { return cmp.Compare(a.Index, b.Index) })
	return newest.Yes && newest.Index >= upTo
}

// vouches caches the voters' answers about other nodes.
type vouches struct {
	mu   sync.Mutex
	said map[string]vouchsafed
}

type vouchsafed struct {
	voter bool
	until time.Time
}

// of returns the cached answer about a node, or calls ask if that has expired.
func (v *vouches) of(node string, ask func() bool) bool {
	v.mu.Lock()
	was, ok := v.said[node]
	v.mu.Unlock()
	if ok && time.Now().Before(was.until) {
		return was.voter
	}
	is := ask()
	v.mu.Lock()
	defer v.mu.Unlock()
	if v.said == nil || len(v.said) >= maxVouches {
		v.said = map[string]vouchsafed{}
	}
	until := time.Now().Add(deniedFor)
	if is {
		until = time.Now().Add(vouchedFor)
	}
	v.said[node] = vouchsafed{is, until}
	return is
}
