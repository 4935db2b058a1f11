package raftshim

import (
	"testing"
	"time"
)

func TestVotesAreWithheldAsPromised(t *testing.T) {
	t.Parallel()
	now := time.Hour
	v := NewVotes(func() time.Duration { return now })
	votes := func() bool {
		voted := false
		return !v.voteUnlessWithheld(func() { voted = true }) && voted
	}
	for _, step := range []struct {
		what     string
		withhold time.Duration
		promised bool
		passed   time.Duration
		votes    bool
	}{
		{what: "after the start: an earlier process may have promised", passed: maxPromise - 1},
		{what: "later", passed: 1, votes: true},
		{what: "promised", withhold: 20 * time.Millisecond, promised: true, passed: 20*time.Millisecond - 1},
		{what: "a shorter promise ends no longer one", withhold: 1, promised: true},
		{what: "the promise has ended", passed: 1, votes: true},
		{what: "longer than allowed", withhold: maxPromise + 1, votes: true},
		{what: "no time", withhold: 0, votes: true},
	} {
		if got := v.Withhold(step.withhold); got != step.promised {
			t.Errorf("%s: promised %v, want %v", step.what, got, step.promised)
		}
		now += step.passed
		if got := votes(); got != step.votes {
			t.Errorf("%s: votes %v, want %v", step.what, got, step.votes)
		}
	}
	if v.voteUnlessWithheld(func() {
		if v.Withhold(1) {
			t.Error("promised to withhold the vote that it gives")
		}
	}) {
		t.Error("has not voted")
	}
}
