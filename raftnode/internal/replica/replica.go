package replica

import (
	"context"
	"fmt"
	"io"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hashicorp/go-hclog"
	"github.com/hashicorp/raft"

	"github.com/lockstep-storage/lockstep/fsm"
)

// Replica connects the replicated state to Raft. It decodes and applies entries, guards
// the state with a lock, and wakes the goroutines that wait for changes.
type Replica struct {
	// Reconfigured is called when the replica applies a change of Raft's configuration, or a
	// snapshot, which may hold one. Set it before Raft starts.
	Reconfigured func()
	// WallClock tells whether a request comes late. Set it before Raft starts.
	WallClock func() time.Time

	mu            sync.RWMutex
	state         *fsm.State
	shared        atomic.Pointer[fsm.State] // the copy that readers share; nil until one needs it after a change
	changed       chan struct{}             // closed and replaced at every change
	sinceSnapshot Amount                    // log since the last snapshot
	logger        hclog.Logger

	late atomic.Pointer[map[string]bool] // see Late

	// Readers add to watched while they hold mu for reading, and so also need watching.
	watching sync.Mutex
	watched  map[string]chan struct{} // by topic; closed and removed at a change that concerns it
}

var _ raft.BatchingFSM = (*Replica)(nil)

// New returns a replica with an empty state.
func New(logger hclog.Logger) *Replica {
	return &Replica{
		Reconfigured: func() {},
		WallClock:    time.Now,
		state:        fsm.NewState(),
		changed:      make(chan struct{}),
		watched:      map[string]chan struct{}{},
		logger:       logger,
	}
}

// Apply implements [raft.FSM].
func (r *Replica) Apply(entry *raft.Log) any {
	return r.ApplyBatch([]*raft.Log{entry})[0]
}

// ApplyBatch implements [raft.BatchingFSM].
func (r *Replica) ApplyBatch(entries []*raft.Log) []any {
	r.mu.Lock()
	defer r.mu.Unlock()
	defer r.wake()
	r.shared.Store(nil) // first, so that a goroutine that wakes reads the change //mutant:readers-keep-an-old-copy
	r.sinceSnapshot.add(entries)
	answers := make([]any, len(entries))
	for i, entry := range entries {
		if entry.Type == raft.LogCommand {
			answers[i] = r.apply(entry)
		}
		if entry.Type == raft.LogConfiguration {
			r.Reconfigured()
		}
	}
	return answers
}

func (r *Replica) apply(entry *raft.Log) error {
	meta, cmd, err := fsm.Decode(entry.Data)
	if err != nil {
		// If this build skipped a committed entry that it cannot decode, its state would
		// differ from the other nodes' from here on. Only stopping is safe.
		r.logger.Error("committed entry unreadable, start a newer release", "index", entry.Index, "error", err)
		panic(fmt.Sprintf("raftnode: entry %d: %v", entry.Index, err))
	}
	meta = completeMeta(meta, entry)
	r.wakeFor(cmd)
	if id, ok := r.state.Expiring(cmd); ok {
		return r.applyRequest(meta, cmd, id)
	}
	return r.state.Apply(meta, cmd)
}

// completeMeta adds what Raft knows about an entry.
func completeMeta(meta fsm.Meta, entry *raft.Log) fsm.Meta {
	meta.Index = entry.Index
	meta.Term = entry.Term
	if !entry.AppendedAt.IsZero() {
		// Use the leader's clock, which also decides about deadlines, and not that of the
		// node that received the request.
		meta.At = fsm.TimeOf(entry.AppendedAt)
	}
	return meta
}

// Snapshot implements [raft.FSM]. Raft applies nothing while it runs, so it only clones
// the state. Raft then writes the clone while it applies further entries.
func (r *Replica) Snapshot() (raft.FSMSnapshot, error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	return snapshot{state: r.state.Clone(), since: r.sinceSnapshot, of: r}, nil
}

// Unsaved returns how much log there is since the last snapshot.
func (r *Replica) Unsaved() Amount {
	r.mu.RLock()
	defer r.mu.RUnlock()
	return r.sinceSnapshot
}

// saved subtracts the log that a finished snapshot holds.
func (r *Replica) saved(held Amount) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.sinceSnapshot.sub(held)
}

