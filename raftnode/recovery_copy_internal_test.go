package raftnode

import (
	"bytes"
	"context"
	"errors"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/fxamacker/cbor/v2"
	"github.com/hashicorp/go-hclog"

	"github.com/lockstep-storage/lockstep/fsm"
	"github.com/lockstep-storage/lockstep/raftnode/internal/disk"
	"github.com/lockstep-storage/lockstep/raftnode/internal/roster"
)

// copyOf opens the data directory of the stopped node a.
func (s *site) copyOf(dir string) *Copy {
	s.tb.Helper()
	c, err := OpenCopy(Place{Dir: dir, LogStore: disk.LogStoreWAL, Raft: "127.0.0.1:0"},
		Config{ID: "a", Deployment: "east", Asker: siteAsker{s, "a"}, Logger: hclog.NewNullLogger()})
	if err != nil {
		s.tb.Fatal(err)
	}
	return c
}

// Two of three voters are lost. The operator continues with the copy of the third. When the
// lost ones return together, they are a majority of the old deployment, and must not act
// as one.
func TestLostMajorityDoesNotReturnAsTheTruth(t *testing.T) {
	t.Parallel()
	s, dirs, at, stop := trio(t)
	commit(t, at["a"], "before")
	waitFor(t, "a has it", func() bool { return hasQuota(at["a"], "before") })
	for _, id := range []string{"c", "b", "a"} {
		stop[id]()
	}

	c := s.copyOf(dirs["a"])
	for _, other := range c.Survivors(t.Context()) {
		if other.Failure == "" || !other.Voter || time.Since(other.Heard) > time.Hour {
			t.Errorf("%+v", other)
		}
	}
	did, err := c.Recover(fsm.Recovery{By: "op", Reason: "fire"})
	if err := errors.Join(err, c.Close()); err != nil || did.Incarnation != 1 {
		t.Fatalf("%+v, %v", did, err)
	}
	leavesBehind(t, s, dirs)
}

// The disk of the third one is lost, too, and the operator restores a backup there. The
// others do not know the new data directory, but they hear of the recovery.
func TestLostMajorityDoesNotReturnBesideABackup(t *testing.T) {
	t.Parallel()
	s, dirs, at, stop := trio(t)
	commit(t, at["a"], "before")
	waitFor(t, "a has it", func() bool { return hasQuota(at["a"], "before") })
	var backup *fsm.State
	at["a"].View(func(state *fsm.State) { backup = state.Clone() })
	for _, id := range []string{"c", "b", "a"} {
		stop[id]()
	}

	empty(t, dirs["a"])
	c := s.copyOf(dirs["a"])
	_, err := c.Restore(backup, fsm.Recovery{By: "op", Reason: "fire"})
	if err := errors.Join(err, c.Close()); err != nil {
		t.Fatal(err)
	}
	leavesBehind(t, s, dirs)
}

// A backup is restored through the log while a node is down. The new incarnation has left
// no node behind, so that one returns and follows it.
func TestNodeThatWasDownDuringARestoreFollows(t *testing.T) {
	t.Parallel()
	s, dirs, at, stop := trio(t)
	commit(t, at["a"], "before")
	stop["c"]()
	var file bytes.Buffer
	if err := fsm.WriteBackup(&file, fsm.Backup{Deployment: "east"}, at["a"].Clone()); err != nil {
		t.Fatal(err)
	}
	commit(t, at["a"], "since")
	for _, cmd := range []fsm.Command{
		fsm.BackupPart{Restore: "r", Part: file.Bytes()},
		fsm.RestoreBackup{Restore: "r", Size: uint64(len(file.Bytes())), Deployment: "east", Node: "b"},
	} {
		if _, err := at["b"].Propose(t.Context(), "", cmd); err != nil {
			t.Fatal(err)
		}
	}
	c, _ := s.run(dirs["c"], "c", disk.LogStoreWAL, 3, at["a"].gossip.Addr())
	waitFor(t, "c has the restored state", func() bool {
		_, restored := c.Applied().Recovered()
		return restored && hasQuota(c, "before") && !hasQuota(c, "since")
	})
	commit(t, c, "after")
	if err := c.Expelled(); err != nil {
		t.Error(err)
	}
}

