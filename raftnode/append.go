package raftnode

import (
	"context"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/hashicorp/raft"

	"github.com/lockstep-storage/lockstep/fsm"
)

// appenders is how many groups of entries can be on their way through Raft. While all of them
// are, further entries wait, and then form the next group. Raft alone would start a write and a
// message for every few entries. With two, an entry does not wait for a single other one.
const appenders = 2

// farAppenders takes its place between far sites, where an entry that waits loses a round trip.
const farAppenders = 64

// gatherReports is how long a member's report of its drain or its switch waits for another
// entry. The failover continues only with the last member's report. So the leader appends all
// of them together with its next decision, which saves several writes in a row.
const gatherReports = 10 * time.Millisecond

// appendQueue holds the entries that wait for an appender. Each has a caller that waits, which
// bounds their number.
type appendQueue struct {
	turn   chan struct{} // capacity one: a lock that keeps the groups in order
	report chan struct{} // capacity one: a report has begun to wait

	mu       sync.Mutex
	waiting  []*appending
	reported []*appending   // the reports among them, and those that Raft has not answered yet
	due      bool           // one of them must not wait for further entries
	running  int            // appenders
	requests map[string]int // number of entries that Raft has not answered yet, by request
}

func newAppendQueue() *appendQueue {
	return &appendQueue{turn: make(chan struct{}, 1), report: make(chan struct{}, 1), requests: map[string]int{}}
}

// appending is an entry on its way into the log.
type appending struct {
	from    string // the node that submitted it
	request string
	entry   []byte
	cmd     fsm.Command                     // in entry
	latest  time.Time                       // for Raft to accept it
	done    chan answered[raft.ApplyFuture] // capacity one
}

// isReport reports whether the entry is a member's report of its drain or its switch.
func (a *appending) isReport() bool {
	switch a.cmd.(type) {
	case fsm.MemberDrained, fsm.MemberSwitched:
		return true
	}
	return false
}

// appendEntry returns Raft's answer to an entry, or gives up when ctx ends. An entry that Raft
// has got by then may still commit.
func (n *Node) appendEntry(ctx context.Context, a *appending) (raft.ApplyFuture, error) {
	if !n.asked.begin() {
		return nil, asNotLeader(raft.ErrRaftShutdown)
	}
	a.latest, a.done = time.Now().Add(timeLeft(ctx)), make(chan answered[raft.ApplyFuture], 1)
	if n.appends.add(a) {
		notify(n.appends.report)
		defer time.AfterFunc(gatherReports, func() { n.hurry(a) }).Stop() //mutant:report-waits-for-ever
	} else {
		n.hurry(a)
	}
	select {
	case done := <-a.done:
		return done.is, done.err
	case <-ctx.Done():
		if n.appends.withdraw(a) { //mutant:entry-waits-without-its-caller
			n.appended(a)
		}
		return nil, fmt.Errorf("%w: raft has not answered: %w", fsm.ErrNoLeader, context.Cause(ctx))
	}
}

// hurry makes an entry part of the next group, with all that wait.
func (n *Node) hurry(a *appending) {
	most := appenders
	if n.transport.Far() {
		most = farAppenders
	}
	if n.appends.makeDue(a, most) {
		go n.appendWaiting() // the node waits for its entries before it shuts Raft down
	}
}

// appendWaiting gives Raft one group after the other, until no entry is due.
func (n *Node) appendWaiting() {
	for {
		n.appends.turn <- struct{}{}
		group := n.appends.take()
		futures := make([]raft.ApplyFuture, len(group))
		for i, a := range group {
			futures[i] = n.raft.Apply(a.entry, max(time.Until(a.latest), time.Millisecond))
		}
		<-n.appends.turn
		if group == nil {
			return
		}
		for i, a := range group {
			err := asNotLeader(futures[i].Error())
			n.appended(a)
			a.done <- answered[raft.ApplyFuture]{futures[i], err}
		}
	}
}

// appended forgets an entry that Raft has answered, or will never get.
func (n *Node) appended(a *appending) {
	defer n.asked.asked.Done()
	q := n.appends
	q.mu.Lock()
	defer q.mu.Unlock()
	q.reported = slices.DeleteFunc(q.reported, func(b *appending) bool { return b == a })
	if q.requests[a.request]--; q.requests[a.request] == 0 {
		delete(q.requests, a.request)
	}
}

// has reports whether an entry of a request is on its way into the log.
func (q *appendQueue) has(request string) bool {
	q.mu.Lock()
	defer q.mu.Unlock()
	return q.requests[request] > 0
}

// add queues an entry, and reports whether it should wait for others. Only one report of each node
// does, because more could occupy all messages that the node may forward.
func (q *appendQueue) add(a *appending) (waits bool) {
	q.mu.Lock()
	defer q.mu.Unlock()
	waits = a.isReport() && !slices.ContainsFunc(q.waiting, func(b *appending) bool { return b.from == a.from })
	q.waiting = append(q.waiting, a)
	if q.requests[a.request]++; a.isReport() {
		q.reported = append(q.reported, a)
	}
	return waits
}

// makeDue ends the wait for further entries, unless a has left already. It reports whether the
// caller must start an appender.
func (q *appendQueue) makeDue(a *appending, most int) (start bool) {
	q.mu.Lock()
	defer q.mu.Unlock()
	if !slices.Contains(q.waiting, a) {
		return false
	}
	q.due = true
	if start = q.running < most; start {
		q.running++
	}
	return start
}

// reports returns the members' reports that are not committed yet, in the order of the log.
func (q *appendQueue) reports() (all []fsm.Command) {
	q.mu.Lock()
	defer q.mu.Unlock()
	for _, a := range q.reported {
		all = append(all, a.cmd)
	}
	return all
}

// take returns the next group. If it returns nil, the appender must end.
func (q *appendQueue) take() (group []*appending) {
	q.mu.Lock()
	defer q.mu.Unlock()
	if !q.due || len(q.waiting) == 0 {
		q.running--
		return nil
	}
	group, q.waiting, q.due = q.waiting, nil, false
	return group
}

// withdraw removes an entry, and reports whether it was still waiting.
func (q *appendQueue) withdraw(a *appending) bool {
	q.mu.Lock()
	defer q.mu.Unlock()
	i := slices.Index(q.waiting, a)
	if i >= 0 {
		q.waiting = slices.Delete(q.waiting, i, i+1)
	}
	return i >= 0
}

// notify wakes the goroutine that waits on a channel of capacity one, now or when it next looks.
func notify(ch chan<- struct{}) {
	select {
	case ch <- struct{}{}:
	default:
	}
}
