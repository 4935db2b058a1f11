package replica

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/go-hclog"
	"github.com/hashicorp/raft"

	"github.com/lockstep-storage/lockstep/fsm"
	"github.com/lockstep-storage/lockstep/raftnode/internal/testkit"
)

func TestReplicaAppliesInOrderAndAnswersEach(t *testing.T) {
	t.Parallel()
	r := New(hclog.NewNullLogger())
	answers := r.ApplyBatch([]*raft.Log{
		testkit.Register(t, 3, "a"),
		{Index: 4, Type: raft.LogConfiguration, Data: []byte("not a command")},
		testkit.Register(t, 5, "not a name"),
		testkit.Register(t, 6, "b"),
		testkit.CommandEntry(t, 7, 2, fsm.DeleteService{Host: "h", Term: 2}),
	})
	for i, want := range []error{nil, nil, fsm.ErrInvalid, nil, fsm.ErrNotFound} {
		if got, _ := answers[i].(error); !errors.Is(got, want) {
			t.Errorf("answer %d: %v, want %v", i, got, want)
		}
	}
	if got := r.Index(); got != 7 {
		t.Errorf("applied up to %d, want 7", got)
	}
	if refused, _ := r.Apply(testkit.CommandEntry(t, 8, 9, fsm.DeleteService{Host: "h", Term: 8})).(error); !errors.Is(refused, fsm.ErrNotFound) {
		t.Errorf("Apply answers %v", refused)
	}
}

func TestReplicaRestoresWhatItHasSaved(t *testing.T) {
	t.Parallel()
	r := New(hclog.NewNullLogger())
	r.Apply(testkit.Register(t, 1, "a"))
	snapshot, err := r.Snapshot()
	if err != nil {
		t.Fatal(err)
	}
	r.Apply(testkit.Register(t, 2, "b")) // after the snapshot, so the snapshot must not contain it

	store := raft.NewInmemSnapshotStore()
	sink, err := store.Create(1, 1, 1, raft.Configuration{}, 0, nil)
	if err != nil {
		t.Fatal(err)
	}
	if err := snapshot.Persist(sink); err != nil {
		t.Fatal(err)
	}
	snapshot.Release()
	_, saved, err := store.Open(sink.ID())
	if err != nil {
		t.Fatal(err)
	}

	other := New(hclog.NewNullLogger())
	changed := other.View(func(*fsm.State) {})
	if err := other.Restore(saved); err != nil {
		t.Fatal(err)
	}
	select {
	case <-changed:
	default:
		t.Error("a restored state wakes no watcher")
	}
	other.View(func(s *fsm.State) {
		_, a := s.Node("a")
		_, b := s.Node("b")
		if !a || b || s.Index() != 1 {
			t.Errorf("a %v, b %v, index %d; want a alone, at 1", a, b, s.Index())
		}
	})
	other.Apply(testkit.Register(t, 2, "b"))
	if _, late, err := store.Open(sink.ID()); err != nil || other.Restore(late) == nil || other.Index() != 2 {
		t.Errorf("a snapshot that came too late took the state back to index %d (%v)", other.Index(), err)
	}
	if err := other.Restore(io.NopCloser(bytes.NewReader([]byte("rubbish")))); err == nil || other.Index() != 2 {
		t.Errorf("rubbish was restored: %v, index %d", err, other.Index())
	}
}

// Readers share one copy of the state until it changes, and a kept copy does not change.
func TestReadersShareOneCopy(t *testing.T) {
	t.Parallel()
	r := New(hclog.NewNullLogger())
	empty, own := r.Applied(), r.Clone()
	if r.Applied() != empty || own == empty {
		t.Error("readers have a copy each, or share one that may be modified")
	}
	changed := r.View(func(*fsm.State) {})
	go r.Apply(testkit.Register(t, 1, "a"))
	<-changed
	if now := r.Applied(); now.Index() != 1 || r.Applied() != now || empty.Index() != 0 {
		t.Errorf("woken by index 1, a reader sees %d, and the old copy shows %d", now.Index(), empty.Index())
	}
	saved := &bytes.Buffer{}
	if _, err := New(hclog.NewNullLogger()).Applied().WriteTo(saved); err != nil {
		t.Fatal(err)
	}
	other := New(hclog.NewNullLogger())
	before := other.Applied()
	if err := other.Restore(io.NopCloser(saved)); err != nil || other.Applied() == before {
		t.Errorf("a reader sees the state from before a snapshot was restored (%v)", err)
	}
}

