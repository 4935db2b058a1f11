package raftnode

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/hashicorp/raft"

	"github.com/lockstep-storage/lockstep/fsm"
	"github.com/lockstep-storage/lockstep/raftnode/internal/identity"
)

// A node works together with nodes of the previous release and of later ones. An older peer is
// outdated: its probes fail, and it gets no Raft connection. To Raft that is a network partition,
// so neither side loses a committed entry. Only a peer's own response to a probe proves that it is
// outdated. Its registration and gossip merely say which peers must be probed first.

// outdatedPeersError names outdated peers as the reason why this node stops.
type outdatedPeersError struct{ nodes []string }

// Error implements error.
func (e *outdatedPeersError) Error() string {
	return fmt.Sprintf("a release before %[1]s runs on %[2]s, so all nodes must stop for this upgrade: "+
		"stop every agent, and then start each with this release; "+
		"or put the earlier release back on this node, and upgrade to %[1]s first; see docs/upgrade.md",
		identity.OldestPeerRelease, strings.Join(e.nodes, ", "))
}

// Is makes the node stop as if the others had refused it.
func (*outdatedPeersError) Is(target error) bool { return target == errExpelled }

// wasOutdated reports whether a peer last registered with an outdated release. That is true of all
// peers right after an upgrade with a stop. Gossip stands in for a registration that this node lacks.
func (n *Node) wasOutdated(id string) bool {
	format := int(n.cfg.directories.Registration(id).Format)
	if format == 0 {
		hint, _ := n.peers.Peer(id)
		format = hint.Meta.Format
	}
	return format > 0 && format < identity.OldestPeerFormat
}

// isUnknownQuestion reports whether a peer's refusal of a probe means that its release lacks the question.
// A node of another deployment refuses with the same code, whatever its release.
func isUnknownQuestion(err error) bool {
	if refusal, ok := errors.AsType[*fsm.Refusal](err); ok && refusal.Field == "deployment" {
		return false
	}
	return errors.Is(err, fsm.ErrInvalid)
}

// checkPeerRelease rejects a Raft connection with a peer that may be outdated, unless the peer shows
// now that it is not. All other connections do not depend on the peer's API.
func (n *Node) checkPeerRelease(ctx context.Context, id string) error {
	if !n.wasOutdated(id) && !n.roster.IsOutdated(id) {
		return nil
	}
	n.probeNow(ctx, id)
	if alive, _, failure := n.roster.Reachability(id); !alive {
		return fmt.Errorf("node %q: %s", id, failure)
	}
	return nil
}

// checkPeersAtStart is [Node.checkOutdatedMajority] for a node that has not probed yet. It ends a
// rolling upgrade from an outdated release before the first node has received an entry or started a
// driver, so that its former release can continue with the data directory.
func (n *Node) checkPeersAtStart(ctx context.Context) error {
	servers, err := n.servers()
	if err != nil {
		return err
	}
	isCurrent := func(s raft.Server) bool { return !n.wasOutdated(string(s.ID)) }
	n.probeAll(ctx, slices.DeleteFunc(slices.Clone(servers), isCurrent))
	return n.checkOutdatedMajority(servers)
}

// checkOutdatedMajority returns an error if most of the other voters are outdated, so that this node
// can never be part of a quorum. A minority that an operator forgot to upgrade stops no node. A node
// without a log knows no voters, and counts the nodes that have a log according to gossip.
func (n *Node) checkOutdatedMajority(servers []raft.Server) error {
	var others []string
	if len(servers) > 0 {
		others = n.trustedPeers(servers)
	} else {
		for _, p := range n.peers.Peers() {
			if p.Alive && p.Meta.HasState && p.ID != n.cfg.ID {
				others = append(others, p.ID)
			}
		}
	}

	outdated := slices.DeleteFunc(slices.Clone(others), func(id string) bool { return !n.roster.IsOutdated(id) })
	if 2*len(outdated) <= len(others) {
		return nil
	}
	slices.Sort(outdated)
	return &outdatedPeersError{outdated}
}
