package raftnode

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/raft"

	"github.com/lockstep-storage/lockstep/fsm"
)

// slowLog is a log whose writes take some time.
type slowLog struct {
	raft.LogStore
	write *atomic.Int64 // a duration
}

func (l slowLog) StoreLogs(entries []*raft.Log) error {
	<-time.After(time.Duration(l.write.Load()))
	return l.LogStore.StoreLogs(entries)
}

// Entries that wait for an appender all commit, except one whose caller has given up. A
// repeat is not refused meanwhile, because the refusal would claim that nothing changes.
func TestEntriesWaitForAnAppender(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		var write atomic.Int64
		f := startAdapted(t, 3, 3, func(_ *fleet, _ *fleetNode, cfg *Config) { cfg.Storage.Logs = slowLog{cfg.Storage.Logs, &write} })
		n := f.leader()
		write.Store(int64(20 * time.Millisecond))
		var callers sync.WaitGroup
		for i := range 100 {
			callers.Go(func() {
				if _, err := n.Propose(t.Context(), fmt.Sprint("request-", i), newcomer(fmt.Sprint(i))); err != nil || !knows(n, fmt.Sprint(i)) {
					t.Errorf("entry %d: %v", i, err)
				}
			})
			synctest.Wait()
		}
		if _, err := n.unlessRepeated(t.Context(), "request-99", &fsm.Refusal{Code: fsm.ErrNoSpace}); !errors.Is(err, fsm.ErrNoLeader) {
			t.Errorf("a repeat of a queued request: got %v, want no final answer", err)
		}
		ctx, cancel := context.WithTimeout(t.Context(), time.Millisecond)
		defer cancel()
		if _, err := n.Propose(ctx, "", newcomer("impatient")); !errors.Is(err, fsm.ErrNoLeader) {
			t.Errorf("got %v, want %v", err, fsm.ErrNoLeader)
		}
		callers.Wait()
		f.propose(n, newcomer("later"))
		if knows(n, "impatient") {
			t.Error("an entry stayed in the queue without its caller")
		}
	})
}
