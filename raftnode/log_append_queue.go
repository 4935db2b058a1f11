package raftnode

import (
	"slices"
	"sync"

	"github.com/lockstep-storage/lockstep/fsm"
)

// appenders is how many groups of entries can be on their way through Raft. While all of them
// are, further entries wait, and then form the next group. Raft alone would start a write and a
// message for every few entries. With two, an entry does not wait for a single other one.
const appenders = 2

// farAppenders is the limit between far sites, where an entry that waits loses a round trip.
const farAppenders = 64

// appendQueue holds the entries that wait for an appender. Each has a caller that waits, which
// bounds their number.
type appendQueue struct {
	hasFarFollower func() bool   // whether a follower is far
	orderLock      chan struct{} // capacity one: a lock that keeps the groups in order
	report         chan struct{} // capacity one: a report has begun to wait

	mu       sync.Mutex
	waiting  []*pendingEntry
	reported []*pendingEntry // the reports among them, and those that Raft has not answered yet
	due      bool            // one of them must not wait for further entries
	running  int             // appenders
	requests map[string]int  // number of entries that Raft has not answered yet, by request
}

func newAppendQueue(far func() bool) *appendQueue {
	return &appendQueue{
		hasFarFollower: far,
		orderLock:      make(chan struct{}, 1),
		report:         make(chan struct{}, 1),
		requests:       map[string]int{},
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
func (q *appendQueue) add(a *pendingEntry) (waits bool) {
	q.mu.Lock()
	defer q.mu.Unlock()
	waits = a.isReport() && !slices.ContainsFunc(q.waiting, func(b *pendingEntry) bool { return b.from == a.from })
	q.waiting = append(q.waiting, a)
	q.requests[a.request]++
	if a.isReport() {
		q.reported = append(q.reported, a)
	}
	return waits
}

// makeDue ends the wait for further entries, unless a has left already. It reports whether the
// caller must start an appender.
func (q *appendQueue) makeDue(a *pendingEntry) (start bool) {
	q.mu.Lock()
	defer q.mu.Unlock()
	if !slices.Contains(q.waiting, a) {
		return false
	}
	q.due = true
	if q.running >= q.maxAppenders() {
		return false
	}
	q.running++
	return true
}

// maxAppenders returns how many appenders may run. The caller holds q.mu.
func (q *appendQueue) maxAppenders() int {
	if q.hasFarFollower() {
		return farAppenders
	}
	return appenders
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
func (q *appendQueue) take() (group []*pendingEntry) {
	q.mu.Lock()
	defer q.mu.Unlock()
	if !q.due || len(q.waiting) == 0 || q.running > q.maxAppenders() {
		q.running--
		return nil
	}
	group = q.waiting
	q.waiting = nil
	q.due = false
	return group
}

// withdraw removes an entry, and reports whether it was still waiting.
func (q *appendQueue) withdraw(a *pendingEntry) bool {
	q.mu.Lock()
	defer q.mu.Unlock()
	i := slices.Index(q.waiting, a)
	if i >= 0 {
		q.waiting = slices.Delete(q.waiting, i, i+1)
	}
	return i >= 0
}
