package raftnode

import (
	"context"
	"sync"
	"time"
)

// Cancelling a request closes its connection. A far voter would then need a new connection for
// each proof of the term, and never respond in time. So once a majority has responded, the
// remaining requests, the stragglers, may finish in the background.
const (
	// maxStragglers is how many proofs may have such questions open.
	maxStragglers = 8
	// stragglerTimeout is how long the stragglers of any further proof may still take.
	stragglerTimeout = 5 * time.Millisecond
)

// pendingRequests are the running requests of one proof of the term.
type pendingRequests struct {
	running sync.WaitGroup
	cancel  context.CancelFunc
}

// stragglers owns questions whose answers no proof needs.
type stragglers chan *pendingRequests

// adopt lets the requests finish in the background. If maxStragglers proofs already do, it waits
// for the requests itself, and cancels them after stragglerTimeout.
func (s stragglers) adopt(pending *pendingRequests) {
	select {
	case s <- pending:
	default:
		timeout := time.AfterFunc(stragglerTimeout, pending.cancel)
		defer timeout.Stop()
		pending.wait()
	}
}

func (q *pendingRequests) wait() {
	q.running.Wait()
	q.cancel()
}

// run waits for questions until ctx ends, and then cancels them.
func (s stragglers) run(ctx context.Context) {
	var waiting sync.WaitGroup
	for range maxStragglers {
		waiting.Go(func() {
			for {
				select {
				case open := <-s:
					stop := context.AfterFunc(ctx, open.cancel)
					open.wait()
					stop()
				case <-ctx.Done():
					return
				}
			}
		})
	}
	waiting.Wait()
}
