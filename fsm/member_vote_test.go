package fsm_test

import (
	"testing"

	"github.com/lockstep-storage/lockstep/fsm"
)

// A node registers itself at every start, and must not undo what an operator decided.
func TestOnlyAnOperatorChangesTheVote(t *testing.T) {
	t.Parallel()
	l := newLog(t)
	vote := func(want fsm.Vote) {
		t.Helper()
		if node, _ := l.s.Node("node1"); node.Vote != want || node.Site != "north" {
			t.Errorf("got vote %d at %q, want %d", node.Vote, node.Site, want)
		}
	}
	l.do(fsm.RegisterNode{Node: fsm.Node{ID: "node1", Site: "north", Vote: fsm.VotePreferred}})
	vote(fsm.VoteByRule)
	l.do(fsm.SetVote{Node: "node1", Vote: fsm.VoteNever}, fsm.RegisterNode{Node: fsm.Node{ID: "node1", Site: "north"}})
	vote(fsm.VoteNever)
	l.do(fsm.SetVote{Node: "node1", Vote: fsm.VotePreferred})
	vote(fsm.VotePreferred)
}
