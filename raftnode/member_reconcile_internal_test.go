package raftnode

import (
	"context"
	"errors"
	"maps"
	"testing"
	"time"

	"github.com/hashicorp/raft"

	"github.com/lockstep-storage/lockstep/fsm"
	"github.com/lockstep-storage/lockstep/raftnode/internal/membership"
)

func TestPeersJoinAndVote(t *testing.T) {
	t.Parallel()
	story(t, "a fourth follows without a vote", 4, 3, func(t *testing.T, f *fleet) {
		<-time.After(10 * time.Second)
		if got := suffrage(t, f); !maps.Equal(got, map[string]bool{"a": true, "b": true, "c": true, "d": false}) {
			t.Errorf("voters %v", got)
		}
		f.propose(f.nodes[3], newcomer("x"))
		if !knows(f.nodes[3], "x") {
			t.Error("the non-voter does not show what it has committed")
		}
		if _, err := f.nodes[3].Presence(t.Context()); err != nil {
			t.Errorf("the non-voter reaches no leader: %v", err)
		}
	})
	story(t, "with a fifth both vote", 5, 3, func(t *testing.T, f *fleet) {
		f.until("five voters", func() bool {
			all := suffrage(t, f)
			return len(all) == 5 && all["a"] && all["b"] && all["c"] && all["d"] && all["e"]
		})
	})
	story(t, "one that cannot be asked gets no vote", 5, 3, func(t *testing.T, f *fleet) {
		f.losing(func(_, to, method string) error {
			if method == methodApplied && to == "e" {
				return errUnreachable
			}
			return nil
		})
		<-time.After(15 * time.Second)
		if got := suffrage(t, f); got["d"] || got["e"] {
			t.Errorf("voters %v", got)
		}
	})
}

// removes asks a node to remove another one, and retries for as long as an election may
// take.
func removes(t *testing.T, asked *fleetNode, id string) error {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), 20*time.Second)
	defer cancel()
	return asked.RemovePeer(ctx, "", id)
}

// A member without a registered data directory could return with an empty one, and forget
// its votes.
func TestANodeIsRegisteredBeforeItIsAdded(t *testing.T) {
	t.Parallel()
	story(t, "a node that does not say which directory it has", 3, 3, func(t *testing.T, f *fleet) {
		unknown := raft.Server{ID: "z", Address: raftAddress("z")}
		err := f.leader().changeMembers(t.Context(), membership.Action{Change: membership.Add, Server: unknown})
		if _, member := suffrage(t, f)["z"]; !errors.Is(err, fsm.ErrNotFound) || member {
			t.Errorf("got %v, and it is a member: %v", err, member)
		}
	})
}

func directoryAt(n *fleetNode, id string) (directory string) {
	if n == nil {
		return ""
	}
	n.View(func(s *fsm.State) {
		node, _ := s.Node(id)
		directory = node.Directory.ID
	})
	return directory
}

// TestPeersAreChangedOneAtATime checks that the leader does not add a node again while it
// is being removed.
func TestPeersAreChangedOneAtATime(t *testing.T) {
	t.Parallel()
	story(t, "the operator while the leader looks, and the leader while an operator removes", 3, 3, func(t *testing.T, f *fleet) {
		leader, n := f.leader(), f.follower()
		f.kill(n)
		<-time.After(2 * fleetLease().Grace)
		lead, err := leader.leading()
		if err != nil {
			t.Fatal(err)
		}
		err = lead.withMembershipLock(t.Context(), func() error {
			ctx, cancel := context.WithTimeout(t.Context(), time.Second)
			defer cancel()
			return leader.removePeer(ctx, nodeRemoval{ID: n.id})
		})
		if _, member := suffrage(t, f)[n.id]; !errors.Is(err, fsm.ErrNoLeader) || !member {
			t.Errorf("removePeer = %v, want %v; still a peer: %v", err, fsm.ErrNoLeader, member)
		}
		if err := leader.removePeer(t.Context(), nodeRemoval{ID: n.id}); err != nil {
			t.Errorf("afterwards: %v", err)
		}
	})
}

func TestSnapshotReachesANodeThatWasAway(t *testing.T) {
	t.Parallel()
	story(t, "and it can lead from there", 3, 3, func(t *testing.T, f *fleet) {
		away := f.follower()
		host := f.service(away)
		f.kill(away)
		for _, id := range []string{"x", "y", "z"} {
			f.propose(f.leader(), newcomer(id))
		}
		for _, n := range f.nodes {
			if n == away {
				continue
			}
			if err := n.Snapshot(); err != nil {
				t.Fatal(err)
			}
		}
		f.start(away)
		f.until("it has caught up", func() bool { return knows(away, "z") })
		for f.leader() != away {
			if leader := f.leader(); leader != nil {
				_ = leader.raft.LeadershipTransfer().Error()
			}
			<-time.After(time.Second)
		}
		if _, err := away.grantLease(t.Context(), f.question(host, away.id)); err != nil {
			t.Errorf("it grants no lease: %v", err)
		}
		if err := away.Linearize(t.Context()); err != nil {
			t.Error(err)
		}
	})
}
