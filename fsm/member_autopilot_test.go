package fsm_test

import (
	"errors"
	"strings"
	"testing"
	"time"

	"github.com/lockstep-storage/lockstep/fsm"
)

func TestOperatorsSetTheAutopilotForAllNodes(t *testing.T) {
	t.Parallel()
	l := newLog(t)
	file := fsm.Autopilot{Voters: new(7), ReplaceVoterAfter: new(10 * time.Second), RemoveNodeAfter: new(48 * time.Hour)}
	inForce := func(when string, voters int, replace, remove time.Duration, set ...string) {
		t.Helper()
		for _, s := range []*fsm.State{l.s, l.s.Clone(), restored(t, l.s)} {
			rules := s.Autopilot().Over(file)
			equal(t, "voters "+when, *rules.Voters, voters)
			equal(t, "replacement "+when, *rules.ReplaceVoterAfter, replace)
			equal(t, "removal "+when, *rules.RemoveNodeAfter, remove)
			equal(t, "set "+when, strings.Join(s.Autopilot().Set(), " "), strings.Join(set, " "))
		}
	}
	inForce("at first", 7, 10*time.Second, 48*time.Hour)
	l.do(fsm.FinalizeFormat{Format: 2}, fsm.SetAutopilot{Rules: fsm.Autopilot{Voters: new(3), RemoveNodeAfter: new(time.Duration(0))}})
	inForce("after a change", 3, 10*time.Second, 0, "voters", "remove_node_after")
	l.do(fsm.SetAutopilot{Rules: fsm.Autopilot{ReplaceVoterAfter: new(time.Minute)}})
	inForce("after another one", 3, time.Minute, 0, "voters", "replace_voter_after", "remove_node_after")
	l.refused(fsm.SetAutopilot{Rules: fsm.Autopilot{Voters: new(9)}, Unset: []string{"remove_node_after"}}, fsm.ErrInvalid)
	l.refused(fsm.SetAutopilot{Rules: fsm.Autopilot{Voters: new(5)}, Unset: []string{"remove_node_after", "site"}}, fsm.ErrInvalid)
	inForce("after a refusal", 3, time.Minute, 0, "voters", "replace_voter_after", "remove_node_after")
	l.do(fsm.SetAutopilot{Rules: fsm.Autopilot{Voters: new(5)}, Unset: []string{"replace_voter_after", "remove_node_after"}})
	inForce("after two rules were unset", 5, 10*time.Second, 48*time.Hour, "voters")
	l.do(fsm.SetAutopilot{Unset: []string{"voters", "remove_node_after"}})
	inForce("without rules", 7, 10*time.Second, 48*time.Hour)
}

// The previous release would stop at the command, so the upgrade must be final.
func TestAutopilotWaitsForItsFormat(t *testing.T) {
	t.Parallel()
	l := newLog(t)
	set := fsm.SetAutopilot{Rules: fsm.Autopilot{Voters: new(3)}}
	if err := l.s.MayPropose(fsm.Proposer{Node: "node1"}, set); !errors.Is(err, fsm.ErrNotFinalized) {
		t.Errorf("in format 1: %v", err)
	}
	l.do(fsm.FinalizeFormat{Format: 2})
	if err := l.s.MayPropose(fsm.Proposer{Node: "node1"}, set); err != nil {
		t.Errorf("in format 2: %v", err)
	}
}
