package raftnode

import (
	"context"
	"sync"
	"time"
)

// A question that is cancelled takes its connection with it. A far voter would then have to
// connect for each proof, and never answer in time. So the questions that a majority has made
// needless may end in the background.
const (
	// maxStragglers is how many proofs may have such questions open.
	maxStragglers = 8
	// stragglerTimeout is how long those of further proofs may still take.
	stragglerTimeout = 5 * time.Millisecond
)

// pendingRequests are those of one proof.
type pendingRequests struct {
	running sync.WaitGroup
	cancel  context.CancelFunc
}

// stragglers owns questions whose answers no proof needs.
type stragglers chan *pendingRequests

// adopt takes over the questions, or else waits briefly for their end.
func (s stragglers) adopt(open *pendingRequests) {
	select {
	case s <- open:
	default:
		defer time.AfterFunc(stragglerTimeout, open.cancel).Stop()
		open.wait()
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
