package raftnode

import (
	"context"
	"fmt"
	"sync"

	"github.com/lockstep-storage/lockstep/fsm"
)

const (
	// forwarders is how many messages with commands can be on their way to the leader. While
	// all of them are, further commands wait, and then share the next message.
	forwarders = 4
	// maxForwarded and forwardedBytes limit one message, which is as large as its commands
	// and one answer for each.
	maxForwarded   = 64
	forwardedBytes = 512 << 10
)

// forwarder sends the commands of a follower to the leader. A message costs both nodes much
// more than a command, so under load many commands share one.
type forwarder struct {
	node  *Node
	queue chan forwardedEntry
	ended chan struct{} // closed once run has ended
}

// forwardedEntry is an encoded entry that waits for the leader's answer.
type forwardedEntry struct {
	entry  []byte
	answer chan result[applyResponse] // capacity one
}

func newForwarder(n *Node) *forwarder {
	return &forwarder{node: n, queue: make(chan forwardedEntry, forwarders*maxForwarded), ended: make(chan struct{})}
}

// send returns the leader's answer to an entry. If ctx ends first, the entry may still
// commit.
func (f *forwarder) send(ctx context.Context, entry []byte) (applyResponse, error) {
	c := forwardedEntry{entry, make(chan result[applyResponse], 1)}
	select {
	case f.queue <- c:
	case <-f.ended:
		// A node that is stopping must still be able to send its last reports.
		return askLeader[applyResponse](ctx, f.node, methodApply, entry)
	case <-ctx.Done():
		return applyResponse{}, context.Cause(ctx)
	}
	select {
	case a := <-c.answer:
		return a.value, a.err
	case <-f.ended:
		return applyResponse{}, errStopping() // if the leader has answered, a retry gets the same answer
	case <-ctx.Done():
		return applyResponse{}, context.Cause(ctx)
	}
}

// run sends messages until ctx ends.
func (f *forwarder) run(ctx context.Context) {
	defer close(f.ended)
	var senders sync.WaitGroup
	for range forwarders {
		senders.Go(func() {
			for {
				select {
				case first := <-f.queue:
					f.forward(ctx, f.collectBatch(first))
				case <-ctx.Done():
					return
				}
			}
		})
	}
	senders.Wait()
}

// collectBatch returns an entry and those that wait with it, as far as they fit into a message.
func (f *forwarder) collectBatch(first forwardedEntry) []forwardedEntry {
	all := []forwardedEntry{first}
	size := len(first.entry)
	for len(all) < maxForwarded && size < forwardedBytes {
		select {
		case next := <-f.queue:
			all = append(all, next)
			size = size + len(next.entry)
		default:
			return all
		}
	}
	return all
}

// forward sends entries to the leader and passes on its answers.
func (f *forwarder) forward(ctx context.Context, all []forwardedEntry) {
	ctx, cancel := context.WithTimeout(ctx, f.node.cfg.Timing.commitTimeout()) // the senders can give up earlier
	defer cancel()
	if len(all) == 1 {
		response, err := askLeader[applyResponse](ctx, f.node, methodApply, all[0].entry)
		all[0].answer <- result[applyResponse]{response, err}
		return
	}

	entries := make([][]byte, len(all))
	for i, c := range all {
		entries[i] = c.entry
	}
	answers, err := askLeader[[]applyOutcome](ctx, f.node, methodApplyAll, entries)

	for i, c := range all {
		switch {
		case err != nil:
			c.answer <- result[applyResponse]{err: err}
		case i >= len(answers):
			c.answer <- result[applyResponse]{err: fsm.ErrInternal}
		case answers[i].Failed != nil:
			c.answer <- result[applyResponse]{err: answers[i].Failed}
		default:
			c.answer <- result[applyResponse]{value: answers[i].Done}
		}
	}
}

// applyOutcome is the leader's answer to one of several entries.
type applyOutcome struct {
	Done   applyResponse `cbor:"1,keyasint"`
	Failed *fsm.Refusal  `cbor:"2,keyasint,omitempty"` // the entry did not enter the log, or may not have
}

// handleApplyBatch answers methodApplyAll. The entries are independent of each other.
func (n *Node) handleApplyBatch(ctx context.Context, from string, entries [][]byte) ([]applyOutcome, error) {
	if len(entries) > maxForwarded {
		return nil, fmt.Errorf("%d entries in a message, at most %d: %w", len(entries), maxForwarded, fsm.ErrInvalid)
	}
	answers := make([]applyOutcome, len(entries))
	var applying sync.WaitGroup
	for i, entry := range entries {
		applying.Go(func() {
			done, err := n.apply(ctx, from, entry)
			answers[i] = applyOutcome{done, asRefusal(err)}
		})
	}
	applying.Wait()
	return answers, nil
}
