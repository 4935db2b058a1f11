package sim

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"maps"
	"slices"
	"time"

	"github.com/hashicorp/raft"
)

// files is a disk as opened by one process.
type files struct {
	*disk
	process *process
	content *content
}

var (
	_ raft.LogStore      = files{}
	_ raft.StableStore   = files{}
	_ raft.SnapshotStore = files{}

	errNoSpace = errors.New("no space left on device")
	errIO      = errors.New("input/output error")
)

// do makes a write durable. It calls keep with the number of durable units. A failed write
// ends the process, as raftnode's guards do, because Raft's memory then differs from the
// disk.
func (f files) do(units int, keep func(n int)) error {
	err := f.write(units, keep)
	if err != nil && f.process.lives() {
		f.stats.Add("disk: a failed write ends the process", 1)
		f.fatal(f.process)
	}
	return err
}

func (f files) write(units int, keep func(n int)) error {
	if !f.process.runs() {
		return errKilled
	}
	w := &write{units: units, keep: keep}
	f.mu.Lock()
	f.pending[w] = struct{}{}
	latency := f.latency
	f.mu.Unlock()
	if latency > 0 {
		<-time.After(latency)
	}
	for {
		f.mu.Lock()
		stalled := f.stalled
		if stalled == nil {
			err := f.finish(w)
			f.mu.Unlock()
			if !f.process.runs() {
				return errKilled // the process has died, so it gets no answer
			}
			return err
		}
		f.mu.Unlock()
		select {
		case <-stalled:
		case <-f.process.died:
			return errKilled
		}
	}
}

// finish ends a write with success or an error. The caller holds f.mu.
func (f files) finish(w *write) error {
	_, under := f.pending[w]
	delete(f.pending, w)
	switch {
	case !under || !f.process.lives():
		return errKilled // a crash has decided the fate of the write
	case f.failing != nil:
		return f.failing
	}
	w.keep(w.units)
	return nil
}

// read blocks while the process is stopped.
func (f files) read() error {
	if !f.process.runs() {
		return errKilled
	}
	return nil
}

// FirstIndex implements [raft.LogStore].
func (f files) FirstIndex() (uint64, error) {
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.content.first, nil
}

// LastIndex implements [raft.LogStore].
func (f files) LastIndex() (uint64, error) {
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.content.last, nil
}

// GetLog implements [raft.LogStore].
func (f files) GetLog(index uint64, log *raft.Log) error {
	f.mu.Lock()
	defer f.mu.Unlock()
	e, ok := f.content.logs[index]
	if !ok {
		return raft.ErrLogNotFound
	}
	*log = *e
	return nil
}

// StoreLog implements [raft.LogStore].
func (f files) StoreLog(log *raft.Log) error { return f.StoreLogs([]*raft.Log{log}) }

// StoreLogs implements [raft.LogStore].
func (f files) StoreLogs(logs []*raft.Log) error {
	if ahead := f.wall(); ahead != 0 && f.process.leads() {
		for _, log := range logs {
			log.AppendedAt = log.AppendedAt.Add(ahead) // Raft has used the real wall clock
		}
	}
	for _, log := range logs {
		if log.Type == raft.LogConfiguration {
			f.judge.configured(f.name, raft.DecodeConfiguration(log.Data))
		}
	}
	return f.do(len(logs), func(n int) {
		for _, log := range logs[:n] {
			e := new(*log)
			f.content.add(e)
			f.archive[e.Index] = e
		}
	})
}

// DeleteRange implements [raft.LogStore].
func (f files) DeleteRange(from, to uint64) error {
	return f.do(1, func(n int) {
		if n == 0 {
			return
		}
		if to >= f.content.last { // a conflict with the leader; a compaction keeps the last entries
			maps.DeleteFunc(f.archive, func(i uint64, _ *raft.Log) bool { return i >= from })
		}
		f.content.drop(from, to)
	})
}

