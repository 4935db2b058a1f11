package raftnode

import (
	"context"
	"fmt"

	"github.com/lockstep-storage/lockstep/fsm"
)

type presumedKey struct{}

// Presume saves the round trip of [Node.Linearize] before a change, if this node leads far
// followers. The state may then be read as if Linearize had returned, provided that
// [Node.Propose] succeeds under the returned context. That makes a single attempt, in the present
// term, and so the commit proves that no newer leader had committed anything.
//
// Near followers confirm a term so quickly that it is better to ask them: a leader that has just
// lost its majority then appends nothing that could commit much later.
func (n *Node) Presume(ctx context.Context) (_ context.Context, ok bool) {
	lead, err := n.leading()
	if err != nil || !n.transport.Far() {
		return ctx, false
	}
	index, err := n.lastCommand(n.raft.CommitIndex())
	if err != nil || n.Wait(ctx, index) != nil {
		return ctx, false
	}
	return context.WithValue(ctx, presumedKey{}, lead), true
}

// applyAs commits an entry only while a leadership lasts.
func (n *Node) applyAs(ctx context.Context, presumed *leadership, entry []byte) (applyAnswer, error) {
	if lead, _ := n.leading(); lead != presumed { //mutant:presumed-in-another-term
		return applyAnswer{}, fmt.Errorf("%w: this node no longer leads", fsm.ErrNoLeader)
	}
	return n.apply(ctx, n.cfg.ID, entry)
}
