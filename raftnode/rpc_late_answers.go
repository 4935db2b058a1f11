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
	// stragglersGet is how long those of further proofs may still take.
	stragglersGet = 5 * time.Millisecond
)

// openQuestions are those of one proof.
type openQuestions struct {
	asking sync.WaitGroup
	cancel context.CancelFunc
}

// stragglers owns questions whose answers no proof needs.
type stragglers chan *openQuestions

// leave takes over the questions, or else waits briefly for their end.
func (s stragglers) leave(open *openQuestions) {
	select {
	case s <- open:
	default:
		defer time.AfterFunc(stragglersGet, open.cancel).Stop()
		open.wait()
	}
}

func (q *openQuestions) wait() {
	q.asking.Wait()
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
