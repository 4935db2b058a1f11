package raftnode

import (
	"context"
	"errors"
	"io"
	"os"
	"os/exec"
	"strings"
	"testing"
	"time"

	"github.com/fxamacker/cbor/v2"
	"github.com/hashicorp/raft"

	"github.com/lockstep-storage/lockstep/fsm"
	"github.com/lockstep-storage/lockstep/raftnode/internal/disk"
	"github.com/lockstep-storage/lockstep/raftnode/internal/roster"
)

// trio runs three voters on real files and sockets, and waits until they know each other.
func trio(t *testing.T) (s *site, dirs map[string]string, at map[string]*Process, stop map[string]func()) {
	t.Helper()
	gossip := ""
	s = &site{tb: t, stay: true, api: map[string]*Process{}, raft: map[string]string{}}
	dirs, at, stop = map[string]string{}, map[string]*Process{}, map[string]func(){}
	for _, id := range []string{"a", "b", "c"} {
		dirs[id] = t.TempDir()
		at[id], stop[id] = s.run(dirs[id], id, disk.LogStoreWAL, 3, gossip)
		gossip = at["a"].gossip.Addr()
	}
	for id := range dirs {
		waitFor(t, id+" is registered everywhere", func() bool {
			for _, p := range at {
				if registered(p, id) != at[id].claim.Directory {
					return false
				}
			}
			return true
		})
	}
	return s, dirs, at, stop
}

func registered(p *Process, id string) (d fsm.Directory) {
	p.View(func(s *fsm.State) {
		n, _ := s.Node(id)
		d = n.Directory
	})
	return d
}

func empty(t *testing.T, dir string) {
	t.Helper()
	if err := os.RemoveAll(dir); err != nil {
		t.Fatal(err)
	}
	if err := os.Mkdir(dir, 0o750); err != nil {
		t.Fatal(err)
	}
}

// A voter that has lost its directory and one that lacks acknowledged entries are two of
// three. They must not continue without the third. With it, everything must work again.
func TestG13_EmptiedVoterDoesNotVote(t *testing.T) {
	t.Parallel()
	s, dirs, at, stop := trio(t)
	stop["c"]()
	commit(t, at["a"], "acknowledged-by-a-and-b")
	stop["b"]()
	stop["a"]()
	empty(t, dirs["b"])

	c, _ := s.run(dirs["c"], "c", disk.LogStoreWAL, 3)
	b, _ := s.run(dirs["b"], "b", disk.LogStoreWAL, 3, c.gossip.Addr())
	ctx, cancel := context.WithTimeout(t.Context(), 8*time.Second)
	defer cancel()
	if _, err := c.Propose(ctx, "", newcomer("too-early")); err == nil {
		t.Error("committed by a voter without an acknowledged entry and one that has lost it")
	}

	a, _ := s.run(dirs["a"], "a", disk.LogStoreWAL, 3, c.gossip.Addr())
	commit(t, b, "together")
	for _, p := range []*Process{a, b, c} {
		commit(t, p, "by-"+p.cfg.ID)
		p.View(func(st *fsm.State) {
			if _, ok := st.Quota("acknowledged-by-a-and-b"); !ok {
				t.Errorf("%s has lost what was acknowledged", p.cfg.ID)
			}
		})
	}
	waitFor(t, "b votes again", func() bool { return votes(a, "b") })
	if got := registered(a, "b"); got != b.claim.Directory {
		t.Errorf("b is registered with %+v and has %+v", got, b.claim.Directory)
	}
}

func votes(p *Process, id string) bool {
	peers, err := p.Peers()
	for _, peer := range peers {
		if peer.ID == id {
			return err == nil && peer.Voter
		}
	}
	return false
}

// A restored copy of a directory has forgotten what its node did since the copy. The
// other nodes must reject it, and its node must stop and say what to do.
func TestRestoredDirectoryIsRefused(t *testing.T) {
	t.Parallel()
	s, dirs, at, stop := trio(t)
	stop["b"]()
	copied := t.TempDir() + "/copy"
	if out, err := exec.CommandContext(t.Context(), "cp", "-a", dirs["b"], copied).CombinedOutput(); err != nil {
		t.Fatalf("%v: %s", err, out)
	}
	b, stopB := s.run(dirs["b"], "b", disk.LogStoreWAL, 3, at["a"].gossip.Addr())
	commit(t, b, "since-the-copy")
	waitFor(t, "the second start is known", func() bool { return registered(at["a"], "b") == b.claim.Directory })
	stopB()

	for range 3 { // restarts do not make it a later start
		claim, err := disk.OpenClaim(copied, "east", "b")
		if err == nil {
			err = claim.Close()
		}
		if err != nil {
			t.Fatal(err)
		}
	}
	old, err := s.open(copied, "b", disk.LogStoreWAL, "east", 3, at["a"].gossip.Addr())
	if err != nil {
		t.Fatal(err)
	}
	s.mu.Lock()
	s.api["b:80"] = old
	s.mu.Unlock()
	ended := make(chan error, 1)
	go func() { ended <- old.Run(t.Context()) }()
	commit(t, at["a"], "without-b")
	err = at["a"].directories.Check("b", old.claim.Directory)
	if err == nil || !strings.Contains(err.Error(), "older copy") {
		t.Fatalf("a copy of the directory is taken for it: %v", err)
	}
	ctx, cancel := context.WithTimeout(t.Context(), 3*time.Second)
	defer cancel()
	if err := old.Wait(ctx, at["a"].replica.Index()); err == nil {
		t.Error("the others talk to a copy")
	}
	err = <-ended
	if data, ok := errors.AsType[*DataError](err); !ok || data.Dir != copied || !strings.Contains(err.Error(), "older copy") {
		t.Errorf("its node ended with %v", err)
	}
}

