package raftnode

import (
	"context"
	"errors"
	"fmt"

	"github.com/hashicorp/raft"

	"github.com/lockstep-storage/lockstep/fsm"
)

// View calls fn with the current state. The function must neither keep nor modify it. The
// returned channel is closed at the first change after that.
func (n *Node) View(fn func(*fsm.State)) (changed <-chan struct{}) { return n.replica.View(fn) }

// ViewFor is like View, but changes that concern only other clusters than that of a service
// leave the channel open.
func (n *Node) ViewFor(host string, fn func(*fsm.State)) (changed <-chan struct{}) {
	return n.replica.ViewFor(host, fn)
}

// Applied returns the state that this node has applied. Readers share it. They may keep
// it, but must not modify it.
func (n *Node) Applied() *fsm.State { return n.replica.Applied() }

// Clone returns a copy of the state that the caller may modify.
func (n *Node) Clone() *fsm.State { return n.replica.Clone() }

// Wait blocks until this node has applied the command at index.
func (n *Node) Wait(ctx context.Context, index uint64) error { return n.replica.Wait(ctx, index) }

// Linearize waits until this node has applied everything that any node had committed
// before the call. A [Node.View] after it is therefore linearizable. It retries through
// elections until ctx ends, and then returns [fsm.ErrNoLeader].
func (n *Node) Linearize(ctx context.Context) error {
	if err := n.catchUp(ctx); err != nil {
		return err
	}
	return n.awaitServedFormat(ctx)
}

// catchUp is like [Node.Linearize], and also works while the log has an old format.
func (n *Node) catchUp(ctx context.Context) error {
	return n.retry(ctx, func() error {
		index, leased := n.leasedIndex()
		if !leased {
			var err error
			if index, err = n.readIndexes.get(ctx, struct{}{}); err != nil {
				return err
			}
		}
		return n.Wait(ctx, index)
	})
}

// askReadIndex asks the leader, which may be this node, for the index that a linearizable
// read must wait for.
func (n *Node) askReadIndex(ctx context.Context, _ struct{}) (uint64, error) {
	ctx, cancel := context.WithTimeout(ctx, 2*n.cfg.Timing.rpcTimeout())
	defer cancel()
	read, err := askLeader[indexResponse](ctx, n, methodRead, n.readerTerm())
	return read.Index, err
}

// leasedIndex returns the read index without any request, if this node holds the read lease.
func (n *Node) leasedIndex() (index uint64, ok bool) {
	lead, err := n.leading()
	if err != nil {
		return 0, false
	}
	index, err = n.lastCommand(n.raft.CommitIndex())
	return index, err == nil && n.readLease.holds(lead.term(), n.cfg.Clock()) // must come after the index
}

// readIndex returns, on the leader, the index that a linearizable read must wait for.
func (n *Node) readIndex(ctx context.Context, by readRequester) (indexResponse, error) {
	lead, err := n.leading()
	if err != nil {
		return indexResponse{}, err
	}

	// Use the cheapest proof that this node still leads: the read lease, the requester's own term,
	// or a request to all voters.
	index, leased := n.leasedIndex()
	if !leased {
		if n.isQuorumWith(by, lead.term()) {
			index, err = n.lastCommand(n.raft.CommitIndex())
		} else {
			index, err = n.provenIndex(ctx, lead)
		}
	}
	if err == nil && by.id != n.cfg.ID {
		n.transport.Announce(index)
	}
	return indexResponse{index}, err
}

// provenIndex returns the index of the last committed command, and proves that no newer
// leader had committed more by then. The proof holds because the voters confirm the term
// after this node has read the index.
func (n *Node) provenIndex(ctx context.Context, lead *leadership) (uint64, error) {
	index, err := n.lastCommand(n.raft.CommitIndex())
	if err != nil {
		return 0, err
	}
	// This never relies on the read lease, because the leases of services depend on it.
	_, err = n.termChecks.get(ctx, lead.term()) //mutant:no-proof-by-voters,service-leases-under-a-read-lease
	return index, err
}

// lastCommand returns an index to wait for that covers every command up to commit. Only
// commands advance the state's index, so waiting for an entry of another kind would never
// end.
func (n *Node) lastCommand(commit uint64) (uint64, error) {
	applied := n.replica.Index()
	for i := commit; i > applied; i-- {
		var entry raft.Log
		err := n.cfg.Storage.Logs.GetLog(i, &entry)
		if errors.Is(err, raft.ErrLogNotFound) {
			break // the entry is in a snapshot, so this node has applied it
		}
		if err != nil {
			return 0, fmt.Errorf("read entry %d: %w", i, err)
		}
		if entry.Type == raft.LogCommand {
			return i, nil
		}
	}
	return n.replica.Index(), nil
}
