package raftnode

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	"github.com/hashicorp/raft"

	"github.com/lockstep-storage/lockstep/fsm"
)

// pendingCalls counts the calls that Raft has not answered yet. The node waits for them before
// it shuts Raft down.
type pendingCalls struct {
	mu      sync.Mutex
	closed  bool
	running sync.WaitGroup
}

// begin counts a new call, and returns false after close. The caller must call running.Done.
func (p *pendingCalls) begin() bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	if !p.closed {
		p.running.Add(1)
	}
	return !p.closed
}

// close rejects new calls, and reports whether the running ones have ended in time.
func (p *pendingCalls) close(within time.Duration) bool {
	p.mu.Lock()
	p.closed = true
	p.mu.Unlock()
	answered := make(chan struct{})
	go func() {
		p.running.Wait()
		close(answered)
	}()
	late := time.NewTimer(within)
	defer late.Stop()
	select {
	case <-answered:
		return true
	case <-late.C:
		return false
	}
}

// await calls Raft and returns its answer, or gives up when ctx ends. A hanging disk can
// keep Raft from answering, and callers with a deadline must not hang with it. After
// await has given up, the call may still succeed.
func await[F raft.Future](ctx context.Context, n *Node, ask func(timeout time.Duration) F) (answer F, err error) {
	return runDetached(ctx, n, func() (F, error) {
		future := ask(timeLeft(ctx))
		return future, asNotLeader(future.Error())
	})
}

// runDetached returns the result of ask, or gives up when ctx ends. The ask function
// keeps running until it has its answer, and the node waits for it before it shuts Raft
// down.
func runDetached[A any](ctx context.Context, n *Node, ask func() (A, error)) (answer A, err error) {
	if !n.raftCalls.begin() {
		return answer, asNotLeader(raft.ErrRaftShutdown)
	}
	outcome := make(chan result[A], 1)
	go func() {
		defer n.raftCalls.running.Done()
		answer, err := ask()
		outcome <- result[A]{answer, err}
	}()
	select {
	case o := <-outcome:
		return o.value, o.err
	case <-ctx.Done():
		return answer, fmt.Errorf("%w: raft has not answered: %w", fsm.ErrNoLeader, context.Cause(ctx))
	}
}

// commitBarrier commits a barrier, and with it all earlier log entries. It fails unless this
// node leads in term.
func (n *Node) commitBarrier(ctx context.Context, term uint64) error {
	_, err := await(ctx, n, n.raft.Barrier)
	if err == nil && n.raft.CurrentTerm() != term {
		err = fsm.ErrNotLeader
	}
	// A barrier changes no state, so announceWhenIdle would miss it.
	n.transport.Announce(n.raft.CommitIndex())
	return err
}

// timeLeft returns how long Raft may take to accept a call.
func timeLeft(ctx context.Context) time.Duration {
	if deadline, ok := ctx.Deadline(); ok {
		return max(time.Until(deadline), time.Millisecond)
	}
	return 10 * time.Second
}

// asNotLeader wraps Raft's various "not the leader" errors in [fsm.ErrNotLeader]. After
// some of them the entry may still commit.
func asNotLeader(err error) error {
	for _, notLeader := range [...]error{
		raft.ErrNotLeader, raft.ErrLeadershipLost, raft.ErrLeadershipTransferInProgress,
		raft.ErrRaftShutdown, raft.ErrEnqueueTimeout, raft.ErrAbortedByRestore,
	} {
		if errors.Is(err, notLeader) {
			return fmt.Errorf("%w: %w", fsm.ErrNotLeader, err)
		}
	}
	return err
}

// receive waits for a channel. It returns false if ctx ends first.
func receive[T any](ctx context.Context, ch <-chan T) bool {
	select {
	case <-ch:
		return true
	case <-ctx.Done():
		return false
	}
}

// notify wakes the goroutine that waits on a channel of capacity one, now or when it next looks.
func notify(ch chan<- struct{}) {
	select {
	case ch <- struct{}{}:
	default:
	}
}
