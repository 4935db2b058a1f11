package raftnode

import (
	"context"
	"errors"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/fxamacker/cbor/v2"
	"github.com/hashicorp/raft"

	"github.com/lockstep-storage/lockstep/fsm"
	"github.com/lockstep-storage/lockstep/raftnode/internal/roster"
)

// mixed tells a story of three nodes. Those in old run a release that reads only the previous
// log format, until they are taken out of old and started again.
func mixed(t *testing.T, name string, after time.Duration, old map[string]bool, tell func(t *testing.T, f *fleet)) {
	t.Helper()
	t.Run(name, func(t *testing.T) {
		t.Parallel()
		synctest.Test(t, func(t *testing.T) {
			tell(t, startAdapted(t, 3, 3, func(_ *fleet, n *fleetNode, cfg *Config) {
				cfg.FinalizeAfter, cfg.Meta.Version = after, "new"
				if old[n.id] {
					cfg.Meta.Format = int(fsm.PreviousFormat)
					cfg.Meta.Version = "old"
				}
			}))
		})
	})
}

// restart starts a node again.
func (f *fleet) restart(n *fleetNode) {
	f.kill(n)
	f.start(n)
	f.until("a leader", func() bool { return f.leader() != nil })
}

// use waits until all nodes use a log format.
func (f *fleet) use(format uint8) {
	f.tb.Helper()
	f.until("the log format", func() bool {
		return !slices.ContainsFunc(f.nodes, func(n *fleetNode) bool { return n.finalizedFormat() != format })
	})
}

func TestNewDeploymentUsesTheNewestCommonFormat(t *testing.T) {
	t.Parallel()
	mixed(t, "of equal nodes", 0, nil, func(t *testing.T, f *fleet) {
		f.use(fsm.Format)
		var entry raft.Log
		for index := uint64(1); entry.Type != raft.LogCommand || index == 1; index++ {
			if err := f.nodes[0].store.GetLog(index, &entry); err != nil {
				t.Fatal(err)
			}
		}
		if _, cmd, err := fsm.Decode(entry.Data); err != nil || cmd != fsm.FirstCommand(fsm.Format) {
			t.Errorf("the first command is %+v, %v", cmd, err)
		}
	})
	mixed(t, "of nodes of two releases", 0, map[string]bool{"b": true}, func(_ *testing.T, f *fleet) {
		f.use(fsm.PreviousFormat)
		f.propose(f.follower(), newcomer("x"))
	})
}

func TestFormatIsFinalizedOnceAllMembersReadIt(t *testing.T) {
	t.Parallel()
	old := map[string]bool{"c": true}
	mixed(t, "by an operator", 0, old, func(t *testing.T, f *fleet) {
		a, c := f.nodes[0], f.nodes[2]
		wish := fsm.ReportPointPace{Host: "a@files"} // any command of the newest format
		for _, n := range f.nodes[:2] {
			if _, err := n.Propose(t.Context(), "", wish); !errors.Is(err, fsm.ErrNotFinalized) {
				t.Errorf("a command that the release of c does not read, through %s: %v", n.id, err)
			}
			if err := n.FinalizeFormat(t.Context(), fsm.Format); fsm.CodeOf(err) != fsm.ErrConflict || !strings.Contains(err.Error(), `node "c" runs release old`) {
				t.Errorf("through %s: %v", n.id, err)
			}
		}
		f.until("it says why not", func() bool {
			u, err := a.Upgrade()
			return err == nil && u.Finalized == fsm.PreviousFormat && u.Next == fsm.Format && u.Nodes[0].Problem == "" && strings.Contains(u.Nodes[2].Problem, "install the new release")
		})
		f.kill(c)
		f.until("a leader", func() bool { return f.leader() != nil })
		if err := a.FinalizeFormat(t.Context(), fsm.Format); fsm.CodeOf(err) != fsm.ErrConflict || !strings.Contains(err.Error(), "lockstep node remove c") {
			t.Errorf("without an answer of c: %v", err)
		}
		delete(old, "c")
		f.restart(c)
		<-time.After(5 * time.Minute)
		f.use(fsm.PreviousFormat)
		if err := f.follower().FinalizeFormat(t.Context(), fsm.Format); err != nil {
			t.Fatal(err)
		}
		f.use(fsm.Format)
		if err := c.FinalizeFormat(t.Context(), fsm.Format); err != nil {
			t.Errorf("once more: %v", err)
		}
		if _, err := f.follower().Propose(t.Context(), "", wish); errors.Is(err, fsm.ErrNotFinalized) {
			t.Error(err)
		}
	})
	late := map[string]bool{"a": true, "b": true, "c": true}
	mixed(t, "by the leader, after a while", 2*time.Minute, late, func(t *testing.T, f *fleet) {
		for _, n := range f.nodes {
			delete(late, n.id)
			f.restart(n)
			<-time.After(100 * time.Second)
			f.use(fsm.PreviousFormat)
		}
		f.until("each node says when", func() bool {
			return !slices.ContainsFunc(f.nodes, func(n *fleetNode) bool {
				u, err := n.Upgrade()
				return err != nil || u.Due <= 0 || u.Due > 25*time.Second
			})
		})
		silent := f.follower()
		f.kill(silent)
		<-time.After(3 * time.Minute)
		if got := f.leader().finalizedFormat(); got != fsm.PreviousFormat {
			t.Errorf("format %d was finalized although %s does not answer", got, silent.id)
		}
		f.start(silent)
		f.use(fsm.Format)
	})
}

