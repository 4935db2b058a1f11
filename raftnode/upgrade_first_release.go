package raftnode

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"

	"github.com/hashicorp/raft"

	"github.com/lockstep-storage/lockstep/fsm"
	"github.com/lockstep-storage/lockstep/raftnode/internal/gossip"
	"github.com/lockstep-storage/lockstep/raftnode/internal/identity"
)

// Nodes of the first release, df4a9ef, accept Raft messages of this one, but cannot work with
// it. This file keeps the two apart. A node counts as one of that release only if its API rejects
// methodWho as unknown. Over TLS, no other node can forge that response.

// firstReleaseError names nodes that run the first release, as the reason why this one stops.
type firstReleaseError struct{ nodes []string }

// Error implements error.
func (e *firstReleaseError) Error() string {
	return fmt.Sprintf("the release 0.1.0 runs on %s, and all nodes must stop for this upgrade: "+
		"stop every agent, and then start each with this release; see docs/upgrade.md", strings.Join(e.nodes, ", "))
}

// Is makes the node stop as if the others had refused it.
func (*firstReleaseError) Is(target error) bool { return target == errExpelled }

// requestIdentity asks a node for its identity. The error is [identity.ErrFirstRelease] if the node does
// not know the question.
func requestIdentity(ctx context.Context, asker Asker, node, address string, request []byte) ([]byte, error) {
	answer, err := asker.Ask(ctx, node, address, methodWho, request)
	if errors.Is(err, fsm.ErrInvalid) && strings.Contains(err.Error(), `method "who" is not known to this release`) {
		return nil, identity.ErrFirstRelease
	}
	return answer, err
}

// checkSeedsForFirstRelease returns an error if the seeds lead to a running node of the first release. It
// needs no data directory, and leaves no trace at the other nodes.
func checkSeedsForFirstRelease(ctx context.Context, place Place, cfg Config) error {
	var mu sync.Mutex
	var first []string
	var wg sync.WaitGroup
	ask := func(p identity.Peer) {
		ctx, cancel := context.WithTimeout(ctx, 2*cfg.Timing.rpcTimeout())
		defer cancel()
		if _, err := requestIdentity(ctx, cfg.Asker, p.ID, p.Meta.API, nil); errors.Is(err, identity.ErrFirstRelease) {
			mu.Lock()
			defer mu.Unlock()
			first = append(first, p.ID)
		}
	}
	for _, seed := range place.Seeds {
		wg.Go(func() {
			// The error is ignored, because gossip later reports a seed that is down.
			listed, _ := gossip.FirstRelease(ctx, seed, cfg.Deployment, place.GossipKeys)
			for _, p := range listed {
				if p.ID != cfg.ID {
					wg.Go(func() { ask(p) })
				}
			}
		})
	}
	wg.Wait()
	if len(first) == 0 {
		return nil
	}
	slices.Sort(first)
	return &firstReleaseError{slices.Compact(first)}
}

// mayRunFirstRelease reports whether the first release has registered a peer, and no later one has
// answered in its name since.
func (n *Node) mayRunFirstRelease(id string) bool {
	_, proven := n.roster.Verified(id)
	return !proven && n.cfg.directories.Registration(id).Format == 1
}

// checkPeersForFirstRelease returns an error if a peer runs the first release. It finds peers that no seed
// leads to.
func (n *Node) checkPeersForFirstRelease(ctx context.Context) error {
	servers, err := n.servers()
	if err != nil {
		return err
	}
	n.probeAll(ctx, slices.DeleteFunc(slices.Clone(servers), func(s raft.Server) bool {
		return !n.mayRunFirstRelease(string(s.ID))
	}))
	if first := n.firstReleasePeers(servers); len(first) > 0 {
		return &firstReleaseError{first}
	}
	return nil
}

// firstReleasePeers returns the peers that run the first release, and were never upgraded.
func (n *Node) firstReleasePeers(servers []raft.Server) (first []string) {
	for _, s := range servers {
		if id := string(s.ID); n.roster.RunsFirstRelease(id) && n.mayRunFirstRelease(id) {
			first = append(first, id)
		}
	}
	return first
}

// outnumberedByFirstRelease reports whether this node must stop, because most of the other voters
// have since started with the first release. It then records the reason. A minority that an
// operator forgot to upgrade stops no node.
func (n *Node) outnumberedByFirstRelease(servers []raft.Server) (stop bool) {
	others := slices.DeleteFunc(slices.Clone(servers), func(s raft.Server) bool {
		return s.Suffrage != raft.Voter || string(s.ID) == n.cfg.ID
	})
	first := n.firstReleasePeers(others)
	if 2*len(first) <= len(others) {
		return false
	}
	n.expelled.mu.Lock()
	defer n.expelled.mu.Unlock()
	n.expelled.why = &firstReleaseError{first}
	return true
}

// checkPeerRelease rejects a Raft connection with a peer that may run the first release, unless the peer
// shows now that it does not.
func (n *Node) checkPeerRelease(ctx context.Context, id string) error {
	if !n.mayRunFirstRelease(id) && !n.roster.RunsFirstRelease(id) {
		return nil
	}
	n.probeNow(ctx, id)
	if alive, _, failure := n.roster.Reachability(id); !alive {
		return fmt.Errorf("node %q: %s", id, failure)
	}
	return nil
}
