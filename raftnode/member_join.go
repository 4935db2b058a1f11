package raftnode

import (
	"context"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"

	"github.com/hashicorp/raft"

	"github.com/lockstep-storage/lockstep/fsm"
	"github.com/lockstep-storage/lockstep/raftnode/internal/identity"
)

// membershipRequest asks whether the membership of a node with an empty log is committed.
type membershipRequest struct {
	Node      string `cbor:"1,keyasint"`
	Directory string `cbor:"2,keyasint,omitempty"` // the id of its data directory
}

// confirmOwnMembership checks the leader that sends this node its first entries, and asks it whether
// this node's membership is committed.
//
// Raft sends entries as soon as the leader has added the node to its own log, and for a
// moment after it has removed the node. If that leader then loses its term, the node
// could have a log without being a member. No leader would add it again with that log. So
// until the leader confirms the membership, the node rejects the entries, and the leader
// retries.
func (n *Node) confirmOwnMembership(ctx context.Context, leader string) error {
	ctx, cancel := context.WithTimeout(ctx, n.cfg.Timing.commitTimeout())
	defer cancel()
	if n.peersDenyVoter(ctx, leader) {
		return fmt.Errorf("most other nodes say that node %q is not a voter: %w", leader, fsm.ErrNotLeader)
	}
	_, err := ask[struct{}](ctx, n, leader, methodPeer, membershipRequest{
		Node:      n.cfg.ID,
		Directory: n.cfg.Directory.ID,
	})
	return err
}

// peersDenyVoter asks the live nodes that gossip lists whether a supposed leader is a voter. It
// reports whether more of them deny than confirm it; nodes without a log do not count.
//
// A node that was removed keeps its certificate. With a gossip key as well, it could otherwise
// write the first entries of a new node's log, and the deployment would then refuse that node.
func (n *Node) peersDenyVoter(ctx context.Context, leader string) bool {
	ctx, cancel := context.WithTimeout(ctx, n.cfg.Timing.rpcTimeout()/2)
	defer cancel()

	var confirm, deny atomic.Int32
	var wg sync.WaitGroup
	for _, p := range n.peers.Peers() {
		if !p.Alive || p.ID == leader || p.ID == n.cfg.ID {
			continue
		}
		wg.Go(func() {
			a, err := ask[membershipAnswer](ctx, n, p.ID, methodVoter, leader)
			switch {
			case err != nil || a.Index == 0: // it knows no voters
			case a.Confirmed:
				confirm.Add(1)
			default:
				deny.Add(1)
			}
		})
	}
	wg.Wait()

	return deny.Load() > confirm.Load() //mutant:new-node-believes-its-first-leader
}

// checkMembershipCommitted returns an error unless the node's membership is committed. It reads the
// configuration in the current term, and then commits an entry in the same term. That
// entry also commits everything before it, including the configuration.
func (n *Node) checkMembershipCommitted(ctx context.Context, q membershipRequest) error {
	term := n.raft.CurrentTerm()
	servers, err := n.servers()
	if err != nil {
		return err
	}
	known, _ := n.registration(q.Node)
	isPeer := hasServer(servers, q.Node)
	if !isPeer || identity.OtherDirectory(known.Directory.ID, q.Directory) {
		return &fsm.Refusal{
			Code: fsm.ErrConflict, Field: "node", Value: q.Node,
			Message: fmt.Sprintf("node %q, with this data directory, is no peer of the deployment", q.Node),
		}
	}
	if n.isBootstrapConfiguration(servers) {
		return nil
	}
	return n.commitBarrier(ctx, term) //mutant:configuration-of-an-earlier-term
}

// isBootstrapConfiguration reports whether the servers are those with which the deployment started.
// That first configuration needs no commit as a proof. A commit would need a majority,
// which cannot exist until these servers have a log.
func (n *Node) isBootstrapConfiguration(servers []raft.Server) bool {
	first := n.bootstrapServers()
	return len(first) > 0 && slices.Equal(first, servers)
}

// bootstrapServers returns the servers with which the deployment started, or none if the log does
// not reach back so far.
func (n *Node) bootstrapServers() []raft.Server {
	var first raft.Log
	if err := n.cfg.Storage.Logs.GetLog(1, &first); err != nil || first.Type != raft.LogConfiguration {
		return nil
	}
	return raft.DecodeConfiguration(first.Data).Servers
}
