package raftnode

import (
	"context"
	"errors"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/fxamacker/cbor/v2"
	"github.com/hashicorp/raft"

	"github.com/lockstep-storage/lockstep/fsm"
	"github.com/lockstep-storage/lockstep/raftnode/internal/raftshim"
)

// A node that was away must accept the log from an unknown leader if a voter that it
// knows confirms that leader. It must not accept it from other nodes.
func TestALeaderThatWasAddedMeanwhile(t *testing.T) {
	t.Parallel()
	story(t, "a voter vouches for it", 3, 3, func(t *testing.T, f *fleet) {
		away := f.follower()
		ask := func(node string) raftshim.Role { return away.roleOf(t.Context(), node) }
		if is := ask(f.leader().id); is != raftshim.Voter {
			t.Errorf("the leader is %d", is)
		}
		if is := ask("z"); is != raftshim.NonMember {
			t.Errorf("a node that no voter knows is %d", is)
		}
		<-time.After(2 * denialTTL)
		f.tamper(func(_, _, method string, answer []byte) ([]byte, error) {
			if method == methodVoter {
				return answerOf(membershipAnswer{Confirmed: true, Index: away.raft.AppliedIndex()})
			}
			return answer, nil
		})
		if is := ask("z"); is != raftshim.ConfirmedVoter {
			t.Errorf("a node that all voters vouch for is %d", is)
		}
		f.tamper(func(_, _, method string, answer []byte) ([]byte, error) {
			if method == methodVoter {
				return answerOf(membershipAnswer{Confirmed: true, Index: 1})
			}
			return answer, nil
		})
		if is := ask("y"); is != raftshim.NonMember {
			t.Errorf("a node that voters vouch for which are behind is %d", is)
		}
		if is := f.leader().roleOf(t.Context(), "x"); is != raftshim.NonMember {
			t.Errorf("to a leader a stranger is %d", is)
		}
	})
}

// TestNewPeerTakesNothingBeforeItIsOne plays leaders that lose their term before they
// have committed the entries that they send to a new node.
func TestNewPeerTakesNothingBeforeItIsOne(t *testing.T) {
	t.Parallel()
	for name, compacted := range map[string]bool{"entries": false, "a snapshot": true} {
		story(t, name, 3, 3, func(t *testing.T, f *fleet) {
			node, leader := emptied(t, f)
			if compacted {
				f.service(leader)
				if err := leader.Snapshot(); err != nil {
					t.Fatal(err)
				}
			}
			other := f.follower()
			f.isolate(other)
			f.start(node)
			added := leader.raft.AddNonvoter(raft.ServerID(node.id), raftAddress(node.id), 0, 0)
			f.until("the leader has stopped", func() bool { return leader.raft.State() != raft.Leader })
			if err := added.Error(); err == nil {
				t.Error("it could commit")
			}
			if last := node.raft.LastIndex(); last != 0 {
				t.Errorf("the node has taken entries up to %d", last)
			}
			f.heal(other)
			f.until("it has joined", func() bool {
				now := f.leader()
				return now != nil && hasNode(now, node.id) && node.replica.Index() >= now.replica.Index()
			})
		})
	}
}

