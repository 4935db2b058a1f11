package raftnode

import (
	"context"
	"fmt"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/raft"
)

// timedLog counts the writes of a log, and lets each take a while.
type timedLog struct {
	raft.LogStore

	takes, writes atomic.Int64
}

func (l *timedLog) StoreLogs(entries []*raft.Log) error {
	l.writes.Add(1)
	<-time.After(time.Duration(l.takes.Load()))
	return l.LogStore.StoreLogs(entries)
}

// stream is a fleet in which the follower spare writes a little more slowly than the other one.
type stream struct {
	*fleet

	needed, spare *fleetNode
	logs          map[*fleetNode]*timedLog
	sent          int
}

// streamWrite is how long a write takes, except at the spare follower.
const streamWrite = 300 * time.Microsecond

func startStream(t *testing.T) *stream {
	t.Helper()
	s := &stream{logs: map[*fleetNode]*timedLog{}}
	s.fleet = startAdapted(t, 3, 3, func(_ *fleet, n *fleetNode, cfg *Config) {
		s.logs[n] = &timedLog{LogStore: cfg.Storage.Logs}
		cfg.Storage.Logs = s.logs[n]
	})
	<-time.After(10 * time.Second) // no other entry may follow
	s.needed, s.spare = s.followers()[0], s.followers()[1]
	for _, log := range s.logs {
		log.takes.Store(int64(streamWrite))
		log.writes.Store(0)
	}
	s.logs[s.spare].takes.Add(int64(streamWrite / 3))
	return s
}

// commit commits one command after the other through a node, and returns the name of the last.
func (s *stream) commit(n *fleetNode, count int) (last string) {
	for range count {
		s.sent++
		last = fmt.Sprint("x", s.sent)
		s.propose(n, newcomer(last))
	}
	return last
}

func TestAFollowerThatNoCommitNeedsSharesItsWrites(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		s, began := startStream(t), time.Now()
		last := s.commit(s.leader(), 200)
		if took := time.Since(began); took != 200*2*streamWrite {
			t.Errorf("200 commits took %v, want two writes of %v for each", took, streamWrite)
		}
		<-time.After(2*quietAfter + 4*streamWrite)
		if writes := s.logs[s.spare].writes.Load(); writes > 20 || !knows(s.spare, last) {
			t.Errorf("the spare follower wrote %d times, and has the last entry: %v", writes, knows(s.spare, last))
		}
	})
}

func TestARestDelaysOnlyTheCommitThatLosesItsFollower(t *testing.T) {
	t.Parallel()
	const soon = 5 * time.Millisecond
	for name, test := range map[string]struct {
		do     func(*stream) error
		within time.Duration
	}{
		"a read at the spare follower": {func(s *stream) error { return s.spare.Linearize(s.tb.Context()) }, soon},
		"a change through it":          {func(s *stream) error { s.commit(s.spare, 1); return nil }, soon},
		"ten commits without the other follower": {func(s *stream) error {
			s.unplug(s.needed)
			s.commit(s.leader(), 10)
			return nil
		}, 30 * time.Millisecond},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			synctest.Test(t, func(t *testing.T) {
				s := startStream(t)
				leader := s.leader()
				s.commit(leader, 5)
				ctx, cancel := context.WithCancel(t.Context())
				defer cancel()
				go func() { // keeps the leader from announcing a pause
					for ctx.Err() == nil {
						_, _ = leader.Propose(ctx, "", newcomer("stream"))
					}
				}()
				began := time.Now()
				if err := test.do(s); err != nil || time.Since(began) > test.within {
					t.Errorf("took %v, want at most %v: %v", time.Since(began), test.within, err)
				}
			})
		})
	}
}
