package raftnode

import (
	"context"
	"sync"

	"github.com/hashicorp/raft"
)

// untilLeaderChanges returns a context that ends when this node learns of a new leader: another
// node, or the same one in a later term. If this node knows no leader now, any leader is
// new. The context also ends with ctx.
func (n *Node) untilLeaderChanges(ctx context.Context) (context.Context, context.CancelFunc) {
	return n.untilLeaderDiffers(ctx, n.leaderTerm())
}

// leaderTerm is a leader with its term. The leader is empty if this node knows none.
type leaderTerm struct {
	leader string
	term   uint64
}

func (n *Node) leaderTerm() leaderTerm {
	term := n.raft.CurrentTerm()
	leader, _ := n.leaderID()
	return leaderTerm{leader, term}
}

// untilLeaderDiffers returns a context that ends when this node knows a leader, and that leader or
// its term differs from before.
func (n *Node) untilLeaderDiffers(ctx context.Context, before leaderTerm) (context.Context, context.CancelFunc) {
	ctx, cancel := context.WithCancel(ctx)
	cancelIfChanged := func() {
		if now := n.leaderTerm(); now.leader != "" && now != before { //mutant:stopped-leader-is-waited-for
			cancel()
		}
	}
	stop := n.leader.notify(cancelIfChanged)
	cancelIfChanged() // the leader may have changed already
	return ctx, func() {
		stop()
		cancel()
	}
}

// leaderWatch calls functions when this node learns of a new leader. Every request adds one,
// which costs much less than a goroutine that waits.
type leaderWatch struct {
	mu    sync.Mutex
	calls map[*func()]struct{}
}

func newLeaderWatch() *leaderWatch { return &leaderWatch{calls: map[*func()]struct{}{}} }

// notify calls fn at each new leader, until stop is called. The function must not block.
func (w *leaderWatch) notify(fn func()) (stop func()) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.calls[&fn] = struct{}{}
	return func() {
		w.mu.Lock()
		defer w.mu.Unlock()
		delete(w.calls, &fn)
	}
}

// run observes Raft until ctx ends.
func (w *leaderWatch) run(ctx context.Context, r *raft.Raft) {
	// Raft drops observations while the channel is full. That is harmless, because one
	// pending observation is enough.
	seen := make(chan raft.Observation, 1)
	observer := raft.NewObserver(seen, false, func(o *raft.Observation) bool {
		leader, ok := o.Data.(raft.LeaderObservation)
		return ok && leader.LeaderID != ""
	})
	r.RegisterObserver(observer)
	defer r.DeregisterObserver(observer)
	for receive(ctx, seen) {
		w.mu.Lock()
		for call := range w.calls {
			(*call)()
		}
		w.mu.Unlock()
	}
}