// Restore implements [raft.FSM]. It rejects a snapshot that is older than the state. Raft
// installs every snapshot that a leader of its term sends, and a delayed one may arrive
// after later entries.
func (r *Replica) Restore(rc io.ReadCloser) error {
	defer func() { _ = rc.Close() }() // Raft has already verified the stream
	state, err := fsm.ReadState(rc)
	if err != nil {
		return err
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	if now := r.state.Index(); state.Index() < now {
		return fmt.Errorf("a snapshot of index %d came too late: %d is applied", state.Index(), now)
	}
	r.state = state
	r.sinceSnapshot = Amount{}
	r.Reconfigured() //mutant:snapshot-hides-a-change-of-voters
	r.shared.Store(nil)
	r.wake()
	r.wakeWatchers() //mutant:members-sleep-through-a-snapshot
	return nil
}

// View calls fn with the current state. The function must neither keep nor modify it. The
// returned channel is closed at the first change after that.
func (r *Replica) View(fn func(*fsm.State)) <-chan struct{} {
	r.mu.RLock()
	defer r.mu.RUnlock()
	fn(r.state)
	return r.changed
}

// Applied returns the current state. Readers share one copy until the next change, and
// only the first of them takes the lock. They may keep the copy, but must not modify it.
func (r *Replica) Applied() *fsm.State {
	if s := r.shared.Load(); s != nil {
		return s
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	s := r.shared.Load() // another reader may have been first
	if s == nil {
		s = r.state.Clone()
		r.shared.Store(s)
	}
	return s
}

// Clone returns a copy of the state that the caller may modify.
func (r *Replica) Clone() *fsm.State {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.state.Clone()
}

// Ahead returns the state after the entry at index, which Raft has not applied yet.
func (r *Replica) Ahead(logs raft.LogStore, index uint64) (*fsm.State, error) {
	first, err := logs.FirstIndex()
	if err != nil {
		return nil, err
	}
	ahead := &Replica{WallClock: r.WallClock, state: r.Clone(), logger: r.logger}
	for i := max(first, ahead.state.Index()+1); i <= index; i++ {
		var entry raft.Log
		if err := logs.GetLog(i, &entry); err != nil {
			return nil, fmt.Errorf("read entry %d: %w", i, err)
		}
		if entry.Type == raft.LogCommand {
			_ = ahead.apply(&entry) // a refusal is part of the log, and no fault
		}
	}
	return ahead.state, nil
}

// Wait blocks until this node has applied the command at index.
func (r *Replica) Wait(ctx context.Context, index uint64) error {
	for {
		var applied uint64
		changed := r.View(func(s *fsm.State) { applied = s.Index() })
		if applied >= index {
			return nil
		}
		select {
		case <-changed:
		case <-ctx.Done():
			return fmt.Errorf("wait for index %d, now at %d: %w", index, applied, context.Cause(ctx))
		}
	}
}

// Index returns the log index of the last command that is applied here.
func (r *Replica) Index() (applied uint64) {
	r.View(func(s *fsm.State) { applied = s.Index() })
	return applied
}

// snapshot is a private copy of the state for a snapshot. It also holds the amount of log
// since the previous snapshot.
type snapshot struct {
	state *fsm.State
	since Amount
	of    *Replica
}

// Persist implements [raft.FSMSnapshot].
func (c snapshot) Persist(sink raft.SnapshotSink) error {
	if _, err := c.state.WriteTo(sink); err != nil {
		_ = sink.Cancel()
		return err
	}
	if err := sink.Close(); err != nil {
		return err
	}
	c.of.saved(c.since)
	return nil
}

// Release implements [raft.FSMSnapshot].
func (snapshot) Release() {}

// Amount is a number of log entries and their total size.
type Amount struct {
	Entries uint64
	Bytes   int
}

func (a *Amount) add(entries []*raft.Log) {
	a.Entries += uint64(len(entries))
	for _, entry := range entries {
		a.Bytes += len(entry.Data)
	}
}

// sub subtracts the entries that a snapshot holds. The result stays at zero or above,
// because another snapshot may have been installed and reset the count in the meantime.
func (a *Amount) sub(held Amount) {
	a.Entries -= min(a.Entries, held.Entries)
	a.Bytes -= min(a.Bytes, held.Bytes)
}