// leavesBehind starts the node a, which continues the deployment, and then b and c with
// their old data. They must end without having acted, and join with empty directories.
func leavesBehind(t *testing.T, s *site, dirs map[string]string) {
	t.Helper()
	a, _ := s.run(dirs["a"], "a", disk.LogStoreWAL, 3)
	commit(t, a, "since")
	if !hasQuota(a, "before") {
		t.Error("the copy has lost a committed entry")
	}

	back := map[string]*Process{}
	ended := map[string]chan error{}
	for _, id := range []string{"b", "c"} {
		p, err := s.open(dirs[id], id, disk.LogStoreWAL, "east", 3, a.gossip.Addr())
		if err != nil {
			t.Fatal(err)
		}
		s.mu.Lock()
		s.api[id+":80"] = p
		s.mu.Unlock()
		back[id], ended[id] = p, make(chan error, 1)
	}
	running, stopAll := context.WithTimeout(t.Context(), probationPeriod/2)
	defer stopAll()
	for id, p := range back {
		go func() { ended[id] <- p.Run(running) }()
	}
	ctx, cancel := context.WithTimeout(t.Context(), 5*time.Second)
	defer cancel()
	if _, err := back["b"].Propose(ctx, "", newcomer("by-the-lost")); err == nil {
		t.Error("the lost majority has committed an entry")
	}
	for id, end := range ended {
		err := <-end
		if _, data := errors.AsType[*DataError](err); !data || !strings.Contains(err.Error(), "recovered without node") {
			t.Errorf("%s ended with %v", id, err)
		}
	}

	for _, id := range []string{"b", "c"} {
		empty(t, dirs[id])
		s.run(dirs[id], id, disk.LogStoreWAL, 3, a.gossip.Addr())
	}
	waitFor(t, "both vote again", func() bool { return votes(a, "b") && votes(a, "c") })
}

func hasQuota(p *Process, id string) (has bool) {
	p.View(func(s *fsm.State) { _, has = s.Quota(id) })
	return has
}

// A node at fault that says that it leads and refuses the others must not end them.
func TestFalseLeaderEndsNobody(t *testing.T) {
	t.Parallel()
	story(t, "it claims to lead a later incarnation", 3, 3, func(t *testing.T, f *fleet) {
		<-time.After(probationPeriod)
		liar := f.follower()
		f.tamper(func(_, to, method string, answer []byte) ([]byte, error) {
			if method == methodWho && to == liar.id {
				return lie(answer)
			}
			return answer, nil
		})
		<-time.After(3 * expelledAfter)
		for _, n := range f.nodes {
			if err := n.Expelled(); n != liar && err != nil {
				t.Errorf("%s: %v", n.id, err)
			}
		}
		other := f.nodes[slices.IndexFunc(f.nodes, func(n *fleetNode) bool { return n != liar && n != f.leader() })]
		f.kill(other)
		f.start(other)
		f.propose(other, newcomer("x"))
	})
	story(t, "it has no vote, and no node leads", 4, 3, func(t *testing.T, f *fleet) {
		<-time.After(probationPeriod)
		votes := suffrage(t, f)
		liar := f.nodes[slices.IndexFunc(f.nodes, func(n *fleetNode) bool { return !votes[n.id] })]
		f.tamper(func(_, to, method string, answer []byte) ([]byte, error) {
			if method == methodWho && to == liar.id {
				return lie(answer)
			}
			return answer, nil
		})
		for _, n := range f.nodes {
			f.unplug(n)
		}
		<-time.After(3 * expelledAfter)
		for _, n := range f.nodes {
			if err := n.Expelled(); n != liar && err != nil {
				t.Errorf("%s: %v", n.id, err)
			}
		}
	})
}

// lie changes the answer to the question who a node is.
func lie(answer []byte) ([]byte, error) {
	var a roster.Response
	if err := cbor.Unmarshal(answer, &a); err != nil {
		return nil, err
	}
	a.Rejection = "you are not a member"
	a.IsLeader = true
	a.Meta.Incarnation = 9
	return cbor.Marshal(a)
}