// hears makes the others tell a node that the deployment uses a format that its release
// does not read.
func (f *fleet) hears(victim string) {
	f.tamper(func(from, to, method string, answer []byte) ([]byte, error) {
		if method != methodWho || from != victim || to == victim {
			return answer, nil
		}
		var who roster.Response
		if err := cbor.Unmarshal(answer, &who); err != nil {
			return nil, err
		}
		who.FinalizedFormat = fsm.Format + 1
		return answerOf(who)
	})
}

func TestReleaseThatIsTooOldStops(t *testing.T) {
	t.Parallel()
	stops := func(t *testing.T, f *fleet, n *fleetNode) {
		t.Helper()
		err := f.stops(n)
		if _, newer := errors.AsType[*fsm.FormatError](err); !newer || !errors.Is(err, errExpelled) {
			t.Errorf("%s ended with %v", n.id, err)
		}
	}
	story(t, "with a log", 3, 3, func(t *testing.T, f *fleet) {
		n := f.follower()
		f.hears(n.id)
		stops(t, f, n)
	})
	old := map[string]bool{}
	mixed(t, "without one", 0, old, func(t *testing.T, f *fleet) {
		n := f.follower()
		f.kill(n)
		if err := f.leader().RemovePeer(t.Context(), "", n.id); err != nil {
			t.Fatal(err)
		}
		n.store, n.snaps = raft.NewInmemStore(), raft.NewInmemSnapshotStore()
		old[n.id] = true // so the leader does not add it
		f.hears(n.id)
		f.start(n)
		stops(t, f, n)
		if last := n.raft.LastIndex(); last != 0 {
			t.Errorf("%s was added, and has a log up to %d", n.id, last)
		}
	})
}

// A member may not bring a newer format into the log than the deployment uses: the nodes of
// the previous release would stop there.
func TestEntriesHaveNoNewerFormatThanTheDeployment(t *testing.T) {
	t.Parallel()
	mixed(t, "forged by a member", 0, map[string]bool{"c": true}, func(t *testing.T, f *fleet) {
		f.use(fsm.PreviousFormat)
		leader := f.leader()
		entry, err := fsm.Encode(fsm.Meta{}, newcomer("x"))
		if err != nil {
			t.Fatal(err)
		}
		entry[0] = fsm.Format
		if _, err := leader.Answer(t.Context(), f.follower().id, methodApply, entry); err != nil {
			t.Fatal(err)
		}
		var last raft.Log
		for i := leader.raft.LastIndex(); last.Type != raft.LogCommand || i == leader.raft.LastIndex(); i-- {
			if err := leader.store.GetLog(i, &last); err != nil {
				t.Fatal(err)
			}
		}
		if last.Data[0] > fsm.PreviousFormat {
			t.Errorf("an entry of format %d is in the log", last.Data[0])
		}
	})
}

// A request that has ended proves nothing about the members.
func TestFormatIsNotFinalizedByARequestThatHasEnded(t *testing.T) {
	t.Parallel()
	old := map[string]bool{"c": true}
	mixed(t, "while a member is down", 0, old, func(t *testing.T, f *fleet) {
		f.use(fsm.PreviousFormat)
		delete(old, "c")
		f.restart(f.nodes[2])
		<-time.After(time.Minute)
		leader := f.leader()
		f.kill(f.follower())
		ctx, cancel := context.WithCancel(t.Context())
		cancel()
		if _, err := leader.finalize(ctx, fsm.Format); err == nil {
			t.Error("the request succeeded")
		}
		<-time.After(time.Minute)
		if got := leader.finalizedFormat(); got != fsm.PreviousFormat {
			t.Errorf("format %d is in use", got)
		}
	})
}
