package raftnode

import (
	"cmp"
	"context"
	"time"

	"github.com/hashicorp/raft"
)

// snapshotBytes is how many bytes of applied log make a snapshot due. About as many stay
// in the log behind it. Raft only counts entries, and 16,384 of the largest take 16 GiB.
const snapshotBytes = 64 << 20

// lowSpaceSnapshotBytes replaces snapshotBytes while the disk is low on space. The log then frees
// a segment before it needs the next one.
const lowSpaceSnapshotBytes = snapshotBytes / 8

// Raft refuses snapshots while the configuration changes, which is soon over. On a full
// disk they fail for longer, and each attempt writes and logs something.
const (
	minSnapshotBackoff = time.Second
	maxSnapshotBackoff = time.Minute
)

// snapshotByBytes takes a snapshot whenever the size of the log requires one, until ctx
// ends. After a failure it waits longer before each attempt.
func (n *Node) snapshotByBytes(ctx context.Context) {
	pause := minSnapshotBackoff
	for receive(ctx, time.After(pause)) {
		since := n.replica.Unsaved()
		if n.cfg.watch != nil {
			n.cfg.watch.LogBytes.Store(uint64(since.Bytes)) //nolint:gosec // a size is not negative
		}
		if since.Bytes < n.cfg.snapshotBytes && (since.Bytes < lowSpaceSnapshotBytes || !n.diskSpace().isLow()) { //mutant:snapshots-by-entries-only
			pause = minSnapshotBackoff
			continue
		}
		if err := n.snapshotKeeping(ctx, since.Entries); err != nil && ctx.Err() == nil {
			pause = min(2*pause, maxSnapshotBackoff) //mutant:failed-snapshots-retried-at-once
			n.logger.Warn("snapshot failed", "log_bytes", since.Bytes, "next_attempt", pause, "error", err)
		}
	}
}

// snapshotKeeping takes a snapshot and keeps at most the given number of entries behind
// it.
func (n *Node) snapshotKeeping(ctx context.Context, entries uint64) error {
	usual := n.raft.ReloadableConfig()
	brief := usual
	brief.TrailingLogs = min(usual.TrailingLogs, entries) //mutant:large-log-kept
	if err := n.raft.ReloadConfig(brief); err != nil {
		return err
	}
	_, err := await(ctx, n, func(time.Duration) raft.Future { return n.raft.Snapshot() })
	restoreErr := n.raft.ReloadConfig(usual)
	return cmp.Or(err, restoreErr)
}

// Snapshot writes a snapshot of the state now. Raft refuses right after a membership
// change and during a leadership transfer.
func (n *Node) Snapshot() error { return n.raft.Snapshot().Error() }
