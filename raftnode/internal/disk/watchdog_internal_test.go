package disk

import (
	"context"
	"errors"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/go-hclog"
	"github.com/hashicorp/raft"
	"golang.org/x/sys/unix"

	"github.com/lockstep-storage/lockstep/raftnode/internal/testkit"
)

// watched is a Watch with a disk that the test controls.
type watched struct {
	*Watch
	gate   testkit.Gate
	mu     sync.Mutex
	err    error
	silent []bool
}

func newWatched() *watched {
	w := &watched{Watch: NewWatch("/data", hclog.NewNullLogger())}
	w.Probe = func() (free, keep uint64, err error) {
		w.gate.Pass()
		w.mu.Lock()
		defer w.mu.Unlock()
		return 1 << 30, 0, w.err
	}
	w.Mute, w.Unmute = func() { w.say(true) }, func() { w.say(false) }
	return w
}

// run starts the probes and the watchdog.
func (w *watched) run(ctx context.Context) {
	go w.RunProbes(ctx)
	w.Run(ctx)
}

func (w *watched) say(silent bool) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.silent = append(w.silent, silent)
}

func (w *watched) said() []bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.silent
}

func TestStalledDiskSilencesTheNode(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		w := newWatched()
		ctx, cancel := context.WithCancel(t.Context())
		defer cancel()
		go w.run(ctx)
		pause(10 * time.Second)
		if w.Unusable() || len(w.said()) != 0 {
			t.Fatal("a disk that answers is held for stalled")
		}
		open := w.gate.Close()
		pause(muteAfter - probeEvery)
		if w.Unusable() {
			t.Error("a disk that is slow is held for stalled")
		}
		pause(3 * probeEvery)
		if s := w.Status(); !w.Unusable() || s.StalledSince.IsZero() || time.Since(s.StalledSince) < muteAfter {
			t.Errorf("after %v the node is not silent: %+v", muteAfter+2*probeEvery, s)
		}
		open()
		pause(2 * probeEvery)
		if s := w.Status(); w.Unusable() || !s.StalledSince.IsZero() || s.Free != 1<<30 {
			t.Errorf("the disk answers again, the node does not: %+v", s)
		}
		if said := w.said(); len(said) != 2 || !said[0] || said[1] {
			t.Errorf("silence was asked for: %v", said)
		}
	})
}

func TestNodeThatTheLastMajorityNeedsStays(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		w := newWatched()
		var spare atomic.Bool
		w.QuorumWithoutSelf = spare.Load
		ctx, cancel := context.WithCancel(t.Context())
		defer cancel()
		go w.run(ctx)
		defer w.gate.Close()()
		pause(muteAfter + time.Second)
		if w.Unusable() || w.Status().StalledSince.IsZero() {
			t.Errorf("silent: %v, %+v", w.Unusable(), w.Status())
		}
		spare.Store(true)
		if pause(time.Second); !w.Unusable() {
			t.Error("it stays although the others can do without it")
		}
		spare.Store(false)
		if pause(2 * exitAfter); w.Unusable() || !slices.Equal(w.said(), []bool{true, false}) {
			t.Errorf("it has not returned to the last majority: %v, %v", w.said(), w.Failure())
		}
	})
}

func TestOnlySeveralSlowSyncsMakeASlowDisk(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		w := newWatched()
		const ms = time.Millisecond
		for i, probe := range []struct{ took, slow time.Duration }{{ms, 0}, {900 * ms, 0}, {200 * ms, 0}, {300 * ms, 200 * ms}, {ms, 0}} {
			w.beginProbe(false)
			pause(probe.took)
			if w.endProbe(1<<30, 0, nil); w.Status().SlowSync != probe.slow {
				t.Errorf("after probe %d: got %v, want %v", i, w.Status().SlowSync, probe.slow)
			}
		}
	})
}

