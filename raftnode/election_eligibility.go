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

// When may a node vote?
//
// Raft grants one vote per term, to a candidate whose log is up to date. In addition, a vote
// is cast and counted only if all of these conditions hold:
//
//  1. The node is a voter in the candidate's Raft configuration. Apart from the nodes that
//     bootstrap a deployment, every node joins as a non-voter. The leader promotes it after it
//     has caught up, if the deployment needs another voter (membership.Step).
//  2. The node runs on its registered data directory, if it has registered one. An emptied
//     directory or an older copy has forgotten votes, so the node could vote twice in a term.
//     The candidate checks this when it connects (roster.Directories.Check).
//  3. The node knows the candidate as a voter, too (roleOf, applied by raftshim.Guard). A node
//     that is still joining has no current configuration, and asks its peers instead (MayLead).
//  4. Since its start, the node has probed its peers, and none has reported a recovery of the
//     deployment without this node (isRaftAllowed).
//  5. The node is not withholding its vote for a leader's read lease. It also withholds its vote
//     for a moment after each start (raftshim.Votes).
//  6. The node has not muted its Raft transport because its disk hangs or has failed (disk.Watch).
//
// A node that is still joining may vote, but starts no election. See election_joining.go.

const (
	// confirmationTTL is how long this node caches a positive answer about another node. A
	// confirmed leader soon replicates the log, which makes the answer unnecessary.
	confirmationTTL = 30 * time.Second
	// denialTTL is how long it caches a negative answer, because a rejected node keeps retrying.
	denialTTL = 2 * time.Second
	// maxCachedAnswers limits how many answers this node caches.
	maxCachedAnswers = 64
)

// membershipView tells [raftshim.Guard] what this node knows about the other nodes.
type membershipView struct{ *Node }

// Role implements [raftshim.Membership].
func (v membershipView) Role(ctx context.Context, node string) raftshim.Role {
	return v.roleOf(ctx, node)
}

// CurrentTerm implements [raftshim.Membership].
func (v membershipView) CurrentTerm() uint64 { return v.raft.CurrentTerm() }

// IsLeader implements [raftshim.Membership].
func (v membershipView) IsLeader(node string) bool {
	leader, _ := v.leaderID()
	return leader == node
}

// MayLead implements [raftshim.Membership]. Gossip must list the node, and the peers must not
// deny that it is a voter. It requires no confirmation, because the first nodes of a deployment
// know no voters yet.
func (v membershipView) MayLead(ctx context.Context, node string) bool {
	if _, listed := v.peers.Peer(node); !listed {
		return false
	}
	return v.answerCache.getOrAsk("leader "+node, func() bool { return !v.peersDenyVoter(ctx, node) })
}

// roleOf returns the role of another node, which decides the Raft RPCs that it may send.
func (n *Node) roleOf(ctx context.Context, node string) raftshim.Role {
	servers, err := n.servers()
	if err != nil {
		return raftshim.NonMember
	}
	if len(servers) == 0 || n.isJoining() { //mutant:old-configuration-hears-no-leader
		return raftshim.UnknownRole
	}
	if hasVoter(servers, node) {
		return raftshim.Voter
	}

	// A follower's configuration may be out of date after downtime. Without asking the voters
	// that it knows, it could never accept the log from a leader that was added in the meantime.
	if n.raft.State() != raft.Leader {
		confirmed := n.answerCache.getOrAsk(node, func() bool { return n.votersConfirmVoter(ctx, node, servers) })
		if confirmed {
			return raftshim.ConfirmedVoter
		}
	}

	if hasServer(servers, node) {
		return raftshim.Nonvoter
	}
	return raftshim.NonMember
}

// membershipAnswer is the response to methodVoter and methodDirectory.
type membershipAnswer struct {
	Confirmed bool   `cbor:"1,keyasint,omitempty"` // the node is a voter, or has registered the directory
	Index     uint64 `cbor:"2,keyasint"`           // the applied index of the node that responds
}

// handleVoter handles methodVoter: is a node a voter in this node's configuration?
func (n *Node) handleVoter(node string) (membershipAnswer, error) {
	servers, err := n.servers()
	return membershipAnswer{Confirmed: hasVoter(servers, node), Index: n.raft.AppliedIndex()}, err
}

// votersConfirmVoter asks the known voters whether a node is a voter now.
func (n *Node) votersConfirmVoter(ctx context.Context, node string, servers []raft.Server) bool {
	return n.askKnownVoters(ctx, node, servers, n.raft.AppliedIndex(), methodVoter, node)
}

// askKnownVoters sends a request about a node to all voters but this node and that one. Only
// the answer with the highest applied index counts, and only if that is at least minIndex.
func (n *Node) askKnownVoters(
	ctx context.Context, node string, servers []raft.Server, minIndex uint64, method string, request any,
) (confirmed bool) {
	ctx, cancel := context.WithTimeout(ctx, n.cfg.Timing.rpcTimeout()/2)
	defer cancel()

	answers := make([]membershipAnswer, len(servers))
	var wg sync.WaitGroup
	for i, server := range servers {
		id := string(server.ID)
		if server.Suffrage != raft.Voter || id == n.cfg.ID || id == node {
			continue
		}
		wg.Go(func() {
			if answer, err := ask[membershipAnswer](ctx, n, id, method, request); err == nil {
				answers[i] = answer
			}
		})
	}
	wg.Wait()

	newest := slices.MaxFunc(answers, func(a, b membershipAnswer) int { return cmp.Compare(a.Index, b.Index) })
	return newest.Confirmed && newest.Index >= minIndex
}

// answerCache caches what the peers have answered about other nodes. The zero value is empty.
type answerCache struct {
	mu      sync.Mutex
	answers map[string]cachedAnswer
}

type cachedAnswer struct {
	confirmed bool
	expires   time.Time
}

// getOrAsk returns the cached answer for a key. If it is missing or has expired, getOrAsk
// calls askPeers, without holding the lock, and caches the result.
func (c *answerCache) getOrAsk(key string, askPeers func() bool) bool {
	c.mu.Lock()
	cached, ok := c.answers[key]
	c.mu.Unlock()
	if ok && time.Now().Before(cached.expires) {
		return cached.confirmed
	}

	confirmed := askPeers()
	ttl := denialTTL
	if confirmed {
		ttl = confirmationTTL
	}

	c.mu.Lock()
	defer c.mu.Unlock()
	if c.answers == nil || len(c.answers) >= maxCachedAnswers {
		c.answers = map[string]cachedAnswer{}
	}
	c.answers[key] = cachedAnswer{confirmed: confirmed, expires: time.Now().Add(ttl)}
	return confirmed
}
