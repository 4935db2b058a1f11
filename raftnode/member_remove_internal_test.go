package raftnode

import (
	"context"
	"errors"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/hashicorp/raft"

	"github.com/lockstep-storage/lockstep/fsm"
	"github.com/lockstep-storage/lockstep/raftnode/internal/membership"
)

// endedLate is a context that ends just after Raft has answered. A caller gets the answer,
// and then finds the context ended.
type endedLate struct{ context.Context }

func (endedLate) Err() error { return context.Canceled }

// undecidedRemoval removes a dead node. The deletion of its service is in the leader's log,
// and commits once the leader is connected again.
func undecidedRemoval(t *testing.T, f *fleet) (leader, n *fleetNode, host string) {
	t.Helper()
	leader, n = f.leader(), f.follower()
	host = f.service(n)
	f.kill(n)
	<-time.After(2 * fleetLease().Grace)
	f.unplug(leader)
	ctx, cancel := context.WithTimeout(t.Context(), 20*time.Millisecond)
	defer cancel()
	if err := leader.removePeer(ctx, nodeRemoval{ID: n.id}); !errors.Is(err, fsm.ErrNoLeader) {
		t.Fatalf("removePeer = %v, want %v", err, fsm.ErrNoLeader)
	}
	return leader, n, host
}

// remembers reports whether the log has a client's request.
func remembers(n *fleetNode, request string) (seen bool) {
	n.View(func(s *fsm.State) { seen, _ = s.Repeated(request) })
	return seen
}

func TestRemovePeerWaitsForLeases(t *testing.T) {
	t.Parallel()
	story(t, "not while one of its services may hold a lease", 3, 3, func(t *testing.T, f *fleet) {
		n, l := leased(t, f)
		asker := f.leader()
		if err := asker.RemovePeer(t.Context(), "", n.id); !errors.Is(err, fsm.ErrConflict) || !strings.Contains(err.Error(), "or stop that node") {
			t.Fatalf("RemovePeer = %v, want %v", err, fsm.ErrConflict)
		}
		if _, member := suffrage(t, f)[n.id]; !member || !holds(l) {
			t.Error("something has changed all the same")
		}
		f.kill(n)
		if err := asker.RemovePeer(t.Context(), "", n.id); !errors.Is(err, fsm.ErrConflict) || !strings.Contains(err.Error(), "try again in") {
			t.Errorf("right after it died: %v, want %v and how long to wait", err, fsm.ErrConflict)
		}
		<-time.After(2 * fleetLease().Grace)
		if err := asker.RemovePeer(t.Context(), "once", n.id); err != nil {
			t.Fatal(err)
		}
		if _, member := suffrage(t, f)[n.id]; member || hasNode(asker, n.id) {
			t.Error("it is still there")
		}
		if !remembers(asker, "once") {
			t.Error("the log does not know the request")
		}
	})
}

func TestRemovePeerHandsOverTheLeadership(t *testing.T) {
	t.Parallel()
	story(t, "the leader itself, which hands over first", 3, 3, func(t *testing.T, f *fleet) {
		old := f.leader()
		other := f.follower()
		if err := other.RemovePeer(t.Context(), "", old.id); err != nil {
			t.Fatal(err)
		}
		// The old leader learns of the next term only when its own leadership lapses.
		f.until("another leader", func() bool { now := f.leader(); return now != nil && now != old })
		if _, member := suffrage(t, f)[old.id]; member {
			t.Error("it is still a member")
		}
	})
	story(t, "a transfer that ends together with its request is not a removal", 3, 3, func(t *testing.T, f *fleet) {
		if err := f.leader().transferLeadership(endedLate{t.Context()}, nil); !errors.Is(err, fsm.ErrNotLeader) {
			t.Errorf("got %v, want %v", err, fsm.ErrNotLeader)
		}
	})
	story(t, "the leader itself, asked of itself", 3, 3, func(t *testing.T, f *fleet) {
		old := f.leader()
		ctx, cancel := context.WithTimeout(t.Context(), 20*time.Second)
		defer cancel()
		if err := old.RemovePeer(ctx, "", old.id); err != nil {
			t.Fatal(err)
		}
		if _, member := suffrage(t, f)[old.id]; member || hasNode(f.leader(), old.id) {
			t.Error("it is still there")
		}
	})
}

