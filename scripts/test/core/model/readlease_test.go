package main

import (
	"math/bits"
	"testing"
)

// readers is a state of three voters, of which node 0 leads in term 1 and answers reads
// under a lease (raftnode/read_lease.go). Another node may become the leader of term 2.
type readers struct {
	now       uint8
	newer     [3]bool  // the node is in term 2
	withheld  [3]uint8 // when the node may vote again
	asked     uint8    // when the leader began its last round
	questions uint8    // of that round, under way
	answers   uint8    // promises of that round, under way
	lease     uint8    // when the leader's right to answer reads ends
	candidate uint8    // 0: none
	votes     uint8
}

// rules are what readers keeps. A test breaks each of them.
type rules struct{ voterWaits, candidateWaits, restartWaits, countsFromQuestion bool }

const (
	readSpan = 2 // ticks for which a promise and the lease last
	readEnd  = 7 // the search ends at this tick
)

// staleReadOf searches all states, and reports whether the old leader can answer a read
// after the newer one was elected, and may have committed something.
func staleReadOf(r rules) (found bool, states int) {
	return reaches(readers{}, func(s readers) []readers { return s.steps(r) }, func(s readers) bool {
		return !s.newer[0] && s.now < s.lease && bits.OnesCount8(s.votes) >= 2
	})
}

// reaches searches all states that follow from the first, and reports whether one is bad.
func reaches[S comparable](first S, steps func(S) []S, bad func(S) bool) (found bool, states int) {
	seen, open := map[S]bool{first: true}, []S{first}
	for len(open) > 0 {
		s := open[len(open)-1]
		open = open[:len(open)-1]
		if bad(s) {
			return true, len(seen)
		}
		for _, next := range steps(s) {
			if !seen[next] {
				seen[next] = true
				open = append(open, next)
			}
		}
	}
	return false, len(seen)
}

// steps returns every state that can follow.
func (s readers) steps(r rules) (all []readers) {
	add := func(change func(*readers)) {
		next := s
		change(&next)
		all = append(all, next)
	}
	if s.now < readEnd {
		add(func(n *readers) { n.now++ })
	}
	if !s.newer[0] {
		add(func(n *readers) { n.asked, n.questions, n.answers = n.now, 0b110, 0 })
	}
	for v := range uint8(3) {
		bit := uint8(1) << v
		if s.questions&bit != 0 {
			add(func(n *readers) { n.promise(v) })
		}
		if s.answers&bit != 0 { // with the leader itself, one voter makes a majority
			add(func(n *readers) { n.extend(r, v) })
		}
		if v > 0 {
			add(func(n *readers) { n.restart(r, v) })
		}
		if v > 0 && s.candidate == 0 {
			add(func(n *readers) { n.candidate, n.votes, n.newer[v] = v, bit, true })
		}
		mayVote := s.now >= s.withheld[v] || !r.voterWaits
		mayAsk := s.now >= s.withheld[s.candidate] || !r.candidateWaits
		if s.candidate != 0 && !s.newer[v] && mayVote && mayAsk {
			add(func(n *readers) { n.votes, n.newer[v] = n.votes|bit, true })
		}
	}
	return all
}

// promise answers the leader's question. In a newer term, the answer does not count.
func (s *readers) promise(v uint8) {
	s.questions &^= 1 << v
	if !s.newer[v] {
		s.withheld[v] = max(s.withheld[v], s.now+readSpan)
		s.answers |= 1 << v
	}
}

// extend lets the leader read alone until the promise ends.
func (s *readers) extend(r rules, v uint8) {
	s.answers &^= 1 << v
	s.lease = s.asked + readSpan
	if !r.countsFromQuestion {
		s.lease = s.now + readSpan
	}
}

// restart makes a voter forget its promise, but not its term.
func (s *readers) restart(r rules, v uint8) {
	s.withheld[v] = 0
	if r.restartWaits {
		s.withheld[v] = s.now + readSpan
	}
	if s.candidate == v && bits.OnesCount8(s.votes) < 2 {
		s.candidate, s.votes = 0, 0
	}
}

// A leader that answers reads alone never misses what a newer leader has committed. Each
// rule is necessary for that.
func TestReadLease(t *testing.T) {
	t.Parallel()
	if testing.Short() {
		t.Skip("a search through many states")
	}
	all := rules{true, true, true, true}
	if stale, states := staleReadOf(all); stale || states < 10_000 {
		t.Errorf("a stale read: %v, in %d states", stale, states)
	}
	for name, broken := range map[string]rules{
		"a voter votes in spite of its promise":     {false, true, true, true},
		"a candidate counts its own vote too early": {true, false, true, true},
		"a voter that has restarted votes at once":  {true, true, false, true},
		"the lease counts from the answer":          {true, true, true, false},
	} {
		if stale, _ := staleReadOf(broken); !stale {
			t.Errorf("%s: the search notices nothing", name)
		}
	}
}
