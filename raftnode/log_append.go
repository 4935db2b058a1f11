package raftnode

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/hashicorp/raft"

	"github.com/lockstep-storage/lockstep/fsm"
)

// reportBatchDelay is how long a member's report of its drain or its switch waits for another
// entry. The failover continues only with the last member's report. So the leader appends all
// of them together with its next decision, which saves several writes in a row.
const reportBatchDelay = 10 * time.Millisecond

// pendingEntry is an entry on its way into the log.
type pendingEntry struct {
	from     string // the node that submitted it
	request  string
	entry    []byte
	cmd      fsm.Command                   // in entry
	deadline time.Time                     // for Raft to accept it
	done     chan result[raft.ApplyFuture] // capacity one
}

// isReport reports whether the entry is a member's report of its drain or its switch.
func (a *pendingEntry) isReport() bool {
	switch a.cmd.(type) {
	case fsm.MemberDrained, fsm.MemberSwitched:
		return true
	}
	return false
}

// appendEntry queues an entry and returns Raft's result, or gives up when ctx ends. An entry that
// Raft has received by then may still commit.
func (n *Node) appendEntry(ctx context.Context, a *pendingEntry) (raft.ApplyFuture, error) {
	if !n.raftCalls.begin() {
		return nil, asNotLeader(raft.ErrRaftShutdown)
	}

	a.deadline = time.Now().Add(timeLeft(ctx))
	a.done = make(chan result[raft.ApplyFuture], 1)

	mayWait := n.appends.add(a)
	if mayWait {
		// Wake the coordinator, whose next decision flushes the report. The timer is the fallback.
		notify(n.appends.report)
		defer time.AfterFunc(reportBatchDelay, func() { n.flushEntry(a) }).Stop() //mutant:report-waits-for-ever
	} else {
		n.flushEntry(a)
	}

	select {
	case done := <-a.done:
		return done.value, done.err
	case <-ctx.Done():
		// An entry that is still queued never reaches Raft.
		if n.appends.withdraw(a) { //mutant:entry-waits-without-its-caller
			n.finishEntry(a)
		}
		return nil, fmt.Errorf("%w: raft has not answered: %w", fsm.ErrNoLeader, context.Cause(ctx))
	}
}

// flushEntry makes an entry part of the next group, together with all other queued entries.
func (n *Node) flushEntry(a *pendingEntry) {
	if n.appends.makeDue(a) {
		go n.appendWaiting() // the node waits for its entries before it shuts Raft down
	}
}

// appendWaiting gives Raft one group after the other, until no entry is due.
func (n *Node) appendWaiting() {
	for {
		n.appends.orderLock <- struct{}{}
		group := n.appends.take()
		futures := make([]raft.ApplyFuture, len(group))
		for i, a := range group {
			futures[i] = n.raft.Apply(a.entry, max(time.Until(a.deadline), time.Millisecond))
		}
		<-n.appends.orderLock
		if group == nil {
			return
		}
		for i, a := range group {
			err := asNotLeader(futures[i].Error())
			n.finishEntry(a)
			a.done <- result[raft.ApplyFuture]{futures[i], err}
		}
	}
}

// finishEntry forgets an entry that Raft has answered, or will never get.
func (n *Node) finishEntry(a *pendingEntry) {
	defer n.raftCalls.running.Done()
	q := n.appends
	q.mu.Lock()
	defer q.mu.Unlock()
	q.reported = slices.DeleteFunc(q.reported, func(b *pendingEntry) bool { return b == a })
	q.requests[a.request]--
	if q.requests[a.request] == 0 {
		delete(q.requests, a.request)
	}
}