func TestRemovePeerKeepsTheQuorum(t *testing.T) {
	t.Parallel()
	story(t, "a live voter without which no majority is up", 3, 3, func(t *testing.T, f *fleet) {
		leader, n := f.leader(), f.follower()
		dead := f.nodes[slices.IndexFunc(f.nodes, func(o *fleetNode) bool { return o != leader && o != n })]
		f.kill(dead)
		for _, asked := range []*fleetNode{n, leader} {
			for _, live := range []string{n.id, leader.id} {
				err := removes(t, asked, live)
				if !errors.Is(err, fsm.ErrConflict) || !strings.Contains(err.Error(), "start "+dead.id+" first") {
					t.Fatalf("removal of %s, asked of %s: %v", live, asked.id, err)
				}
			}
		}
		f.propose(leader, newcomer("next"))
		if err := removes(t, n, dead.id); err != nil {
			t.Errorf("removal of the one that is down: %v", err)
		}
		f.propose(leader, newcomer("last"))
	})
	story(t, "a live voter, once the one that was down is back", 3, 3, func(t *testing.T, f *fleet) {
		leader, n := f.leader(), f.follower()
		dead := f.nodes[slices.IndexFunc(f.nodes, func(o *fleetNode) bool { return o != leader && o != n })]
		f.kill(dead)
		f.start(dead)
		f.until("it is removed", func() bool { return removes(t, leader, n.id) == nil })
		f.propose(dead, newcomer("next"))
	})
}

func TestRemovePeerCanBeRepeated(t *testing.T) {
	t.Parallel()
	story(t, "a lost answer is no failure", 3, 3, func(t *testing.T, f *fleet) {
		leader, asker := f.leader(), f.follower()
		gone := "abc"[3-int(leader.id[0]-'a')-int(asker.id[0]-'a')]
		var lost atomic.Bool
		f.tamper(func(_, _, method string, answer []byte) ([]byte, error) {
			if method == methodRemove && lost.CompareAndSwap(false, true) {
				return nil, errUnreachable
			}
			return answer, nil
		})
		if err := asker.RemovePeer(t.Context(), "", string(gone)); err != nil || !lost.Load() {
			t.Errorf("RemovePeer = %v", err)
		}
	})
	story(t, "a node whose service an earlier request removes", 3, 3, func(t *testing.T, f *fleet) {
		leader, n, host := undecidedRemoval(t, f)
		removed := make(chan error, 1)
		go func() { removed <- leader.RemovePeer(t.Context(), "", n.id) }()
		<-time.After(20 * time.Millisecond)
		f.connect(leader)
		err := <-removed
		if _, member := suffrage(t, f)[n.id]; err != nil || member || hasNode(f.leader(), n.id) {
			t.Errorf("the removal of %s and %s answers %v, and the node is a member: %v", n.id, host, err, member)
		}
	})
}

func TestRemovePeerWithholdsLeasesOnlyWhileUndecided(t *testing.T) {
	t.Parallel()
	story(t, "a service comes back whose deletion outlasted the request", 3, 3, func(t *testing.T, f *fleet) {
		leader, n, host := undecidedRemoval(t, f)
		if _, err := leader.grantLease(t.Context(), f.question(host, n.id)); !errors.Is(err, fsm.ErrConflict) {
			t.Errorf("while it is being deleted: grant = %v, want %v", err, fsm.ErrConflict)
		}
		f.connect(leader)
		f.until("the service is deleted", func() (gone bool) {
			leader.View(func(s *fsm.State) { _, is := s.Service(host); gone = !is })
			return gone
		})
		f.start(n)
		f.service(n)
		if _, err := leader.grantLease(t.Context(), f.question(host, n.id)); err != nil {
			t.Errorf("once it is registered again: %v", err)
		}
	})
	story(t, "a service whose deletion is not decided is leased nothing by the leader of that term", 3, 3, func(t *testing.T, f *fleet) {
		leader, n := f.leader(), f.follower()
		host := f.service(n)
		f.kill(n)
		<-time.After(2 * fleetLease().Grace)
		lead, err := leader.leading()
		if err != nil {
			t.Fatal(err)
		}
		f.unplug(leader)
		if err := leader.removePeer(t.Context(), nodeRemoval{ID: n.id}); !errors.Is(err, fsm.ErrNotLeader) {
			t.Fatalf("removePeer = %v, want %v", err, fsm.ErrNotLeader)
		}
		if lead.leases.Reserve(host, 0, 0, leader.clock.now()) {
			t.Error("a lease was granted, and the next leader may commit the deletion")
		}
	})
	story(t, "a service whose driver could not be declared gone is not locked out", 3, 3, func(t *testing.T, f *fleet) {
		leader, n := f.leader(), f.follower()
		host := f.service(n)
		f.propose(n, fsm.ReportStuck{Host: host, Stuck: true})
		f.kill(n)
		<-time.After(2 * fleetLease().Grace)
		f.unplug(leader)
		ctx, cancel := context.WithTimeout(t.Context(), 20*time.Millisecond)
		defer cancel()
		if err := leader.removePeer(ctx, nodeRemoval{ID: n.id}); !errors.Is(err, fsm.ErrNoLeader) {
			t.Fatalf("removePeer = %v, want %v", err, fsm.ErrNoLeader)
		}
		f.connect(leader)
		f.start(n)
		if _, err := leader.grantLease(t.Context(), f.question(host, n.id)); err != nil {
			t.Errorf("its node is back, grant = %v", err)
		}
	})
}

