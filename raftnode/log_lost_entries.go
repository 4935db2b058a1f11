package raftnode

import (
	"context"
	"errors"

	"github.com/lockstep-storage/lockstep/fsm"
)

// Raft never replaces a committed entry, unless a voter has forgotten it: its machine was rolled back,
// or its disk ignores fsync. That voter can then help to elect a leader without the entry. Only a
// node that knew the entry as committed can notice, when that leader cuts its log.

// ErrLostEntries ends [Node.Run] if the node has applied entries that its leader lacks.
var ErrLostEntries = errors.New("the leader lacks committed entries that this node has applied: " +
	"start the agent again, and see docs/runbooks.md#committed-entries-are-lost")

// LostEntries describes committed entries that the leader does not have.
type LostEntries struct {
	First, Last uint64     // log indexes
	State       *fsm.State // with those entries
}

// checkTruncation reports the committed entries among those that Raft is about to drop, from an index on.
// Raft's main loop calls it.
func (n *Node) checkTruncation(from uint64) {
	committed := max(n.committed.ofEarlierRun(), n.raft.CommitIndex())
	if from > committed {
		return
	}
	n.logger.Error("committed entries are lost: a voter was rolled back, or its disk has lost writes", "index", from, "last", committed)
	if n.cfg.OnLostEntries != nil {
		n.cfg.OnLostEntries(LostEntries{First: from, Last: committed, State: n.Known()})
	}

	// The saved index would show the leader's new entries before they are committed.
	n.committed.isVoid.Store(true)
	if err := n.cfg.Storage.Stable.SetUint64([]byte(keyCommitted), from-1); err != nil {
		n.logger.Warn("committed index not saved", "error", err)
	}

	// Raft applies no index twice, so only a new start can rebuild the state from the leader's entries.
	if n.raft.CommitIndex() >= from {
		notify(n.diverged)
	}
}

// stopIfDiverged calls stop once the applied state has entries that the log has lost.
func (n *Node) stopIfDiverged(ctx context.Context, stop context.CancelCauseFunc) {
	if receive(ctx, n.diverged) {
		stop(ErrLostEntries)
	}
}
