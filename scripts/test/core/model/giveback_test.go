package main

import "testing"

// returns is a state of one service whose first holder stops and gives its lease back, and whose
// second holder then asks for one (raftnode/internal/lease). Messages of the first holder arrive
// however late. No time passes, so every lease that was granted still runs.
type returns struct {
	term  uint8 // of the leader
	named uint8 // the term that the first holder's return names; 0 while it runs
	holds bool  // the second holder has a lease

	// The record of the leader. It waits for leases of earlier leaders, unless one was returned.
	holder                   uint8
	expiry, others, returned bool
}

// returnRules are what returns keeps. A test breaks each of them.
type returnRules struct{ checksTerm, checksHolder, keepsOthers bool }

func (s returns) note(r returnRules, holder uint8) returns {
	s.others = s.others || r.keepsOthers && s.expiry && holder != s.holder
	s.holder, s.expiry, s.holds = holder, true, s.holds || holder == 2
	return s
}

// steps returns every state that can follow.
func (s returns) steps(r returnRules) []returns {
	all := []returns{s.note(r, 1)}
	if s.term < 3 {
		all = append(all, returns{term: s.term + 1, named: s.named, holds: s.holds})
	}
	if s.named == 0 {
		s.named = s.term
		return append(all, s)
	}
	all = append(all, s.note(r, 2))
	if (s.named == s.term || !r.checksTerm) && (s.holder != 2 || !r.checksHolder) {
		s.holder, s.expiry, s.returned = 1, false, true
		all = append(all, s)
	}
	return all
}

// A lease that is given back never makes the next holder count as gone. Each rule is necessary for that.
func TestLeaseThatIsGivenBack(t *testing.T) {
	t.Parallel()
	for rules, harms := range map[returnRules]bool{
		{true, true, true}: false, {false, true, true}: true, {true, false, true}: true, {true, true, false}: true,
	} {
		found, states := reaches(returns{term: 1}, func(s returns) []returns { return s.steps(rules) }, func(s returns) bool {
			return s.holds && s.returned && !s.expiry && !s.others
		})
		if found != harms {
			t.Errorf("%+v: harm is found: %v, in %d states", rules, found, states)
		}
	}
}
