package raftnode

import (
	"context"
	"fmt"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/go-hclog"
	"github.com/hashicorp/raft"

	"github.com/lockstep-storage/lockstep/raftnode/internal/disk"
)

// slowVotes is a stable store whose writes take two syncs, like those of bbolt.
type slowVotes struct {
	raft.StableStore
	sync *atomic.Int64 // a duration
}

func (s slowVotes) Set(key, value []byte) error {
	<-time.After(2 * time.Duration(s.sync.Load()))
	return s.StableStore.Set(key, value)
}

func (s slowVotes) SetUint64(key []byte, value uint64) error {
	<-time.After(2 * time.Duration(s.sync.Load()))
	return s.StableStore.SetUint64(key, value)
}

// patientFleet starts three nodes with the default timing, and returns how long each one's syncs take.
// Without probes, the nodes do not know that.
func patientFleet(t *testing.T, probes bool) (*fleet, map[*fleetNode]*atomic.Int64) { //nolint:revive // one of two kinds of fleet
	t.Helper()
	syncs := map[*fleetNode]*atomic.Int64{}
	ctx, cancel := context.WithCancel(t.Context())
	var watching sync.WaitGroup
	f := startAdapted(t, 3, 3, func(_ *fleet, n *fleetNode, cfg *Config) {
		takes := new(atomic.Int64)
		syncs[n], cfg.Timing, cfg.Lease = takes, DefaultTiming(), DefaultLeaseTiming()
		cfg.Storage.Logs, cfg.Storage.Stable = slowLog{n.store, takes}, slowVotes{n.store, takes}
		_, n.trans = raft.NewInmemTransportWithTimeout(raftAddress(n.id), 5*time.Second)
		cfg.Transport = unpipelined{n.trans}
		if probes {
			w := disk.NewWatch("/data", hclog.NewNullLogger())
			w.Probe = func() (free, keep uint64, err error) {
				<-time.After(time.Duration(takes.Load()))
				return 1 << 30, 0, nil
			}
			cfg.watch = w
			watching.Go(func() { w.RunProbes(ctx) })
			watching.Go(func() { w.Run(ctx) })
		}
	})
	t.Cleanup(func() {
		for _, takes := range syncs {
			takes.Store(0)
		}
		<-time.After(time.Minute)
		cancel()
		watching.Wait()
	})
	return f, syncs
}

func TestElectionsSucceedOnSlowDisks(t *testing.T) {
	t.Parallel()
	for _, test := range []struct {
		sync   time.Duration
		slow   int // of the two survivors
		probes bool
		since  time.Duration // how long before the loss the disks turn slow
		within time.Duration
	}{
		{sync: 200 * time.Millisecond, slow: 1, probes: true, since: 15 * time.Second, within: 20 * time.Second},
		{sync: 100 * time.Millisecond, slow: 2, probes: true, since: 15 * time.Second, within: 20 * time.Second},
		{sync: 3 * time.Second, slow: 1, probes: true, since: 15 * time.Second, within: 2 * time.Minute},
		{sync: 3 * time.Second, slow: 2, probes: true, since: 15 * time.Second, within: 3 * time.Minute},
		{sync: 3 * time.Second, slow: 2, probes: true, since: 0, within: 3 * time.Minute},
		{sync: time.Second, slow: 2, probes: false, since: 0, within: 3 * time.Minute},
	} {
		t.Run(fmt.Sprintf("%d at %v since %v, measured %v", test.slow, test.sync, test.since, test.probes), func(t *testing.T) {
			t.Parallel()
			synctest.Test(t, func(t *testing.T) {
				f, syncs := patientFleet(t, test.probes)
				old := f.leader()
				for _, n := range f.followers()[:test.slow] {
					syncs[n].Store(int64(test.sync))
				}
				<-time.After(test.since)
				survivor := f.follower()
				f.isolate(old)
				began := time.Now()
				if err := f.submit(survivor, test.within, "", newcomer("x")); err != nil {
					t.Fatalf("no commit in term %d: %v", survivor.raft.CurrentTerm(), err)
				}
				t.Logf("committed after %v in term %d", time.Since(began), survivor.raft.CurrentTerm())
			})
		})
	}
}

func TestElectionTimeoutGrowsWithDisksAndFailures(t *testing.T) {
	t.Parallel()
	const s = time.Second
	for want, got := range map[time.Duration]time.Duration{
		2 * s: electionTimeout(2*s, 0, 0), 16 * s: electionTimeout(2*s, 0, 3), 38 * s: electionTimeout(2*s, 3*s, 0), 120 * s: electionTimeout(2*s, 1<<62, 1<<40),
	} {
		if got != want {
			t.Errorf("got %v, want %v", got, want)
		}
	}
}

func TestLeaderWaitsForTheFollowerThatItNeeds(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		f, _ := patientFleet(t, false)
		leader := f.leader()
		term := leader.raft.CurrentTerm()
		f.kill(f.follower())
		last := f.follower()
		f.isolate(last)
		<-time.After(10 * time.Second)
		f.heal(last)
		f.propose(leader, newcomer("x"))
		if got := leader.raft.CurrentTerm(); got != term {
			t.Errorf("term %d after a stall of the follower, want %d", got, term)
		}
		<-time.After(time.Second)
		f.isolate(last)
		<-time.After(DefaultTiming().LeaderLease + DefaultTiming().Heartbeat)
		if leader.Leads() {
			t.Error("a leader without a majority does not step down")
		}
	})
}

func TestOnlyANodeThatNoMajorityNeedsIsSpare(t *testing.T) {
	t.Parallel()
	story(t, "of three", 3, 3, func(_ *testing.T, f *fleet) {
		leader := f.leader()
		f.until("the others can do without it", leader.hasQuorumWithoutSelf)
		f.kill(f.follower())
		f.until("they need it", func() bool { return !leader.hasQuorumWithoutSelf() })
	})
}
