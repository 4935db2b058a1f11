package raftshim

import (
	"errors"
	"fmt"
	"io"
	"sync"
	"sync/atomic"

	"github.com/hashicorp/raft"

	"github.com/lockstep-storage/lockstep/fsm"
)

// verifiedSnapshots checks a snapshot from a leader by decoding it, before the store
// keeps it. Raft itself would keep the snapshot first and decode it afterwards. An
// unreadable snapshot would then be the newest one, and every later start would fail on
// it. The check needs memory for a second state while the snapshot arrives.
type verifiedSnapshots struct {
	raft.SnapshotStore
	installing *atomic.Uint64 // last index in the snapshot that is arriving; otherwise 0
}

// Create implements [raft.SnapshotStore].
func (v *verifiedSnapshots) Create(
	version raft.SnapshotVersion,
	index, term uint64,
	configuration raft.Configuration,
	configurationIndex uint64,
	trans raft.Transport,
) (raft.SnapshotSink, error) {
	sink, err := v.SnapshotStore.Create(version, index, term, configuration, configurationIndex, trans)
	if err != nil || v.installing.Load() != index {
		return sink, err
	}
	content, to := io.Pipe()
	read := make(chan error, 1)
	go func() { read <- verify(content, index) }()
	return &verifiedSink{SnapshotSink: sink, to: to, result: sync.OnceValue(func() error { return <-read })}, nil
}

// verify decodes a whole snapshot, whose last entry must not be after index.
func verify(content *io.PipeReader, index uint64) error {
	state, err := fsm.ReadState(content)
	if err == nil && state.Index() > index {
		err = fmt.Errorf("the snapshot goes up to entry %d and is said to go up to %d: %w",
			state.Index(), index, fsm.ErrInvalid)
	}
	if err == nil {
		_, err = io.Copy(io.Discard, content)
	}
	content.CloseWithError(err)
	return err
}

// verifiedSink receives a snapshot from a leader. Raft closes or cancels each one,
// sometimes twice. This node may also be taking its own snapshot up to the same entry,
// and the replica closes that one first.
type verifiedSink struct {
	raft.SnapshotSink
	to     *io.PipeWriter
	result func() error // waits for the result of verify
}

// Write implements [io.Writer].
func (s *verifiedSink) Write(b []byte) (int, error) {
	if n, err := s.to.Write(b); err != nil {
		return n, fmt.Errorf("the snapshot cannot be read: %w", err)
	}
	return s.SnapshotSink.Write(b)
}

// Close implements [io.Closer]. It discards an unreadable snapshot.
func (s *verifiedSink) Close() error {
	_ = s.to.Close()                   // never fails
	if err := s.result(); err != nil { //mutant:snapshot-kept-unread
		return errors.Join(fmt.Errorf("the snapshot cannot be read: %w", err), s.SnapshotSink.Cancel())
	}
	return s.SnapshotSink.Close()
}

// Cancel implements [raft.SnapshotSink].
func (s *verifiedSink) Cancel() error {
	s.to.CloseWithError(io.ErrUnexpectedEOF)
	_ = s.result() // waits for verify to end; the result does not matter
	return s.SnapshotSink.Cancel()
}