// Readers of the shared copy need no lock against each other, against entries that are
// applied, or against the owner of another copy. The race detector would find one.
func TestReadersDoNotRaceWithAWriter(t *testing.T) {
	t.Parallel()
	r := New(hclog.NewNullLogger())
	const entries = 200
	var running sync.WaitGroup
	for range 4 {
		running.Go(func() {
			for last := uint64(0); last < entries; {
				s := r.Applied()
				known := 0
				for range s.Nodes() {
					known++
				}
				if s.Index() < last || uint64(known) != s.Index() {
					t.Errorf("%d nodes at index %d, after index %d", known, s.Index(), last)
					return
				}
				last = s.Index()
			}
		})
	}
	for i := range uint64(entries) {
		r.Apply(testkit.Register(t, i+1, fmt.Sprint("n", i)))
		trial := r.Clone()
		_ = trial.Apply(fsm.Meta{Index: i + 2}, fsm.RegisterNode{Node: fsm.Node{ID: "trial"}})
	}
	running.Wait()
}

// BenchmarkReaders compares readers that clone the state with readers that share a copy.
// Meanwhile a writer applies an entry every 100 microseconds. The median time that this
// takes shows how long the writer waits for readers.
func BenchmarkReaders(b *testing.B) {
	for _, way := range []struct {
		name string
		read func(*Replica) *fsm.State
	}{{"a clone each", (*Replica).Clone}, {"one shared copy", (*Replica).Applied}} {
		b.Run(way.name, func(b *testing.B) {
			r := New(hclog.NewNullLogger())
			entry := testkit.Register(b, 1, "a")
			r.Apply(entry)
			ctx, stop := context.WithCancel(b.Context())
			var writer sync.WaitGroup
			var took []time.Duration
			writer.Go(func() {
				tick := time.NewTicker(100 * time.Microsecond)
				defer tick.Stop()
				for ctx.Err() == nil {
					<-tick.C
					entry.Index++
					began := time.Now()
					r.Apply(entry)
					took = append(took, time.Since(began))
				}
			})
			b.RunParallel(func(pb *testing.PB) {
				for pb.Next() {
					_, _ = way.read(r).Node("a")
				}
			})
			stop()
			writer.Wait()
			slices.Sort(took)
			b.ReportMetric(float64(took[len(took)/2].Nanoseconds()), "ns/apply")
		})
	}
}

func TestReplicaStopsAtAnEntryThatItCannotRead(t *testing.T) {
	t.Parallel()
	for name, data := range map[string][]byte{
		"empty": nil, "a newer format": {fsm.Format + 1, 1, 0xa0, 0xa0}, "an unknown kind": {fsm.Format, 255, 0xa0, 0xa0}, "rubbish": []byte("rubbish"),
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			r := New(hclog.NewNullLogger())
			defer func() {
				if recover() == nil {
					t.Error("the replica continued")
				}
				if r.Index() != 0 { // index also checks that the lock is free
					t.Errorf("applied up to %d", r.Index())
				}
			}()
			r.Apply(&raft.Log{Index: 1, Type: raft.LogCommand, Data: data})
		})
	}
}

func TestReplicaWait(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		r := New(hclog.NewNullLogger())
		done := make(chan error, 1)
		go func() { done <- r.Wait(t.Context(), 2) }()
		for i, name := range []string{"a", "b"} {
			synctest.Wait()
			if len(done) != 0 {
				t.Fatalf("it did not wait for index 2, at %d", r.Index())
			}
			r.Apply(testkit.Register(t, uint64(i+1), name))
		}
		if err := <-done; err != nil {
			t.Error(err)
		}
		ctx, cancel := context.WithTimeout(t.Context(), time.Second)
		defer cancel()
		if err := r.Wait(ctx, 3); !errors.Is(err, context.DeadlineExceeded) {
			t.Errorf("Wait = %v after its deadline", err)
		}
	})
}

func TestReconfigured(t *testing.T) {
	t.Parallel()
	r, calls := New(hclog.NewNullLogger()), 0
	r.Reconfigured = func() { calls++ }
	r.ApplyBatch([]*raft.Log{{Type: raft.LogBarrier}, {Type: raft.LogConfiguration}})
	saved := &bytes.Buffer{}
	if _, err := r.Applied().WriteTo(saved); err != nil {
		t.Fatal(err)
	}
	if err := r.Restore(io.NopCloser(saved)); err != nil || calls != 2 {
		t.Errorf("%d calls after a change and a snapshot: %v", calls, err)
	}
}