func TestStuckDiskEndsTheProcess(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		w := newWatched()
		ctx, cancel := context.WithCancel(t.Context())
		defer cancel()
		go w.run(ctx)
		synctest.Wait()
		defer w.gate.Close()()
		pause(exitAfter - time.Second)
		if w.Failure() != nil {
			t.Fatal(w.Failure())
		}
		pause(2 * time.Second)
		select {
		case <-w.failed:
		default:
			t.Fatal("the process keeps running")
		}
		failed, ok := errors.AsType[*Error](w.Failure())
		if !ok || failed.Dir != "/data" || !strings.Contains(failed.Error(), "/data") || !strings.Contains(failed.Error(), "has not answered") {
			t.Error(w.Failure())
		}
	})
}

func TestAnswersOfTheDisk(t *testing.T) {
	t.Parallel()
	for name, test := range map[string]struct {
		err  error
		free uint64
		dead bool
	}{
		"it writes":             {err: nil, free: 1 << 30, dead: false},
		"it is full":            {err: unix.ENOSPC, free: 0, dead: false},
		"the quota is used up":  {err: unix.EDQUOT, free: 0, dead: false},
		"it fails":              {err: unix.EIO, free: 0, dead: true},
		"it is read-only":       {err: unix.EROFS, free: 0, dead: true},
		"the directory is gone": {err: unix.ENOENT, free: 0, dead: true},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			w := newWatched()
			w.endProbe(1<<30, 0, test.err)
			if w.Unusable() != test.dead || (!test.dead && w.Status().Free != test.free) {
				t.Errorf("dead %v, %+v", w.Unusable(), w.Status())
			}
		})
	}
}

// A process that was suspended for a minute must not blame its disk, which had no time to
// answer.
func TestStoppedProcessDoesNotBlameTheDisk(t *testing.T) {
	t.Parallel()
	w := newWatched()
	w.began = time.Now()
	w.checkProbe(time.Now().Add(time.Minute))
	if w.Unusable() {
		t.Error("the disk is held for stalled")
	}
	synctest.Test(t, func(t *testing.T) {
		w := newWatched()
		ctx, cancel := context.WithCancel(t.Context())
		defer cancel()
		w.Mute = sync.OnceFunc(func() { pause(2 * exitAfter) }) // suspends the watchdog, as if the process were stopped
		go w.run(ctx)
		synctest.Wait()
		open := w.gate.Close()
		pause(2*exitAfter + exitAfter/2)
		if err := w.Failure(); err != nil {
			t.Errorf("after the process was stopped: %v", err)
		}
		open()
	})
}

// pause lets time pass in a synctest bubble.
func pause(d time.Duration) { <-time.After(d) }

// A failed write must end the process, whichever store fails.
func TestWhatCannotBeWrittenEndsTheProcess(t *testing.T) {
	t.Parallel()
	w := newWatched()
	log := &guardedLog{LogStore: failingStore{}, path: "/data/wal", failed: w.fail, mark: new(tailMark)}
	if err := log.StoreLog(new(raft.Log)); !errors.Is(err, unix.ENOSPC) {
		t.Error(err)
	}
	if err := w.Failure(); !errors.Is(err, unix.ENOSPC) || !strings.Contains(err.Error(), "/data/wal") {
		t.Error(err)
	}
	w = newWatched()
	stable := &guardedStable{StableStore: failingStore{}, path: "/data/stable.db", failed: w.fail}
	returned := make(chan struct{})
	go func() {
		defer close(returned)
		_ = stable.SetUint64([]byte("CurrentTerm"), 7)
	}()
	select {
	case <-w.failed:
	case <-returned:
		t.Error("Raft is told, and panics")
	}
	if err := w.Failure(); !strings.Contains(err.Error(), "CurrentTerm") {
		t.Error(err)
	}
}

// failingStore is a store on a full disk.
type failingStore struct{ *raft.InmemStore }

func (failingStore) StoreLogs([]*raft.Log) error { return unix.ENOSPC }

func (failingStore) SetUint64([]byte, uint64) error { return unix.ENOSPC }