// Set implements [raft.StableStore].
func (f files) Set(key, value []byte) error {
	if f.bolt {
		if err := f.do(0, func(int) {}); err != nil {
			return err
		}
	}
	return f.do(1, func(n int) {
		if n == 1 {
			f.content.keys[string(key)] = string(value)
		}
	})
}

// errNotFound has the text that Raft expects for a key that was never set.
var errNotFound = errors.New("not found")

// Get implements [raft.StableStore].
func (f files) Get(key []byte) ([]byte, error) {
	f.mu.Lock()
	defer f.mu.Unlock()
	value, ok := f.content.keys[string(key)]
	if !ok {
		return nil, errNotFound
	}
	return []byte(value), nil
}

// SetUint64 implements [raft.StableStore]. It hides an error for the current term, on
// which Raft would panic, because a failed write has already ended the process.
func (f files) SetUint64(key []byte, value uint64) error {
	err := f.Set(key, fmt.Append(nil, value))
	if string(key) == "CurrentTerm" {
		return nil
	}
	return err
}

// GetUint64 implements [raft.StableStore].
func (f files) GetUint64(key []byte) (uint64, error) {
	text, err := f.Get(key)
	if err != nil {
		return 0, err
	}
	var value uint64
	_, err = fmt.Sscan(string(text), &value)
	return value, err
}

const snapshotsKept = 2

// Create implements [raft.SnapshotStore].
func (f files) Create(version raft.SnapshotVersion, index, term uint64, configuration raft.Configuration,
	configurationIndex uint64, _ raft.Transport,
) (raft.SnapshotSink, error) {
	if err := f.read(); err != nil {
		return nil, err
	}
	return &sink{files: f, meta: raft.SnapshotMeta{
		Version: version, ID: fmt.Sprintf("%d-%d-%d", term, index, time.Now().UnixNano()), Index: index, Term: term,
		Configuration: configuration, ConfigurationIndex: configurationIndex,
	}}, nil
}

// List implements [raft.SnapshotStore].
func (f files) List() ([]*raft.SnapshotMeta, error) {
	f.mu.Lock()
	defer f.mu.Unlock()
	var all []*raft.SnapshotMeta
	for _, s := range f.content.snapshots {
		all = append(all, new(s.meta))
	}
	return all, nil
}

// Open implements [raft.SnapshotStore].
func (f files) Open(id string) (*raft.SnapshotMeta, io.ReadCloser, error) {
	if err := f.read(); err != nil {
		return nil, nil, err
	}
	f.mu.Lock()
	defer f.mu.Unlock()
	for _, s := range f.content.snapshots {
		if s.meta.ID == id {
			return new(s.meta), io.NopCloser(bytes.NewReader(s.data)), nil
		}
	}
	return nil, nil, fmt.Errorf("snapshot %s: %w", id, errNotFound)
}

// sink is an unfinished snapshot. The snapshot exists only after Close.
type sink struct {
	files
	meta raft.SnapshotMeta
	data bytes.Buffer
	done bool
}

// ID implements [raft.SnapshotSink].
func (s *sink) ID() string { return s.meta.ID }

// Write implements [io.Writer].
func (s *sink) Write(p []byte) (int, error) { return s.data.Write(p) }

// Cancel implements [raft.SnapshotSink].
func (s *sink) Cancel() error {
	s.done = true
	return nil
}

// Close implements [io.Closer].
func (s *sink) Close() error {
	if s.done {
		return nil
	}
	s.done = true
	s.meta.Size = int64(s.data.Len())
	return s.do(1, func(n int) {
		if n == 0 {
			return
		}
		s.dropUncertain(s.meta)
		c := s.content
		c.snapshots = append([]*snapshot{{s.meta, s.data.Bytes()}}, c.snapshots...)
		slices.SortStableFunc(c.snapshots, func(a, b *snapshot) int { return int(b.meta.Index) - int(a.meta.Index) }) //nolint:gosec // small numbers
		c.snapshots = c.snapshots[:min(len(c.snapshots), snapshotsKept)]
	})
}
