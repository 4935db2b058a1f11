package raftnode

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/lockstep-storage/lockstep/fsm"
)

// The files of all nodes say three voters, and that no node is removed. Each change comes
// through a follower, and outlives the leader that made it.
func TestLeaderFollowsTheRulesOfTheDeployment(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		f := startAdapted(t, 5, 3, func(f *fleet, n *fleetNode, cfg *Config) {
			unhurried(f, n, cfg)
			cfg.VoterLimit = 3
		})
		f.use(fsm.Format)
		votes := func(want int) {
			t.Helper()
			f.until("a change of the votes", func() bool { voters, up := voting(t, f); return voters == want && up })
			<-time.After(30 * time.Second)
			if voters, _ := voting(t, f); voters != want {
				t.Errorf("%d nodes vote, want %d", voters, want)
			}
		}
		votes(3)
		f.propose(f.follower(), fsm.SetAutopilot{Rules: fsm.Autopilot{Voters: new(5), ReplaceVoterAfter: new(time.Hour)}})
		votes(5)
		f.restart(f.leader())
		votes(5)
		f.propose(f.follower(), fsm.SetAutopilot{Unset: []string{fsm.RuleVoters, fsm.RuleReplaceVoterAfter}})
		votes(3)
		f.propose(f.follower(), fsm.SetAutopilot{Rules: fsm.Autopilot{Voters: new(1)}})
		votes(1)
		leader := f.leader()
		for _, n := range f.nodes { // an hour without followers is short
			if n != leader {
				f.kill(n)
			}
		}
		members := func() int { return len(suffrage(t, f)) }
		<-time.After(2 * time.Minute)
		if got := members(); got != 5 {
			t.Errorf("%d nodes are left, but the configuration removes none", got)
		}
		f.propose(leader, fsm.SetAutopilot{Rules: fsm.Autopilot{RemoveNodeAfter: new(time.Hour)}})
		<-time.After(time.Hour)
		f.until("the removals", func() bool { return members() == 1 })
	})
}

func TestEveryNodeKnowsTheConfigurationThatCounts(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		f := startAdapted(t, 3, 3, func(_ *fleet, n *fleetNode, cfg *Config) {
			cfg.RemoveAfter = map[string]time.Duration{"a": time.Hour, "b": 2 * time.Hour, "c": 3 * time.Hour}[n.id]
		})
		agree := func() {
			t.Helper()
			leader := f.leader()
			for _, n := range f.nodes {
				if !n.up {
					continue
				}
				node, rules, err := n.ConfiguredAutopilot(t.Context())
				if err != nil || node != leader.id || *rules.RemoveNodeAfter != leader.cfg.RemoveAfter || *rules.Voters != 7 || *rules.ReplaceVoterAfter != 10*time.Second {
					t.Errorf("%s says that %s removes nodes after %v, %v, and %s leads", n.id, node, *rules.RemoveNodeAfter, err, leader.id)
				}
			}
		}
		agree()
		f.kill(f.leader())
		f.until("another leader", func() bool { return f.leader() != nil })
		agree()
	})
}

// The caller reads every rule without a check.
func TestLeaderMustTellEveryRule(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		f := startAdapted(t, 3, 3, func(*fleet, *fleetNode, *Config) {})
		f.tamper(func(_, _, method string, said []byte) ([]byte, error) {
			if method == methodAutopilot {
				return encodeResponse(fsm.Autopilot{Voters: new(3)}, nil)
			}
			return said, nil
		})
		if _, rules, err := f.follower().ConfiguredAutopilot(t.Context()); fsm.CodeOf(err) != fsm.ErrInternal {
			t.Errorf("got %+v, %v", rules, err)
		}
	})
}
