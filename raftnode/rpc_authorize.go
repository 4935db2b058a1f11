package raftnode

import (
	"context"
	"fmt"

	"github.com/lockstep-storage/lockstep/fsm"
)

// authorizeProposal rejects a command from a node that is not a member, and one that this
// node may not propose. See [fsm.State.MayPropose].
func (n *Node) authorizeProposal(ctx context.Context, from string, cmd fsm.Command) error {
	if err := n.requireMember(from); err != nil { //mutant:strangers-propose
		return err
	}
	var err error
	p := n.proposer(from)
	n.View(func(s *fsm.State) { err = s.MayPropose(p, cmd) })
	if err != nil { //mutant:refused-before-the-leader-knows
		// A leader that has not caught up may lack the records that the command refers to,
		// or the entry that finalized its format.
		if _, behind := n.leading(); behind != nil {
			return behind
		}
		// So may one that has been replaced and does not know it yet.
		if _, unproven := n.readIndex(ctx, readRequester{}); unproven != nil { //mutant:replaced-leader-refuses
			return unproven
		}
	}
	return err
}

func (n *Node) proposer(node string) fsm.Proposer {
	_, behind := n.leading()
	return fsm.Proposer{Node: node, Leads: node == n.cfg.ID, Behind: behind != nil}
}

// SpeaksForUsers returns an error if a node may not forward users' requests, because an operator
// has demoted it. The leader always may, since a recovery can make a demoted node the leader.
func (n *Node) SpeaksForUsers(from string) (err error) {
	leader, _ := n.leaderID()
	n.View(func(s *fsm.State) { err = s.SpeaksForUsers(fsm.Proposer{Node: from, Leads: from == leader}) })
	return err
}

// requireSelf rejects a request that a node makes on behalf of another.
func requireSelf(from, node string) error {
	if from == node {
		return nil
	}
	return &fsm.Refusal{
		Code: fsm.ErrInvalid, Field: "node", Value: node, Allowed: []string{from},
		Message: fmt.Sprintf("node %q may not speak for node %q", from, node),
	}
}

// MayAsk rejects questions from nodes that are not members, such as a removed node that
// still has its certificate. It accepts the current leader, which may have become a
// member while this node was away. A node without a log does not know the members. It
// answers every node of the deployment, because it has no state to protect.
func (n *Node) MayAsk(from string) error {
	if servers, err := n.servers(); err == nil && len(servers) == 0 {
		return nil
	}
	if leader, ok := n.leaderID(); ok && leader == from {
		return nil
	}
	return n.requireMember(from)
}

// requireMember rejects a node that is not in the latest Raft configuration. Its error allows
// a retry, because the leader removes a node that has lost its data directory and then
// adds it again.
func (n *Node) requireMember(id string) error {
	servers, err := n.servers()
	if err != nil {
		return err
	}
	if hasServer(servers, id) {
		return nil
	}
	return &fsm.Refusal{
		Code: fsm.ErrNoLeader, Field: "node", Value: id,
		Message: fmt.Sprintf("node %q is not a member of deployment %q", id, n.cfg.Deployment),
	}
}
