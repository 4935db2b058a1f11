package raftnode

import (
	"context"
	"errors"
	"maps"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/lockstep-storage/lockstep/fsm"
)

// voting returns how many voters there are, and whether all of them are up.
func voting(t *testing.T, f *fleet) (voters int, up bool) {
	t.Helper()
	up = true
	all := suffrage(t, f)
	for _, n := range f.nodes {
		if all[n.id] {
			voters++
			up = up && n.up
		}
	}
	return voters, up
}

// stories of fleets with at most three voters.
func threeVote(t *testing.T, name string, size int, tell func(t *testing.T, f *fleet)) {
	t.Helper()
	t.Run(name, func(t *testing.T) {
		t.Parallel()
		synctest.Test(t, func(t *testing.T) {
			tell(t, startAdapted(t, size, 3, func(_ *fleet, _ *fleetNode, cfg *Config) { cfg.VoterLimit = 3 }))
		})
	})
}

func TestDeadVotersAreReplaced(t *testing.T) {
	t.Parallel()
	threeVote(t, "five nodes survive the loss of three, one after the other", 5, func(t *testing.T, f *fleet) {
		for _, next := range []string{"first", "second", "third"} {
			f.kill(f.leader())
			f.until("a leader", func() bool { return f.leader() != nil })
			f.propose(f.leader(), newcomer(next))
			f.until("three live voters", func() bool {
				voters, up := voting(t, f)
				return voters == 3 && up || next == "third"
			})
		}
		// All return, and find three voters.
		for _, n := range f.nodes {
			if !n.up {
				f.start(n)
			}
		}
		f.until("they know what was committed", func() bool {
			return !slices.ContainsFunc(f.nodes, func(n *fleetNode) bool { return !knows(n, "third") })
		})
		before := suffrage(t, f)
		<-time.After(30 * time.Second)
		if voters, _ := voting(t, f); voters != 3 || !maps.Equal(before, suffrage(t, f)) {
			t.Errorf("the votes went from %v to %v", before, suffrage(t, f))
		}
	})
	threeVote(t, "not after a short absence", 4, func(t *testing.T, f *fleet) {
		<-time.After(10 * time.Second)
		n, before := f.follower(), suffrage(t, f)
		f.kill(n)
		<-time.After(5 * time.Second)
		f.start(n)
		<-time.After(20 * time.Second)
		if now := suffrage(t, f); !maps.Equal(before, now) {
			t.Errorf("the votes went from %v to %v", before, now)
		}
	})
}

// Two of five nodes are dead for good, one after the other. They are removed, and the third
// dead one is not: no live node can take its vote, and the quorum must not shrink.
func TestDeadNodesAreRemovedWhileOthersVote(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		f := startAdapted(t, 5, 3, func(_ *fleet, _ *fleetNode, cfg *Config) { cfg.VoterLimit, cfg.RemoveAfter = 3, time.Minute })
		for _, left := range []int{4, 3, 3} {
			f.until("three live voters", func() bool { voters, up := voting(t, f); return voters == 3 && up })
			members := suffrage(t, f)
			dead := f.nodes[slices.IndexFunc(f.nodes, func(n *fleetNode) bool { return n.up && members[n.id] && n != f.leader() })]
			f.kill(dead)
			<-time.After(50 * time.Second)
			if _, member := suffrage(t, f)[dead.id]; !member {
				t.Fatalf("%s was removed too early", dead.id)
			}
			<-time.After(50 * time.Second)
			if now := suffrage(t, f); len(now) != left || hasNode(f.leader(), dead.id) != (left == len(members)) {
				t.Errorf("after the death of %s: %v", dead.id, now)
			}
		}
	})
}

// A node that gets no entries answers all the same, and its log may look complete.
func TestANodeThatDoesNotFollowGetsNoVote(t *testing.T) {
	t.Parallel()
	threeVote(t, "although it answers", 4, func(t *testing.T, f *fleet) {
		<-time.After(10 * time.Second)
		f.unplug(f.nodes[3])
		f.kill(f.follower())
		<-time.After(30 * time.Second)
		if voters, _ := voting(t, f); voters != 3 || suffrage(t, f)["d"] {
			t.Errorf("got %v", suffrage(t, f))
		}
		f.until("it says why", func() bool {
			peers, err := f.leader().Peers()
			return err == nil && peers[3].NoVote == "follows no leader"
		})
		f.connect(f.nodes[3])
		f.until("it votes", func() bool {
			voters, up := voting(t, f)
			return voters == 3 && up
		})
	})
}

func TestOperatorsMoveTheLeadership(t *testing.T) {
	t.Parallel()
	threeVote(t, "to a voter that answers", 4, func(t *testing.T, f *fleet) {
		<-time.After(10 * time.Second)
		asked, next := f.leader(), f.follower()
		if err := asked.TransferLeadership(t.Context(), next.id); err != nil || f.leader() != next {
			t.Fatalf("TransferLeadership = %v", err)
		}
		if err := asked.TransferLeadership(t.Context(), next.id); err != nil || f.leader() != next {
			t.Errorf("once more: %v", err)
		}
		f.kill(asked)
		for id, want := range map[string]string{
			"d":      "let it vote with 'lockstep node promote d'",
			asked.id: "does not answer: start it",
			"z":      "could not be found",
		} {
			if err := next.TransferLeadership(t.Context(), id); err == nil || !strings.Contains(err.Error(), want) || f.leader() != next {
				t.Errorf("to %s: %v, want %q", id, err, want)
			}
		}
	})
}