// A node that was removed, emptied and restarted must be able to join. That must also
// work after the others have restarted and read about the old directory in their logs.
func TestRemovedAndEmptiedNodeJoinsAgain(t *testing.T) {
	t.Parallel()
	s, dirs, at, stop := trio(t)
	for _, id := range []string{"a", "b"} {
		stop[id]()
		at[id], stop[id] = s.run(dirs[id], id, disk.LogStoreWAL, 3, at["c"].gossip.Addr())
		commit(t, at[id], "restarted-"+id)
	}
	stop["c"]()
	ctx, cancel := context.WithTimeout(t.Context(), 30*time.Second)
	defer cancel()
	if err := at["a"].RemovePeer(ctx, "", "c"); err != nil {
		t.Fatal(err)
	}
	empty(t, dirs["c"])
	at["c"], stop["c"] = s.run(dirs["c"], "c", disk.LogStoreWAL, 3, at["a"].gossip.Addr(), at["b"].gossip.Addr())
	waitFor(t, "c votes again", func() bool { return votes(at["a"], "c") })
}

// Two healthy voters must elect a leader even if the snapshot of one is from before the
// other's data directory was replaced.
func TestOldSnapshotDoesNotHideANewDirectory(t *testing.T) {
	t.Parallel()
	s, dirs, at, stop := trio(t)
	if err := at["a"].Snapshot(); err != nil {
		t.Fatal(err)
	}
	stop["b"]()
	empty(t, dirs["b"])
	at["b"], stop["b"] = s.run(dirs["b"], "b", disk.LogStoreWAL, 3, at["c"].gossip.Addr())
	for _, p := range at {
		waitFor(t, "b votes again", func() bool { return votes(p, "b") && registered(p, "b") == at["b"].claim.Directory })
	}
	for _, id := range []string{"c", "b", "a"} {
		stop[id]()
	}
	a, _ := s.run(dirs["a"], "a", disk.LogStoreWAL, 3)
	b, _ := s.run(dirs["b"], "b", disk.LogStoreWAL, 3, a.gossip.Addr())
	commit(t, b, "two-of-three")
}

// stops waits until a node ends by itself, and returns the reason.
func (f *fleet) stops(n *fleetNode) error {
	f.tb.Helper()
	select {
	case err := <-n.ended:
		f.mu.Lock()
		n.up = false
		f.mu.Unlock()
		n.ended <- nil // for the cleanup, which waits for the node again
		return err
	case <-time.After(time.Minute):
		f.tb.Fatalf("%s still runs", n.id)
		return nil
	}
}

// refusing makes some nodes answer that they refuse the victim.
func (f *fleet) refusing(victim string, by ...string) {
	f.tamper(func(from, to, method string, answer []byte) ([]byte, error) {
		for _, id := range by {
			if method == methodWho && from == victim && to == id {
				var a roster.Response
				if err := cbor.Unmarshal(answer, &a); err != nil {
					return nil, err
				}
				a.Rejection = "made up"
				return answerOf(a)
			}
		}
		return answer, nil
	})
}

// otherFollower returns a follower other than n.
func (f *fleet) otherFollower(n *fleetNode) *fleetNode {
	leader := f.leader()
	for _, o := range f.nodes {
		if o != leader && o != n && o.up {
			return o
		}
	}
	f.tb.Fatal("no other follower")
	return nil
}

// openedSnapshots is a store that says when a snapshot is being read.
type openedSnapshots struct {
	raft.SnapshotStore
	opened func()
}

func (s openedSnapshots) Open(id string) (*raft.SnapshotMeta, io.ReadCloser, error) {
	s.opened()
	return s.SnapshotStore.Open(id)
}

// The registered directories are in the snapshot. While a node reads it, it must refuse every
// directory, or a voter with an old copy could get its vote.
func TestG13_NoDirectoryIsAcceptedWhileTheSnapshotIsRead(t *testing.T) {
	t.Parallel()
	story(t, "at start", 3, 3, func(t *testing.T, f *fleet) {
		n, other := f.follower(), f.leader()
		f.until("a snapshot", func() bool { return n.Snapshot() == nil })
		f.kill(n)
		f.adapt = func(_ *fleet, started *fleetNode, cfg *Config) {
			cfg.directories = &roster.Directories{}
			cfg.Storage.Snapshots = openedSnapshots{cfg.Storage.Snapshots, func() {
				if started == n && cfg.directories.Check(other.id, fsm.Directory{ID: "another", Start: 1}) == nil {
					t.Error("the node accepts an unknown directory")
				}
			}}
		}
		f.start(n)
		f.propose(n, newcomer("next"))
	})
}
