package raftnode

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/go-hclog"
	"github.com/hashicorp/raft"
	"golang.org/x/sys/unix"

	"github.com/lockstep-storage/lockstep/fsm"
	"github.com/lockstep-storage/lockstep/raftnode/internal/disk"
)

// newType returns a command that grows the state.
func newType(name string) fsm.Command {
	return fsm.CreateVolumeType{Type: fsm.VolumeType{ID: name, Name: name}}
}

func offered(t *testing.T, n *Node, cmd fsm.Command) error {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), 10*time.Second)
	defer cancel()
	_, err := n.Propose(ctx, "", cmd)
	return err
}

// enableAll is a command that does not grow the state. The state machine refuses it only
// after the commit.
var enableAll = fsm.SetClusterDisabled{Cluster: "c@none"}

// If a voter is short of space, the voters with enough space must be a majority.
// Otherwise the leader must reject commands that grow the state. A voter that does not
// answer counts as one without space. While no voter is short, the leader must accept
// everything.
func TestSpaceOfAMajority(t *testing.T) {
	t.Parallel()
	for voters, most := range map[int]int{1: 0, 2: 0, 3: 1, 4: 1, 5: 2, 6: 2, 7: 3} { // voters that may be short or down
		for short := range voters {
			for away := range voters - short {
				lead := newLeadership(&Node{cfg: Config{ID: "a", Clock: BootTime}, logger: hclog.NewNullLogger()})
				lead.space.voters = voters
				lead.space.withSpace = voters - 1 - short - away
				lead.space.short = map[string]spaceResponse{}
				for i := range short {
					lead.space.short[fmt.Sprint(i)] = spaceResponse{Need: 1}
				}
				if err := lead.checkSpace(); (err == nil) != (short == 0 || short+away <= most) {
					t.Errorf("of %d voters %d are short and %d away: %v", voters, short, away, err)
				}
			}
		}
	}
}

// The leader must know which voters are short of space. If it is short itself, it must
// hand over. Without a majority that has space, it must reject growing commands.
func TestWhoHasSpaceLeads(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		free := map[string]*atomic.Uint64{} // on each node's disk, which keeps 2
		ctx, cancel := context.WithCancel(t.Context())
		defer cancel()
		f := startAdapted(t, 3, 3, func(_ *fleet, n *fleetNode, cfg *Config) {
			own := new(atomic.Uint64)
			own.Store(2)
			cfg.watch, free[n.id] = disk.NewWatch("/data", hclog.NewNullLogger()), own
			cfg.watch.Probe = func() (uint64, uint64, error) { return own.Load(), 2, nil }
			go cfg.watch.RunProbes(ctx)
		})
		old := f.leader()
		follower := f.follower()
		free[follower.id].Store(1)
		<-time.After(2 * spaceEvery)
		if err := offered(t, old.Node, newType("one-is-short")); err != nil {
			t.Errorf("two of three have space: %v", err)
		}
		free[old.id].Store(1)
		f.until("another leads", func() bool { n := f.leader(); return n != nil && n != old && n != follower })
		<-time.After(2 * spaceEvery)
		err := offered(t, f.leader().Node, newType("two-are-short"))
		if fsm.CodeOf(err) != fsm.ErrNoSpace {
			t.Errorf("one of three has space: %v", err)
		}
		if err := offered(t, old.Node, enableAll); !errors.Is(err, fsm.ErrNotFound) {
			t.Errorf("from the reserve: %v", err)
		}
		free[old.id].Store(2)
		<-time.After(2 * spaceEvery)
		if err := offered(t, f.leader().Node, newType("space-again")); err != nil {
			t.Error(err)
		}
	})
}

// A few large entries must make a snapshot due just as many small ones do. Not many more
// of them may stay in the log behind the snapshot.
func TestSnapshotIsDueByBytes(t *testing.T) {
	t.Parallel()
	const most = 16_000
	synctest.Test(t, func(t *testing.T) {
		f := startAdapted(t, 3, 3, func(_ *fleet, _ *fleetNode, c *Config) {
			c.Timing.TrailingLogs, c.snapshotBytes = 1000, most
		})
		host := f.service(f.leader())
		for _, n := range f.nodes {
			f.until("the log counts from here", func() bool { return n.Snapshot() == nil || n.replica.Unsaved().Bytes == 0 })
		}
		begin := f.leader().raft.LastIndex()
		for round := range 3 {
			for i := range most / 1000 {
				f.propose(f.leader(), fsm.ReportServiceError{Host: host, Error: strings.Repeat(string(rune('a'+i)), 1000)})
			}
			f.propose(f.leader(), newcomer(string(rune('x'+round)))) // exceeds the limit
			f.until("all have a snapshot up to here", func() bool {
				for _, n := range f.nodes {
					kept, err := n.snaps.List()
					if err != nil || len(kept) == 0 || kept[0].Index < n.raft.LastIndex()-1 {
						return false
					}
					if n.replica.Unsaved().Bytes >= most || n.raft.ReloadableConfig().TrailingLogs != 1000 {
						return false // Raft has the snapshot, but the node has not recorded it yet
					}
				}
				return true
			})
		}
		for _, n := range f.nodes {
			first, err := n.store.FirstIndex()
			if err != nil || first <= begin+most/1000 {
				t.Errorf("%s keeps the log from entry %d on; %d was the last before (%v)", n.id, first, begin, err)
			}
			if since := n.replica.Unsaved(); since.Bytes >= most {
				t.Errorf("%s: %+v is not in a snapshot", n.id, since)
			}
			if usual := n.raft.ReloadableConfig().TrailingLogs; usual != 1000 {
				t.Errorf("%s keeps %d entries behind its next snapshot", n.id, usual)
			}
		}
	})
}

// fullStore cannot create a snapshot.
type fullStore struct {
	raft.SnapshotStore
	tries atomic.Int64
}

func (s *fullStore) Create(raft.SnapshotVersion, uint64, uint64, raft.Configuration, uint64, raft.Transport) (raft.SnapshotSink, error) {
	s.tries.Add(1)
	return nil, unix.ENOSPC
}

// A snapshot that fails every second would fill the log file and what is left of the
// disk.
func TestFailedSnapshotsAreRetriedLessOften(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		var store *fullStore
		f := startAdapted(t, 1, 1, func(f *fleet, n *fleetNode, c *Config) {
			unhurried(f, n, c)
			store = &fullStore{SnapshotStore: c.Storage.Snapshots}
			c.Storage.Snapshots, c.snapshotBytes = store, 1
		})
		n := f.leader()
		f.propose(n, newcomer("x"))
		begin := store.tries.Load()
		<-time.After(10 * time.Minute)
		if tries := store.tries.Load() - begin; tries < 5 || tries > 20 {
			t.Errorf("%d attempts in ten minutes", tries)
		}
	})
}
