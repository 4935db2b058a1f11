package worker

import (
	"context"
	"sync"
	"time"

	"github.com/lockstep-storage/lockstep/driverhost/internal/sleep"
	"github.com/lockstep-storage/lockstep/fsm"
)

// progressDelay is how long a promotion's progress is collected before it is committed. A quick
// promotion therefore costs no log entry, and a slow one at most one per second.
const progressDelay = time.Second

// commitProgress commits an attempt's progress in the background, because the leader enforces the
// promotion timeout. The caller passes notify to [driverhost.WithProgress], and must call stop.
func (o *outcomeReporter) commitProgress(claimed context.Context, a claimedAttempt) (notify, stop func()) {
	pending := make(chan struct{}, 1)
	notify = func() {
		select {
		case pending <- struct{}{}:
		default:
		}
	}

	report := fsm.PromotionProgressed{Failover: a.task.Failover, Attempt: a.task.Attempt, ClaimIndex: a.claimIndex}
	ctx, cancel := context.WithCancel(claimed)
	var wg sync.WaitGroup
	wg.Go(func() {
		for receive(ctx, pending) && sleep.For(ctx, progressDelay) == nil {
			if err := o.report(ctx, report); err != nil {
				o.logger.Debug("promotion progress not committed", "failover", a.task.Failover, "error", err)
				notify()
			}
		}
	})
	return notify, func() {
		cancel()
		wg.Wait()
	}
}
