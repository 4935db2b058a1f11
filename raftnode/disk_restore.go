package raftnode

import (
	"errors"
	"fmt"
	"io"
	"sync/atomic"

	"github.com/hashicorp/raft"

	"github.com/lockstep-storage/lockstep/raftnode/internal/disk"
	"github.com/lockstep-storage/lockstep/raftnode/internal/raftshim"
	"github.com/lockstep-storage/lockstep/raftnode/internal/replica"
)

// errUnreadable marks an error of [New] whose cause is the node's stored data.
var errUnreadable = errors.New("its data cannot be read")

func unreadableError(err error) error {
	return fmt.Errorf("%w: %w", errUnreadable, disk.WithRemedy(err))
}

// startupFSM wraps the replica, and remembers why a snapshot cannot be restored while Raft starts.
// Raft would only log that and try an older snapshot, to which the log may not reach back.
type startupFSM struct {
	*replica.Replica

	started atomic.Bool
	err     error // written only while Raft starts
}

// Restore implements [raft.FSM].
func (f *startupFSM) Restore(snapshot io.ReadCloser) error {
	if f.started.Load() {
		return f.Replica.Restore(snapshot)
	}
	if f.err == nil {
		f.err = f.Replica.Restore(snapshot)
	}
	return f.err
}

// startRaft starts Raft from the newest intact snapshot.
func (n *Node) startRaft(settings *raft.Config) (err error) {
	state := &startupFSM{Replica: n.replica}
	defer state.started.Store(true)
	stable := raftshim.ChangesOnly{StableStore: n.cfg.Storage.Stable}
	n.raft, err = raft.NewRaft(settings, state, n.transport.Logs, stable, n.transport.Snapshots, n.transport)
	switch {
	case err == nil:
		return nil
	case state.err != nil:
		return unreadableError(fmt.Errorf("the newest snapshot: %w", state.err))
	}
	return unreadableError(fmt.Errorf("start raft: %w", err))
}