func TestOperatorsMoveVotes(t *testing.T) {
	t.Parallel()
	threeVote(t, "a spare takes the vote of the leader, and keeps it", 4, func(t *testing.T, f *fleet) {
		<-time.After(10 * time.Second)
		old := f.leader()
		votes := func(id string, vote bool) {
			t.Helper()
			f.until("the vote of "+id, func() bool {
				voters, up := voting(t, f)
				return voters == 3 && up && suffrage(t, f)[id] == vote
			})
		}
		if err := f.follower().SetVote(t.Context(), "", fsm.SetVote{Node: old.id, Vote: fsm.VoteNever, Reason: "disk swap"}); err != nil {
			t.Fatal(err)
		}
		votes(old.id, false)
		votes("d", true)
		<-time.After(30 * time.Second)
		votes(old.id, false)
		if peers, err := f.leader().Peers(); err != nil || peers[old.id[0]-'a'].NoVote != "demoted by an operator: disk swap" {
			t.Errorf("got %+v, %v", peers, err)
		}
		if err := f.leader().SetVote(t.Context(), "once", fsm.SetVote{Node: old.id, Vote: fsm.VotePreferred}); err != nil {
			t.Fatal(err)
		}
		if !remembers(f.leader(), "once") {
			t.Error("the log does not know the request")
		}
		votes(old.id, true)
	})
	threeVote(t, "not if that costs the majority", 3, func(t *testing.T, f *fleet) {
		leader, n := f.leader(), f.follower()
		dead := f.nodes[slices.IndexFunc(f.nodes, func(o *fleetNode) bool { return o != leader && o != n })]
		if got := leader.Status().Tolerance; got != 1 {
			t.Errorf("with three voters, %d more may be lost", got)
		}
		f.kill(dead)
		for id, vote := range map[string]fsm.Vote{n.id: fsm.VoteNever, leader.id: fsm.VoteNever, dead.id: fsm.VotePreferred} {
			if err := n.SetVote(t.Context(), "", fsm.SetVote{Node: id, Vote: vote}); fsm.CodeOf(err) != fsm.ErrConflict || !strings.Contains(err.Error(), "start ") {
				t.Errorf("vote %d of %s: %v", vote, id, err)
			}
		}
		f.until("the loss is seen", func() bool { return leader.Status().Tolerance == 0 })
		f.propose(leader, newcomer("next"))
	})
}

// An operator can trust a node less and take its vote. With a vote, that node could forge
// any log entry. So its own requests must not bring the vote back.
func TestDemotedNodeDoesNotTakeItsVoteBack(t *testing.T) {
	t.Parallel()
	threeVote(t, "with requests that it claims users made", 4, func(t *testing.T, f *fleet) {
		<-time.After(10 * time.Second)
		leader, spare, next := f.leader(), f.nodes[3], f.follower()
		if suffrage(t, f)[spare.id] {
			t.Fatalf("%s votes already", spare.id)
		}
		if err := spare.SetVote(t.Context(), "", fsm.SetVote{Node: spare.id, Vote: fsm.VoteNever}); err != nil {
			t.Fatal(err)
		}
		ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
		defer cancel()
		for what, ask := range map[string]func() error{
			"its own promotion": func() error {
				return spare.SetVote(ctx, "", fsm.SetVote{Node: spare.id, Vote: fsm.VotePreferred})
			},
			"its own removal":         func() error { return spare.RemovePeer(ctx, "", spare.id) }, // it would return without the demotion
			"the demotion of a voter": func() error { return spare.SetVote(ctx, "", fsm.SetVote{Node: next.id, Vote: fsm.VoteNever}) },
			"a new node":              func() error { _, err := spare.AddPeer(ctx, "192.0.2.4:1"); return err },
			"another leader":          func() error { return spare.TransferLeadership(ctx, next.id) },
			"a failover": func() error {
				_, err := spare.Propose(ctx, "", fsm.RequestFailover{ID: "f1", Cluster: "c@aa", Target: "site-b"})
				return err
			},
			"more voters": func() error {
				_, err := spare.Propose(ctx, "", fsm.SetAutopilot{Rules: fsm.Autopilot{Voters: new(7)}})
				return err
			},
		} {
			if err := ask(); fsm.CodeOf(err) != fsm.ErrConflict || !strings.Contains(err.Error(), string(fsm.DemotedForwards)) {
				t.Errorf("%s: %v", what, err)
			}
		}
		<-time.After(10 * time.Second)
		if now := suffrage(t, f); now[spare.id] || !now[next.id] || f.leader() != leader {
			t.Errorf("the votes are %v, and %s leads", now, f.leader().id)
		}
		if err := next.SetVote(t.Context(), "", fsm.SetVote{Node: spare.id, Vote: fsm.VotePreferred}); err != nil {
			t.Fatal(err)
		}
		f.until("its vote", func() bool { return suffrage(t, f)[spare.id] })
	})
}

// The voter answers questions, but Raft's messages do not reach it.
func TestTransfersToASilentVoterStopNoCommits(t *testing.T) {
	t.Parallel()
	story(t, "again and again", 3, 3, func(t *testing.T, f *fleet) {
		leader, silent := f.leader(), f.follower()
		f.unplug(silent)
		f.service(leader)
		<-time.After(time.Minute) // Raft now tries only every ten seconds
		for range 6 {
			if err := leader.handleTransfer(t.Context(), silent.id); fsm.CodeOf(err) != fsm.ErrConflict {
				t.Fatalf("the transfer: %v", err)
			}
			if err := f.submit(leader, time.Second, "", fsm.SetVote{Node: leader.id, Vote: fsm.VotePreferred}); errors.Is(err, fsm.ErrNoLeader) || errors.Is(err, context.DeadlineExceeded) {
				t.Fatalf("after a transfer that failed: %v", err)
			}
		}
		f.connect(silent)
		f.until("a transfer once it follows", func() bool { return leader.TransferLeadership(t.Context(), silent.id) == nil })
	})
}
