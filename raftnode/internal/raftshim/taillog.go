package raftshim

import (
	"sync/atomic"

	"github.com/hashicorp/raft"
)

// tailLog is a log store that keeps the entries behind a snapshot while Raft installs it.
// Raft would delete the whole log of a monotonic store, but remember where the log ended.
// It would then reject the entries after the snapshot until it restarts or the leader has
// passed that end.
//
// The algorithm keeps entries that continue from the snapshot (Ongaro and Ousterhout,
// figure 13). Entries that do not continue from it have another term than the leader's.
// Raft replaces them as in any log.
type tailLog struct {
	raft.LogStore

	// installing is the last index in the snapshot that Raft is installing, and otherwise
	// 0. Raft passes it neither to this store nor to verifiedSnapshots: it makes the same
	// calls for the snapshots that it takes itself, and to cut off the end of the log. So
	// the transport sets it for the time of the message.
	installing atomic.Uint64

	beforeTruncation func(from uint64) // may be nil
}

// BeforeTruncation sets a function that runs before Raft drops the end of the log, because the leader
// has other entries from that index on. Call it before Raft starts.
func (p *Transport) BeforeTruncation(check func(from uint64)) { p.tail.beforeTruncation = check }

// isTruncation reports whether a deletion begins after the first entry. Compaction never does.
func (l *tailLog) isTruncation(from uint64) bool {
	first, err := l.FirstIndex()
	return err == nil && from > first
}

// IsMonotonic implements [raft.MonotonicLogStore]. If it returned false, Raft would keep
// entries from before an installed snapshot, and the next entry would leave a gap. Some
// stores reject gaps, and a node with a gap in its log does not start.
func (*tailLog) IsMonotonic() bool { return true } //mutant:log-keeps-a-gap

// DeleteRange implements [raft.LogStore].
func (l *tailLog) DeleteRange(from, to uint64) error {
	if end := l.installing.Load(); end != 0 && end < to { //mutant:snapshot-empties-the-log
		to = end
	}
	if from > to {
		return nil
	}
	if l.beforeTruncation != nil && l.isTruncation(from) {
		l.beforeTruncation(from)
	}
	return l.LogStore.DeleteRange(from, to)
}
