package raftnode

import (
	"context"
	"strings"
	"sync"
	"time"

	"github.com/lockstep-storage/lockstep/fsm"
)

// announceCommit tells the followers at once that the command at index is committed, if
// no other entry follows it. Raft would tell them only with the next entry or after
// Timing.Commit. A failover consists of several commits, and each waits for the
// followers' reaction to the one before.
//
// So the leader appends a barrier as the next entry, and does not wait for it. That costs
// every node one more write per quiet commit. A short Timing.Commit would cost hundreds
// of messages a second all the time.
func (n *Node) announceCommit(index uint64) {
	if n.raft.LastIndex() == index {
		n.raft.Barrier(n.cfg.Timing.Commit) // after that time, Raft has told the followers itself
	}
}

// followerWaits reports whether another node cannot continue before it has applied a
// command: it has proposed the command, or the next step of a failover is its own. After a
// member's report the next step is the leader's, and a barrier would only delay it.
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

// quietAfter is how long the leader waits for another command before it announces a commit
// that no follower waits for. A client that sends one change after the other would otherwise
// wait for a barrier between any two.
const quietAfter = 2 * time.Millisecond

// quietCommits holds the latest commit that has not been announced.
type quietCommits struct {
	kick chan struct{} // capacity one

	mu    sync.Mutex
	index uint64
}

func (q *quietCommits) add(index uint64) {
	q.mu.Lock()
	q.index = max(q.index, index)
	q.mu.Unlock()
	select {
	case q.kick <- struct{}{}:
	default: // announceQuiet looks again anyway
	}
}

func (q *quietCommits) latest() uint64 {
	q.mu.Lock()
	defer q.mu.Unlock()
	return q.index
}

// announceQuiet announces each commit that no other has followed for quietAfter, until ctx
// ends.
func (n *Node) announceQuiet(ctx context.Context) {
	for {
		select {
		case <-n.quiet.kick:
		case <-ctx.Done():
			return
		}
		index := n.quiet.latest()
		select {
		case <-time.After(quietAfter):
			n.announceCommit(index)
		case <-ctx.Done():
			return
		}
	}
}
