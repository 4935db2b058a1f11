package raftnode

import (
	"context"
	"strings"
	"time"

	"github.com/lockstep-storage/lockstep/fsm"
)

// followerWaits reports whether another node cannot continue before it has applied a
// command: it has proposed the command, or the next step of a failover is its own. After a
// member's report the next step is the leader's.
func (n *Node) followerWaits(from string, cmd fsm.Command) bool {
	switch c := cmd.(type) {
	case fsm.RequestFailover, fsm.FailoverCompleted, fsm.FinishFailover:
		return true
	case fsm.MemberDrained, fsm.MemberSwitched:
		return false
	case fsm.Assign:
		return !strings.HasPrefix(c.Executor, n.cfg.ID+"@")
	}
	return from != n.cfg.ID
}

// announceDelay is how long the leader waits for another command before it announces a commit
// that no follower waits for. A client that sends one change after the other would otherwise
// cause twice as many messages.
const announceDelay = 2 * time.Millisecond

// announceWhenIdle announces each commit that no other entry has followed for announceDelay, until
// ctx ends.
func (n *Node) announceWhenIdle(ctx context.Context) {
	for {
		changed := n.View(func(*fsm.State) {})
		index := n.raft.CommitIndex()
		if !receive(ctx, time.After(announceDelay)) {
			return
		}
		if n.raft.LastIndex() == index {
			n.transport.Announce(index) //mutant:quiet-commit-not-announced
		}
		if !receive(ctx, changed) {
			return
		}
	}
}