// A removed node keeps its certificate. It must not start the log of a new node, even if
// it claims that the new node is its peer.
func TestNewPeerTakesNothingFromAFormerNode(t *testing.T) {
	t.Parallel()
	denies := membershipAnswer{Index: 9}
	confirms := membershipAnswer{Confirmed: true, Index: 9}
	behind := membershipAnswer{Confirmed: true, Index: 2}
	isNew := membershipAnswer{}
	for _, test := range []struct {
		name    string
		answers []membershipAnswer // of the other nodes, about the sender
		takes   bool
	}{
		{name: "the others deny it", answers: []membershipAnswer{denies, denies}, takes: false},
		{name: "a node that is behind confirms it", answers: []membershipAnswer{denies, denies, behind}, takes: false},
		{name: "the others confirm it", answers: []membershipAnswer{confirms, confirms, denies}, takes: true},
		{name: "the others are new, too", answers: []membershipAnswer{isNew, isNew, isNew}, takes: true},
		{name: "no other node answers", answers: nil, takes: true},
	} {
		story(t, test.name, 5, 5, func(t *testing.T, f *fleet) {
			sender, node := f.leader(), f.follower()
			answers := map[string]membershipAnswer{}
			for _, n := range f.nodes {
				if n != sender && n != node && len(answers) < len(test.answers) {
					answers[n.id] = test.answers[len(answers)]
				}
			}
			f.tamper(func(_, to, method string, answer []byte) ([]byte, error) {
				if method != methodVoter {
					return answer, nil
				}
				if a, ok := answers[to]; ok {
					return answerOf(a)
				}
				return nil, errUnreachable
			})
			if err := node.confirmOwnMembership(t.Context(), sender.id); (err == nil) != test.takes {
				t.Errorf("it accepts the entries: %v, want %v (%v)", err == nil, test.takes, err)
			}
		})
	}
}

func TestCommittedPeer(t *testing.T) {
	t.Parallel()
	story(t, "who may take the log", 3, 3, func(t *testing.T, f *fleet) {
		leader, other := f.leader(), f.follower()
		known := fsm.Node{ID: other.id, Raft: other.id, API: "http://" + other.id, Format: fsm.Format, Directory: fsm.Directory{ID: "own"}}
		f.propose(other, fsm.RegisterNode{Node: known})
		for _, test := range []struct {
			name string
			q    membershipRequest
			want error
		}{
			{"a peer of the beginning", membershipRequest{Node: other.id}, nil},
			{"a stranger", membershipRequest{Node: "z"}, fsm.ErrConflict},
			{"a peer with another directory", membershipRequest{Node: other.id, Directory: "other"}, fsm.ErrConflict},
		} {
			if err := leader.checkMembershipCommitted(t.Context(), test.q); (test.want == nil && err != nil) || !errors.Is(err, test.want) {
				t.Errorf("%s: %v, want %v", test.name, err, test.want)
			}
		}
	})
	story(t, "the leader cannot commit it", 3, 3, func(t *testing.T, f *fleet) {
		node, leader := emptied(t, f)
		f.start(node)
		f.until("it has joined", func() bool { return node.raft.LastIndex() > 0 })
		if err := leader.checkMembershipCommitted(t.Context(), membershipRequest{Node: node.id}); err != nil {
			t.Error(err)
		}
		f.unplug(leader)
		ctx, cancel := context.WithTimeout(t.Context(), time.Second)
		defer cancel()
		if err := leader.checkMembershipCommitted(ctx, membershipRequest{Node: node.id}); !errors.Is(err, fsm.ErrNotLeader) {
			t.Errorf("by a leader that is cut off: %v, want %v", err, fsm.ErrNotLeader)
		}
	})
}

// Only an entry of the term in which the configuration was read proves that it is
// committed. Another leader may have undone the configuration since, so an entry of a
// later term proves nothing.
func TestConfigurationOfAnEarlierTermIsNoProof(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		var meanwhile atomic.Pointer[func()]
		f := startAdapted(t, 3, 3, func(_ *fleet, _ *fleetNode, cfg *Config) {
			cfg.Storage.Logs = readLog{cfg.Storage.Logs, &meanwhile}
		})
		node, leader := emptied(t, f)
		f.start(node)
		f.until("it has joined", func() bool { return node.raft.LastIndex() > 0 })
		if err := leader.checkMembershipCommitted(t.Context(), membershipRequest{Node: node.id}); err != nil {
			t.Fatal(err)
		}
		term := leader.raft.CurrentTerm()
		voter := f.nodes[slices.IndexFunc(f.nodes, func(n *fleetNode) bool { return n != node && n != leader })]
		meanwhile.Store(new(func() {
			for _, to := range []*fleetNode{voter, leader} {
				f.until("the transfer to "+to.id, func() bool {
					if now := f.leader(); now != nil && now != to {
						_ = now.raft.LeadershipTransferToServer(raft.ServerID(to.id), raftAddress(to.id)).Error()
					}
					return f.leader() == to
				})
			}
		}))
		if err := leader.checkMembershipCommitted(t.Context(), membershipRequest{Node: node.id}); !errors.Is(err, fsm.ErrNotLeader) {
			t.Errorf("after the leader was deposed and elected again: %v, want %v", err, fsm.ErrNotLeader)
		}
		if leader.raft.CurrentTerm() < term+2 {
			t.Error("the leader was not deposed in between")
		}
	})
}

