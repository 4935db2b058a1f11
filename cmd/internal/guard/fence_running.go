package guard

import (
	"context"
	"slices"
	"sync"
	"time"

	"github.com/lockstep-storage/lockstep/fsm"
)

// listHeadStart is how long the fence waits for Nova, which may have failed with the site. A slower list
// is still recorded: it lacks only the servers that nova-compute has marked as stopped by then.
const listHeadStart = 5 * time.Second

// runningList asks Nova which servers run when a fence begins, so that their recovery starts them again.
// The list also shows where the instances with replicated disks are now.
type runningList struct {
	fence Fence
	task  fsm.StepTask

	servers  []fsm.RunningServer // valid once listed is closed
	listed   chan struct{}
	cancel   context.CancelFunc
	routines sync.WaitGroup
}

// listRunning returns when Nova has answered, or after [listHeadStart]. The caller must stop the list.
func (f Fence) listRunning(ctx context.Context, task fsm.StepTask) *runningList {
	listing, cancel := context.WithCancel(ctx)
	l := &runningList{fence: f, task: task, listed: make(chan struct{}), cancel: cancel}
	l.routines.Go(func() {
		defer close(l.listed)
		if f.Running == nil {
			return
		}
		var err error
		l.servers, err = f.Running(listing)
		if err != nil {
			f.Logger.Warn("running instances not listed before the fence, some may be recovered as stopped", "run", task.Run, "error", err)
		}
	})
	select {
	case <-l.listed: //mutant:guards-kill-before-the-list
	case <-time.After(listHeadStart):
	}
	return l
}

// record commits the list in the background, as soon as Nova has answered. The hosts must be fenced.
func (l *runningList) record(ctx context.Context) {
	l.routines.Go(func() {
		<-l.listed
		state := l.fence.Log.Applied()
		relevant := slices.DeleteFunc(l.servers, func(s fsm.RunningServer) bool {
			g, _ := state.Guard(s.Host)
			return g.Mode != fsm.GuardFenced && !state.HasDisksElsewhere(s)
		})

		committing, cancel := context.WithTimeout(ctx, commitTimeout)
		defer cancel()
		for batch := range slices.Chunk(relevant, fsm.MaxRunningBatch) {
			if _, err := l.fence.Log.Propose(committing, "", fsm.RecordRunningServers{Task: l.task, Servers: batch}); err != nil {
				l.fence.Logger.Warn("running instances not recorded, some may be recovered as stopped", "run", l.task.Run, "error", err)
				return
			}
		}
	})
}

// stop gives up a list that Nova has not delivered, and waits until a delivered one is committed.
func (l *runningList) stop() {
	l.cancel()
	l.routines.Wait()
}
