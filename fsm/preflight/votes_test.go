package preflight_test

import (
	"testing"

	"github.com/lockstep-storage/lockstep/fsm/preflight"
)

func TestWhichVotersCanVote(t *testing.T) {
	t.Parallel()
	for name, tc := range map[string]struct {
		ownLog uint64
		peer   preflight.Node
		want   preflight.Vote
		quorum bool
	}{
		"it answers":                {9, preflight.Node{Voter: true, Alive: true, LastIndex: 3}, preflight.CanVote, true},
		"it does not answer":        {9, preflight.Node{Voter: true, LastIndex: 9}, preflight.Silent, false},
		"its directory was emptied": {9, preflight.Node{Voter: true, Alive: true}, preflight.Emptied, false},
		"its release is too old":    {9, preflight.Node{Voter: true, Incompatible: true}, preflight.Incompatible, false},
		"no log is known":           {0, preflight.Node{Voter: true, Alive: true}, preflight.CanVote, true},
		"it is a spare":             {9, preflight.Node{Alive: true, LastIndex: 9}, "", false},
	} {
		tc.peer.ID = "peer"
		votes := preflight.CountVotes([]preflight.Node{{ID: "self", Voter: true, Alive: true, LastIndex: tc.ownLog}, {ID: "dead", Voter: true}, tc.peer})
		if got := votes.Of("peer"); got != tc.want || votes.Quorum() != tc.quorum {
			t.Errorf("%s: got %q and quorum %v, want %q and %v", name, got, votes.Quorum(), tc.want, tc.quorum)
		}
	}
}