// readLog is a log that runs a function during the first read of its first entry.
type readLog struct {
	raft.LogStore
	meanwhile *atomic.Pointer[func()]
}

func (l readLog) GetLog(index uint64, entry *raft.Log) error {
	if index == 1 {
		if something := l.meanwhile.Swap(nil); something != nil {
			(*something)()
		}
	}
	return l.LogStore.GetLog(index, entry)
}

// emptied removes a node from the deployment and erases its disk.
func emptied(t *testing.T, f *fleet) (node, leader *fleetNode) {
	t.Helper()
	leader, node = f.leader(), f.follower()
	f.kill(node)
	<-time.After(2 * fleetLease().Grace)
	if err := leader.RemovePeer(t.Context(), "", node.id); err != nil {
		t.Fatal(err)
	}
	node.store, node.snaps = raft.NewInmemStore(), raft.NewInmemSnapshotStore()
	return node, leader
}

// A member may speak for itself and its services, but not for another node. A node that
// is not a member may not speak at all.
func TestANodeSpeaksForItselfOnly(t *testing.T) {
	t.Parallel()
	story(t, "at the leader", 3, 3, func(t *testing.T, f *fleet) {
		owner := f.follower()
		host := f.service(owner)
		leader := f.leader()
		i := slices.IndexFunc(f.nodes, func(n *fleetNode) bool { return n != owner && n != leader })
		other := f.nodes[i].id
		say := func(from string, cmd fsm.Command) error {
			entry, err := fsm.Encode(fsm.Meta{At: fsm.TimeOf(time.Now())}, cmd)
			if err != nil {
				t.Fatal(err)
			}
			_, err = leader.Answer(t.Context(), from, methodApply, entry)
			return err
		}
		f.propose(leader, fsm.RequestFailover{ID: "f1", Cluster: "c@aa", Target: "site-b", Mode: fsm.Forced})
		for _, cmd := range []fsm.Command{
			fsm.RegisterNode{Node: fsm.Node{ID: owner.id}},
			fsm.RegisterService{Host: host, Node: owner.id},
			fsm.MemberDrained{Failover: "f1", Host: host},
			fsm.MemberSwitched{Host: host, Epoch: 1},
			fsm.FreezeReported{Cluster: "c@aa", Host: host},
			fsm.EndOperation{Host: host},
			fsm.Claim{Failover: "f1", Host: host},
		} {
			<-time.After(QuickTiming().firstRenewalWait()) // lets the leader write the barrier after the last commit
			before := leader.raft.LastIndex()
			for from, want := range map[string]error{other: fsm.ErrInvalid, "stranger": fsm.ErrNoLeader, "": fsm.ErrNoLeader} {
				if err := say(from, cmd); !errors.Is(err, want) || leader.raft.LastIndex() != before {
					t.Errorf("%T of %q, by node %q: %v, log at %d after %d", cmd, owner.id, from, err, leader.raft.LastIndex(), before)
				}
			}
			if err := say(owner.id, cmd); err != nil {
				t.Errorf("%T of its own: %v", cmd, err)
			}
		}
		if err := say(owner.id, fsm.RemoveNode{ID: "x"}); !errors.Is(err, fsm.ErrInvalid) {
			t.Errorf("a follower decides what the leader decides: %v", err)
		}
		asked := fsm.RequestFailover{ID: "f2", Cluster: "c@aa", Target: "site-b", Mode: fsm.Forced}
		if err := say("stranger", asked); !errors.Is(err, fsm.ErrNoLeader) {
			t.Errorf("a request through a node that is no member: %v", err)
		}
		if err := say(other, asked); err != nil {
			t.Errorf("a request through a member: %v", err)
		}
		body, err := cbor.Marshal(f.question(host, owner.id))
		if err != nil {
			t.Fatal(err)
		}
		if _, err := leader.Answer(t.Context(), other, methodLease, body); !errors.Is(err, fsm.ErrInvalid) {
			t.Errorf("a lease for another node's service: %v", err)
		}
		if _, err := leader.Answer(t.Context(), owner.id, methodLease, body); err != nil {
			t.Errorf("a lease of its own: %v", err)
		}
	})
	story(t, "and a node that is not a member may ask only what a joining node needs", 3, 3, func(t *testing.T, f *fleet) {
		methods := []string{methodApply, methodLease, methodTerm, methodRead, methodPresence, methodSpace, methodApplied, methodRemove}
		for _, asked := range []*fleetNode{f.leader(), f.follower()} {
			for _, method := range methods {
				if answer, err := asked.Answer(t.Context(), "stranger", method, nil); !errors.Is(err, fsm.ErrNoLeader) {
					t.Errorf("%s of %s: %x, %v", method, asked.id, answer, err)
				}
			}
			if _, err := asked.Answer(t.Context(), "stranger", methodWho, []byte{0xa0}); err != nil {
				t.Errorf("standing of %s: %v", asked.id, err)
			}
			// Answer rejects the stranger first, and this check protects every other way
			// in.
			if err := asked.authorizeProposal(t.Context(), "stranger", newcomer("x")); !errors.Is(err, fsm.ErrNoLeader) {
				t.Errorf("a stranger may propose to %s: %v", asked.id, err)
			}
		}
	})
	story(t, "and a leader that has not caught up says so", 3, 3, func(t *testing.T, f *fleet) {
		leader := f.leader()
		unknown := fsm.AttemptEnded{Failover: "f1", Attempt: 1}
		if err := leader.authorizeProposal(t.Context(), f.follower().id, unknown); !errors.Is(err, fsm.ErrStale) {
			t.Errorf("a failover that does not exist: %v, want %v", err, fsm.ErrStale)
		}
		leader.mu.Lock()
		leader.leadership = nil
		leader.mu.Unlock()
		if err := leader.authorizeProposal(t.Context(), f.follower().id, unknown); !errors.Is(err, fsm.ErrNotLeader) {
			t.Errorf("before the leader has caught up: %v", err)
		}
	})
	story(t, "and a leader that no majority confirms refuses nothing for good", 3, 3, func(t *testing.T, f *fleet) {
		f.tamper(func(_, _, method string, said []byte) ([]byte, error) {
			if method == methodTerm {
				return nil, fsm.ErrNoLeader
			}
			return said, nil
		})
		<-time.After(time.Minute) // no earlier proof counts any more
		unknown := fsm.AttemptEnded{Failover: "f1", Attempt: 1}
		if err := f.leader().authorizeProposal(t.Context(), f.follower().id, unknown); !errors.Is(err, fsm.ErrNotLeader) {
			t.Errorf("a failover that a newer leader may know: %v", err)
		}
	})
}

// A leader must reject a command with a field over its limit, even if another node has
// encoded it.
func TestALeaderChecksTheBoundsOfWhatOthersEncode(t *testing.T) {
	t.Parallel()
	story(t, "from another node", 3, 3, func(t *testing.T, f *fleet) {
		leader, other := f.leader(), f.follower()
		const abort = 10 // number of the AbortFailover command
		body, err := cbor.Marshal(fsm.AbortFailover{ID: strings.Repeat("x", 900_000)})
		if err != nil {
			t.Fatal(err)
		}
		<-time.After(QuickTiming().firstRenewalWait()) // lets the leader write the barrier after the last commit
		before := leader.raft.LastIndex()
		_, err = leader.Answer(t.Context(), other.id, methodApply, append([]byte{fsm.Format, abort, 0xa0}, body...))
		if !errors.Is(err, fsm.ErrInvalid) || leader.raft.LastIndex() != before {
			t.Errorf("got %v, log at %d after %d", err, leader.raft.LastIndex(), before)
		}
	})
}
