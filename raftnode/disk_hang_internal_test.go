package raftnode

import (
	"context"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/go-hclog"
	"github.com/hashicorp/raft"

	"github.com/lockstep-storage/lockstep/raftnode/internal/disk"
	"github.com/lockstep-storage/lockstep/raftnode/internal/testkit"
)

// The probe writes into the data directory. So the process must keep the directory's lock
// until the last probe has ended.
func TestDirectoryIsHeldUntilTheLastProbeHasEnded(t *testing.T) {
	t.Parallel()
	s := &site{tb: t, api: map[string]*Process{}}
	p, err := s.open(t.TempDir(), "a", disk.LogStoreWAL, "east", 1)
	if err != nil {
		t.Fatal(err)
	}
	probing, open, probe := make(chan struct{}), make(chan struct{}), p.watch.Probe
	began := sync.OnceFunc(func() { close(probing) })
	p.watch.Probe = func() (free, keep uint64, err error) {
		began()
		<-open
		return probe()
	}
	ctx, cancel := context.WithCancel(t.Context())
	ended := make(chan error, 1)
	go func() { ended <- p.Run(ctx) }()
	<-probing
	cancel()
	select {
	case err := <-ended:
		close(open)
		t.Fatalf("the directory was given up while a probe was under way: %v", err)
	case <-time.After(2 * time.Second):
	}
	close(open)
	if err := <-ended; err != nil {
		t.Error(err)
	}
}

// stallingStore is a log on a disk that hangs on demand.
type stallingStore struct {
	*raft.InmemStore
	gate *testkit.Gate
}

func (s *stallingStore) StoreLog(entry *raft.Log) error { return s.StoreLogs([]*raft.Log{entry}) }

func (s *stallingStore) StoreLogs(entries []*raft.Log) error {
	s.gate.Pass()
	return s.InmemStore.StoreLogs(entries)
}

// TestLeaderWhoseStoreHangs covers the same case as TestLeaderWhoseDiskHangs, with a
// simulated store and probe.
func TestLeaderWhoseStoreHangs(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		disks := map[*fleetNode]*testkit.Gate{}
		ctx, cancel := context.WithCancel(t.Context())
		defer cancel()
		f := startAdapted(t, 3, 3, func(f *fleet, n *fleetNode, cfg *Config) {
			gate := new(testkit.Gate)
			w := disk.NewWatch("/data", hclog.NewNullLogger())
			w.Probe = func() (free, keep uint64, err error) { gate.Pass(); return 1 << 30, 0, nil }
			w.Mute, w.Unmute = func() { f.unplug(n) }, func() { f.connect(n) }
			disks[n], cfg.watch = gate, w
			cfg.Storage.Logs = &stallingStore{InmemStore: n.store, gate: gate}
			go w.RunProbes(ctx)
			go w.Run(ctx)
		})
		old := f.leader()
		open := disks[old].Close()
		hung := time.Now()
		if err := f.submit(old, time.Second, "", newcomer("lost")); err == nil {
			t.Error("acknowledged by a node that cannot write")
		}
		f.until("another leads", func() bool { n := f.leader(); return n != nil && n != old })
		f.propose(f.leader(), newcomer("while-it-hangs"))
		if took := time.Since(hung); took > 15*time.Second {
			t.Errorf("the next commit came after %v", took)
		}
		if _, err := old.leading(); err == nil || old.Status().Leader == old.id || old.Status().Disk.StalledSince.IsZero() {
			t.Errorf("the node whose disk hangs says %+v", old.Status())
		}
		if _, err := old.Answer(t.Context(), "", methodTerm, nil); err == nil {
			t.Error("a node whose disk hangs vouches for a term")
		}
		open()
		f.propose(old, newcomer("back"))
		if _, err := old.leading(); err == nil {
			t.Error("the old leader keeps leading")
		}
	})
}
