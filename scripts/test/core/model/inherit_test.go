package main

import (
	"math/bits"
	"testing"
)

// heirs is a state of four nodes around one request of one service (raftnode/lease_inherit.go). Node 0 leads
// in term 1, may change the voters, and grants the lease once a majority has confirmed its
// term. Another node wins term 2, and asks from when it must wait for such leases. Times
// matter only as before or after the arrival of the request. Sets of nodes are bits.
type heirs struct {
	arrived   bool
	asked     uint8 // the voters when the request arrived
	confirmed uint8 // those of them that have confirmed term 1 since

	configs [3]uint8 // the voters after each change
	changes uint8
	has     [4]uint8 // how many of the changes each node has

	newer   uint8 // nodes in term 2
	noted   uint8 // nodes whose last confirmation or start was after the arrival
	changed uint8 // nodes that have received a change after the arrival

	heir  uint8 // the leader of term 2; 0: none
	heard uint8 // voters that have named a time before the arrival; any other answer makes it wait
}

// heirRules are what heirs keeps. A test breaks each of them.
type heirRules struct{ leaderNotes, startCounts, changeCounts, asksMajority bool }

func majority(of, voters uint8) bool {
	return 2*bits.OnesCount8(of&voters) > bits.OnesCount8(voters)
}

// missedLeaseOf searches all states, and reports whether the new leader can count its wait
// from before a request that was granted.
func missedLeaseOf(r heirRules) (found bool, states int) {
	return reaches(heirs{configs: [3]uint8{0b0111}}, func(s heirs) []heirs { return s.steps(r) }, func(s heirs) bool {
		if s.heir == 0 || !majority(s.confirmed, s.asked) {
			return false
		}
		decided := majority(s.heard, s.configs[s.has[s.heir]]) || !r.asksMajority && s.heard != 0
		return decided && (!has(s.changed, s.heir) || !r.changeCounts)
	})
}

// steps returns every state that can follow.
func (s heirs) steps(r heirRules) (all []heirs) {
	add := func(change func(*heirs)) {
		next := s
		change(&next)
		all = append(all, next)
	}
	if !s.arrived {
		add(func(n *heirs) { n.arrived, n.asked = true, n.configs[n.changes] })
	}
	for v := range uint8(4) {
		bit, old := uint8(1)<<v, !has(s.newer, v)
		if old {
			add(func(n *heirs) { n.newer |= bit })
		}
		if old && has(s.asked, v) {
			add(func(n *heirs) { n.confirm(r, v) })
		}
		if has(s.noted, v) {
			add(func(n *heirs) { n.restart(r, v) })
		}
		if v > 0 && !has(s.newer, 0) && s.changes < 2 && s.committed(s.changes) {
			add(func(n *heirs) { n.change(v) })
		}
		if old && s.has[v] < s.changes {
			add(func(n *heirs) { n.receive(v) })
		}
		if v > 0 && !old && s.heir == 0 && s.electable(v) {
			add(func(n *heirs) { n.heir = v })
		}
		if s.heir != 0 && !old && !has(s.noted, v) {
			add(func(n *heirs) { n.heard |= bit })
		}
	}
	return all
}

func (s *heirs) confirm(r heirRules, v uint8) {
	s.confirmed |= 1 << v
	if v > 0 || r.leaderNotes {
		s.noted |= 1 << v
	}
}

// restart makes a node forget when it last confirmed a term.
func (s *heirs) restart(r heirRules, v uint8) {
	s.noted &^= 1 << v
	if r.startCounts {
		s.noted |= 1 << v
	}
}

// change lets the old leader give a node a vote, or take it away.
func (s *heirs) change(v uint8) {
	s.configs[s.changes+1] = s.configs[s.changes] ^ 1<<v
	s.changes++
	s.receive(0)
}

func (s *heirs) receive(v uint8) {
	s.has[v]++
	if s.arrived {
		s.changed |= 1 << v
	}
}

// committed reports whether a majority of the voters after a change has that change.
func (s heirs) committed(change uint8) bool {
	var holders uint8
	for v, n := range s.has {
		if n >= change {
			holders |= 1 << v
		}
	}
	return majority(holders, s.configs[change])
}

// electable reports whether a majority of the voters that a node knows may have voted for it.
func (s heirs) electable(candidate uint8) bool {
	var votes uint8
	for v, n := range s.has {
		if n <= s.has[candidate] {
			votes |= 1 << v
		}
	}
	voters := s.configs[s.has[candidate]]
	return has(voters, candidate) && majority(votes&s.newer, voters)
}

// A new leader never counts its wait from before a lease of the old one. Each rule is
// necessary for that.
func TestWaitForInheritedLeases(t *testing.T) {
	t.Parallel()
	if testing.Short() {
		t.Skip("a search through many states")
	}
	if missed, states := missedLeaseOf(heirRules{true, true, true, true}); missed || states < 10_000 {
		t.Errorf("a lease is missed: %v, in %d states", missed, states)
	}
	for name, broken := range map[string]heirRules{
		"a leader does not note its own confirmation": {false, true, true, true},
		"a voter that has restarted recalls nothing":  {true, false, true, true},
		"a change of the voters does not count":       {true, true, false, true},
		"a minority of the voters is enough":          {true, true, true, false},
	} {
		if missed, _ := missedLeaseOf(broken); !missed {
			t.Errorf("%s: the search notices nothing", name)
		}
	}
}