func TestRemovePeerFinishesWhatItHasBegun(t *testing.T) {
	t.Parallel()
	story(t, "a live node that registers its service again meanwhile", 3, 3, func(t *testing.T, f *fleet) {
		leader, n := f.leader(), f.follower()
		host := f.service(n)
		<-time.After(2 * fleetLease().Grace)
		lead, err := leader.leading()
		if err != nil {
			t.Fatal(err)
		}
		unblock, err := leader.deleteServices(t.Context(), lead, n.id)
		defer unblock()
		if err != nil {
			t.Fatal(err)
		}
		f.service(n)
		if _, err := leader.grantLease(t.Context(), f.question(host, n.id)); !errors.Is(err, fsm.ErrConflict) {
			t.Errorf("during the removal: grant = %v, want %v", err, fsm.ErrConflict)
		}
		gone := membership.Action{Change: membership.Remove, Server: raft.Server{ID: raft.ServerID(n.id)}}
		if err := leader.changeMembers(t.Context(), gone); err != nil {
			t.Fatal(err)
		}
		removal := fsm.RemoveNode{ID: n.id}
		leader.View(func(s *fsm.State) {
			node, _ := s.Node(n.id)
			removal.Directory = node.Directory.ID
		})
		ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
		defer cancel()
		if err := leader.deregisterRemoved(ctx, lead, nodeRemoval{RemoveNode: removal, Request: "once"}); err != nil || hasNode(leader, n.id) {
			t.Errorf("the removal answers %v, and the node is registered: %v", err, hasNode(leader, n.id))
		}
	})
	story(t, "a node that Raft has removed already, while its service holds a lease", 3, 3, func(t *testing.T, f *fleet) {
		n, _ := leased(t, f)
		leader := f.leader()
		gone := membership.Action{Change: membership.Remove, Server: raft.Server{ID: raft.ServerID(n.id)}}
		if err := leader.changeMembers(t.Context(), gone); err != nil {
			t.Fatal(err)
		}
		ctx, cancel := context.WithTimeout(t.Context(), fleetLease().Duration/4)
		defer cancel()
		if err := leader.RemovePeer(ctx, "", n.id); errors.Is(err, fsm.ErrConflict) || err == nil {
			t.Errorf("before the lease has ended: %v, want an error that says that the outcome is open", err)
		}
		if err := removes(t, leader, n.id); err != nil || hasNode(leader, n.id) {
			t.Errorf("after it has ended: %v, and the node is registered: %v", err, hasNode(leader, n.id))
		}
	})
}

func TestRemovePeerRefusesAnUnknownNode(t *testing.T) {
	t.Parallel()
	story(t, "an unknown node", 3, 3, func(t *testing.T, f *fleet) {
		if err := f.follower().RemovePeer(t.Context(), "", "z"); !errors.Is(err, fsm.ErrNotFound) {
			t.Errorf("RemovePeer = %v, want %v", err, fsm.ErrNotFound)
		}
	})
}

// A removal applies only to the directory that the node had at the time of the request. A
// late or repeated request must not remove the node after it has returned with another
// directory.
func TestARemovalDoesNotConcernTheNodeThatHasComeBack(t *testing.T) {
	t.Parallel()
	story(t, "a late one, in every state of its return", 3, 3, func(t *testing.T, f *fleet) {
		for _, n := range f.nodes {
			f.kill(n)
			f.place(n, n.id+".1")
			f.start(n)
			f.until("it is registered", func() bool { return directoryAt(f.leader(), n.id) == n.directory })
		}
		leader, node := f.leader(), f.follower()
		late := nodeRemoval{ID: node.id, Directory: node.directory}
		unknowing := nodeRemoval{ID: node.id} // from a node that did not know the registration yet
		f.kill(node)
		<-time.After(2 * fleetLease().Grace)
		if err := leader.RemovePeer(t.Context(), "", node.id); err != nil {
			t.Fatal(err)
		}
		if err := leader.removePeer(t.Context(), late); !errors.Is(err, fsm.ErrNotFound) {
			t.Errorf("once more, right after it: %v", err)
		}
		node.store, node.snaps = raft.NewInmemStore(), raft.NewInmemSnapshotStore()
		f.place(node, node.id+".2")
		f.losing(func(from, _, method string) error { // the node cannot register itself yet
			if from == node.id && method == methodApply {
				return errUnreachable
			}
			return nil
		})
		f.start(node)
		f.until("it is added", func() bool { _, member := suffrage(t, f)[node.id]; return member })
		for range 2 { // before it has registered itself, and again when it is a voter
			for _, removal := range []nodeRemoval{late, unknowing} {
				if err := leader.removePeer(t.Context(), removal); !errors.Is(err, fsm.ErrConflict) {
					t.Errorf("removal of %+v: %v, want %v", removal, err, fsm.ErrConflict)
				}
			}
			if _, member := suffrage(t, f)[node.id]; !member {
				t.Fatal("it was removed")
			}
			f.losing(nil)
			f.until("it votes", func() bool { return suffrage(t, f)[node.id] })
		}
	})
}
