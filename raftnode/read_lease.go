package raftnode

import (
	"math"
	"sync"
	"time"

	"github.com/hashicorp/raft"
)

// readLease is a leader's right to answer linearizable reads without asking the voters.
// A majority of them has promised to withhold their votes until it ends, so no newer leader
// can have committed anything before that. docs/design/leases.md has the argument.
//
// It serves reads alone. Whether a service gets a lease is proven each time.
type readLease struct {
	mu           sync.Mutex
	term         uint64
	until        time.Duration // on the node's clock
	asked        time.Duration // when the voters were last asked for a promise
	round        uint64        // incremented to invalidate the promises of earlier requests
	transferTerm uint64        // the term in which this node began to hand leadership over
}

// newRequest returns the question to the voters, and the round to name in extend. It asks
// for no promise in a term in which this node hands leadership over: the next leader needs
// their votes.
func (l *readLease) newRequest(term uint64, now, withhold time.Duration) (q termRequest, round uint64) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.transferTerm == term {
		return termRequest{Term: term}, l.round
	}
	l.asked = now
	return termRequest{Term: term, Withhold: withhold}, l.round
}

// extend lets the lease of a term hold until a time, unless it has ended since the voters
// were asked.
func (l *readLease) extend(round, term uint64, until time.Duration) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.round == round {
		l.term = term
		l.until = until
	}
}

// holds reports whether this node may answer reads as the leader of a term.
func (l *readLease) holds(term uint64, now time.Duration) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.term == term && now < l.until
}

// end ends the lease before the voters change. The next proof takes a new one.
func (l *readLease) end() {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.until = 0
	l.round++
}

// close ends the lease for the rest of a term, and returns when the voters were last asked
// for a promise.
func (l *readLease) close(term uint64) (asked time.Duration) {
	l.end()
	l.mu.Lock()
	defer l.mu.Unlock()
	l.transferTerm = term
	return l.asked
}

// endReadLease waits until the voters may vote for another leader, and asks for no more
// promises in this term. Raft calls it before it hands leadership over. Otherwise they
// would refuse that leader, and the deployment would wait until it asks again.
func (n *Node) endReadLease() {
	asked := n.readLease.close(n.raft.CurrentTerm())
	span := n.cfg.Timing.ReadLease
	<-time.After(n.cfg.timeUntil(asked + n.lengthened(span) + span/4)) // the question took some time to arrive
}

// lengthened returns the time after which a span has passed on every clock.
func (n *Node) lengthened(span time.Duration) time.Duration {
	return time.Duration(math.Ceil(float64(span) * (1 + n.cfg.Lease.ClockError)))
}

// ownTerm returns a leader's answer to its own question. The term is 0 if its disk hangs: it
// may be unable to save a later one.
func (n *Node) ownTerm(q termRequest) termResponse {
	if n.cfg.watch.Unusable() {
		return termResponse{}
	}
	a := n.recordTermConfirmation(q)
	a.Withheld = true // the leader needs no promise: a vote for another node would change its term
	return a
}

// handleTerm handles methodTerm, with which a leader checks that it still leads. The node promises
// to withhold its vote before it reads its term. A vote in between would otherwise be missed.
func (n *Node) handleTerm(from string, q termRequest) termResponse {
	_, leader := n.raft.LeaderWithID()
	withheld := false
	if q.Withhold > 0 && leader == raft.ServerID(from) && q.Term == n.raft.CurrentTerm() { //mutant:promise-to-a-stranger
		withheld = n.votes.Withhold(n.lengthened(q.Withhold))
	}
	response := n.recordTermConfirmation(q)
	response.Directory = n.cfg.Directory
	response.Withheld = withheld
	return response
}
