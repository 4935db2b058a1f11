package raftnode

import (
	"sync"
	"sync/atomic"
	"time"

	"github.com/lockstep-storage/lockstep/fsm"
)

// After a start, Raft applies the log only once a leader says how much of it is committed. A
// node whose peers are lost never hears that, so its applied state is as old as its last
// snapshot. Each node therefore saves how much it knew to be committed, and shows the state up
// to there.

// keyCommitted is the stable store's key for that index.
const keyCommitted = "LockstepCommitted"

// committedEvery is how often the index is saved while it grows.
const committedEvery = time.Second

// savedCommit tracks the commit index in the stable store.
type savedCommit struct {
	atStart uint64      // what the previous process had saved; constant
	isVoid  atomic.Bool // the log has lost committed entries, so atStart means nothing

	saved   uint64 // what this process has saved
	savedAt time.Time

	mu sync.Mutex // held while state is built
	// state is the state at the index atStart. It is nil until a reader needs it, and again after
	// Raft has applied that index.
	state atomic.Pointer[fsm.State]
}

// ofEarlierRun returns the index that the previous process knew to be committed, or 0.
func (c *savedCommit) ofEarlierRun() uint64 {
	if c.isVoid.Load() {
		return 0
	}
	return c.atStart
}

// saveCommitted saves how much this node knows to be committed. The index may be lost or too
// low, so a failure only costs readers the newest changes.
func (n *Node) saveCommitted() {
	c := &n.committed
	commit := n.raft.CommitIndex() //mutant:shown-before-committed
	if commit <= max(c.saved, c.ofEarlierRun()) {
		return
	}
	// Save less often on a slow disk, because a vote would have to wait for this write.
	if time.Since(c.savedAt) < committedEvery+20*n.cfg.watch.Status().SlowSync {
		return
	}
	c.saved = commit
	c.savedAt = time.Now()
	if err := n.cfg.Storage.Stable.SetUint64([]byte(keyCommitted), commit); err != nil {
		n.logger.Warn("committed index not saved", "error", err)
	}
}

// Known returns the newest state that this node knows to be committed. It is ahead of
// [Node.Applied] only after a start, until a leader answers. Readers share it. They may keep
// it, but must not modify it.
func (n *Node) Known() *fsm.State {
	applied := n.Applied()
	c := &n.committed

	// Once Raft has applied what the previous process knew to be committed, the state built below is not needed.
	if known := c.ofEarlierRun(); applied.Index() >= known || n.raft.AppliedIndex() >= known {
		if c.state.Load() != nil {
			c.state.Store(nil)
		}
		return applied
	}

	c.mu.Lock()
	defer c.mu.Unlock()
	if c.state.Load() == nil {
		state, err := n.replica.Ahead(n.cfg.Storage.Logs, c.atStart)
		if err != nil {
			n.logger.Warn("log unreadable, showing the last snapshot", "error", err)
			return applied
		}
		c.state.Store(state)
	}

	if state := c.state.Load(); state.Index() > applied.Index() {
		return state
	}
	return applied
}
