package main

import (
	"math/bits"
	"testing"
)

// witnessed is a state in which node 0 leads in term 1, and node 1 asks it on behalf of a read
// (provesWith in raftnode/leader_proof.go). Any majority may elect a leader of term 2.
type witnessed struct {
	newer    uint8 // the voters in term 2
	begun    bool  // the read
	outdated bool  // a newer leader could commit before that
	asked    bool
	said     uint8 // the term in the question
	answered bool
}

type readerRules struct {
	voters                       int
	asksAfterRead, termsCompared bool
}

func (s witnessed) steps(r readerRules) (all []witnessed) {
	add := func(change func(*witnessed)) {
		next := s
		change(&next)
		all = append(all, next)
	}
	for v := range r.voters {
		add(func(n *witnessed) { n.newer |= 1 << v })
	}
	if !s.begun {
		add(func(n *witnessed) { n.begun, n.outdated = true, bits.OnesCount8(s.newer) > r.voters/2 })
	}
	if !s.asked && (s.begun || !r.asksAfterRead) {
		add(func(n *witnessed) { n.asked, n.said = true, 1+s.newer>>1&1 })
	}
	if s.asked && s.begun && s.newer&1 == 0 && (s.said == 1 || !r.termsCompared) {
		add(func(n *witnessed) { n.answered = true })
	}
	return all
}

// A follower's question is its own confirmation of the term. Each rule is necessary for that.
func TestReaderAsWitness(t *testing.T) {
	t.Parallel()
	for rules, want := range map[readerRules]bool{
		{3, true, true}: false, {5, true, true}: true, {3, false, true}: true, {3, true, false}: true,
	} {
		steps := func(s witnessed) []witnessed { return s.steps(rules) }
		if stale, _ := reaches(witnessed{}, steps, func(s witnessed) bool { return s.answered && s.outdated }); stale != want {
			t.Errorf("%+v: a stale read: %v, want %v", rules, stale, want)
		}
	}
}
