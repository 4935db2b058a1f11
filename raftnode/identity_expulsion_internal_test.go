package raftnode

import (
	"errors"
	"strings"
	"testing"
	"time"

	"github.com/lockstep-storage/lockstep/fsm"
	"github.com/lockstep-storage/lockstep/raftnode/internal/identity"
)

// A node that was removed while it ran, or whose data directory the others refuse, must
// say so and stop.
func TestRefusedNodeSaysSoAndStops(t *testing.T) {
	t.Parallel()
	directoryStory(t, "removed while it runs", 3, 3, func(t *testing.T, f *fleet) {
		n := f.follower()
		if err := f.leader().RemovePeer(t.Context(), "", n.id); err != nil {
			t.Fatal(err)
		}
		f.until("it knows", func() bool { return n.Expelled() != nil })
		err := f.stops(n)
		for _, part := range []string{"is not a member", n.id, "empty its data directory"} {
			if !errors.Is(err, errExpelled) || !strings.Contains(err.Error(), part) {
				t.Errorf("it stopped with %v, which lacks %q", err, part)
			}
		}
	})
	directoryStory(t, "removed while it was away", 3, 3, func(t *testing.T, f *fleet) {
		n := f.follower()
		f.kill(n)
		if err := f.leader().RemovePeer(t.Context(), "", n.id); err != nil {
			t.Fatal(err)
		}
		f.start(n)
		if err := f.stops(n); !errors.Is(err, errExpelled) {
			t.Errorf("it stopped with %v", err)
		}
	})
	t.Run("with an older copy of its directory", func(t *testing.T) {
		t.Parallel()
		copies := withDirectories()
		older := false
		adapt := func(f *fleet, n *fleetNode, cfg *Config) {
			if copies(f, n, cfg); older {
				cfg.Directory.Start = 0
			}
		}
		adaptedStory(t, 3, adapt, func(t *testing.T, f *fleet) {
			n := f.follower()
			f.until("its directory is known", func() bool { return directoryAt(f.leader(), n.id) != "" })
			f.kill(n)
			older = true
			f.start(n)
			if err := f.stops(n); !errors.Is(err, errExpelled) || !strings.Contains(err.Error(), "older copy") {
				t.Errorf("it stopped with %v", err)
			}
		})
	})
}

// Neither the refusal of a single node nor a brief refusal by several may stop a node.
func TestOneRefusalStopsNobody(t *testing.T) {
	t.Parallel()
	directoryStory(t, "of one that does not lead", 5, 5, func(t *testing.T, f *fleet) {
		n := f.follower()
		liar := f.otherFollower(n)
		f.refusing(n.id, liar.id)
		<-time.After(time.Minute)
		if err := n.Expelled(); err != nil {
			t.Errorf("expelled by one: %v", err)
		}
		shown := ""
		peers, err := n.Peers()
		for _, p := range peers {
			if p.ID == liar.id {
				shown = p.Failure
			}
		}
		if err != nil || !strings.Contains(shown, "made up") {
			t.Errorf("the node that refuses it is shown as %q, %v", shown, err)
		}
	})
	directoryStory(t, "of all, heard before the node was itself stopped for long", 3, 3, func(t *testing.T, f *fleet) {
		n := f.follower()
		f.refusing(n.id, "a", "b", "c")
		f.until("it knows", func() bool { return n.Expelled() != nil })
		servers, err := n.servers()
		if err != nil || n.updateExpulsion(servers, time.Now().Add(2*expelledAfter)) {
			t.Errorf("it stops when it wakes (%v)", err)
		}
		f.tamper(nil)
	})
	directoryStory(t, "of all, and over before they are asked again", 3, 3, func(t *testing.T, f *fleet) {
		n := f.follower()
		f.refusing(n.id, "a", "b", "c")
		refused := func() bool {
			servers, err := n.servers()
			return err == nil && n.expulsionReason(servers, time.Time{}) != nil
		}
		f.until("it has heard so", refused)
		f.tamper(nil)
		f.until("it has heard something else", func() bool {
			if err := n.Expelled(); err != nil {
				t.Errorf("it says that it has to stop: %v", err)
			}
			return !refused()
		})
	})
	directoryStory(t, "of all, for a moment", 3, 3, func(_ *testing.T, f *fleet) {
		n := f.follower()
		f.refusing(n.id, "a", "b", "c")
		f.until("it knows", func() bool { return n.Expelled() != nil })
		f.tamper(nil)
		f.until("it is taken for a member again", func() bool { return n.Expelled() == nil })
		<-time.After(time.Minute)
		f.propose(n, newcomer("x"))
	})
}

// A node without a log must wait for its leader, whatever the others answer.
func TestNewNodeIsNotTakenForARefusedOne(t *testing.T) {
	t.Parallel()
	story(t, "that waits for long", 3, 3, func(t *testing.T, f *fleet) {
		n, leader := emptied(t, f)
		f.losing(func(_, _, method string) error { // the node never learns that it is a member
			if method == methodPeer {
				return errUnreachable
			}
			return nil
		})
		f.start(n)
		f.refusing(n.id, "a", "b", "c")
		<-time.After(time.Minute)
		if err := n.Expelled(); err != nil || n.raft.LastIndex() > 0 || leader.raft.LastIndex() == 0 {
			t.Errorf("with %d entries: %v", n.raft.LastIndex(), err)
		}
	})
	story(t, "that no member answers", 3, 3, func(t *testing.T, f *fleet) {
		n, _ := emptied(t, f)
		f.gossiping(func(all []identity.Peer) []identity.Peer {
			for i := range all {
				all[i].Meta.HasState = all[i].ID != n.id
			}
			return all
		})
		f.losing(func(from, to, _ string) error {
			if from == n.id || to == n.id {
				return errUnreachable
			}
			return nil
		})
		f.start(n)
		f.until("it says why it does not join", func() bool {
			said := n.Status().NotStarted
			return strings.Contains(said, "waiting to be added; ") && strings.Contains(said, errUnreachable.Error())
		})
	})
	story(t, "that asks before it has joined", 3, 3, func(t *testing.T, f *fleet) {
		said := f.leader().rejectionOf("z", fsm.Directory{ID: "z"})
		if !strings.Contains(said, "has not joined yet") {
			t.Errorf("it is told %q", said)
		}
	})
}
