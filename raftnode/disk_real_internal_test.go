//go:build root

package raftnode

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/hashicorp/raft"
	"golang.org/x/sys/unix"

	"github.com/lockstep-storage/lockstep/fsm"
	"github.com/lockstep-storage/lockstep/raftnode/internal/disk"
)

// The leader's disk really hangs. The leader must not acknowledge pending commands, the
// others must elect a new leader and commit, and the old one must return as a follower.
func TestLeaderWhoseDiskHangs(t *testing.T) {
	t.Parallel()
	v := newVolume(t, 256<<20)
	s := &site{tb: t, api: map[string]*Process{}}
	a, _ := s.run(v.dir, "a", disk.LogStoreWAL, 1)
	commit(t, a, "first")
	b, _ := s.run(t.TempDir(), "b", disk.LogStoreWAL, 0, a.gossip.Addr())
	c, _ := s.run(t.TempDir(), "c", disk.LogStoreWAL, 0, a.gossip.Addr())
	waitFor(t, "three voters", func() bool {
		peers, err := a.Peers()
		voters := 0
		for _, p := range peers {
			if p.Voter {
				voters++
			}
		}
		return err == nil && voters == 3
	})
	commit(t, b, "all-vote")
	if a.Status().Leader != "a" {
		t.Fatalf("%s leads", a.Status().Leader)
	}

	thaw := v.freeze(t)
	hung := time.Now()
	asked, cancel := context.WithTimeout(t.Context(), 3*time.Second)
	defer cancel()
	if _, err := a.Propose(asked, "", newcomer("lost")); err == nil {
		t.Error("acknowledged by a node that cannot write")
	}
	commit(t, b, "while-it-hangs")
	t.Logf("the leader's disk hung; the next commit elsewhere came after %v", time.Since(hung).Round(time.Millisecond))
	if leader := c.Status().Leader; leader == "a" || leader == "" {
		t.Errorf("%q leads", leader)
	}
	if st := a.Status(); st.Disk.StalledSince.IsZero() || st.Leader == "a" {
		t.Errorf("the node whose disk hangs says %+v", st)
	}
	if _, err := a.Answer(t.Context(), "", methodTerm, nil); err == nil {
		t.Error("a node whose disk hangs vouches for a term")
	}

	thaw()
	commit(t, a, "back")
	if st := a.Status(); !st.Disk.StalledSince.IsZero() || st.Leader == "a" {
		t.Errorf("after the disk has come back: %+v", st)
	}
}

// On a real file system, the node must reject growing commands below the reserve and
// accept all others. With free space again, it must accept everything.
func TestSpaceRunsLow(t *testing.T) {
	t.Parallel()
	v := newVolume(t, 256<<20)
	s := &site{tb: t, api: map[string]*Process{}}
	a, _ := s.run(v.dir, "a", disk.LogStoreWAL, 1)
	commit(t, a, "first")
	if err := offered(t, a.Node, newType("before")); err != nil {
		t.Fatal(err)
	}

	empty := v.fill(t, 8<<20)
	waitFor(t, "the shortage", func() bool { return a.diskSpace().isLow() })
	err := offered(t, a.Node, newType("refused"))
	if fsm.CodeOf(err) != fsm.ErrNoSpace || !strings.Contains(err.Error(), v.dir) || !strings.Contains(err.Error(), "MiB free") {
		t.Errorf("without space: %v", err)
	}
	if err := offered(t, a.Node, enableAll); !errors.Is(err, fsm.ErrNotFound) {
		t.Errorf("from the reserve: %v", err)
	}
	if peers, err := a.Peers(); err != nil || !strings.Contains(peers[0].Failure, "its disk runs full") || !strings.Contains(peers[0].Failure, v.dir) {
		t.Errorf("the node is shown as %+v, %v", peers, err)
	}

	empty()
	waitFor(t, "space", func() bool { return !a.diskSpace().isLow() })
	if err := offered(t, a.Node, newType("after")); err != nil {
		t.Errorf("with space again: %v", err)
	}
	a.View(func(st *fsm.State) {
		for name, want := range map[string]bool{"before": true, "refused": false, "after": true} {
			if _, ok := st.VolumeType(name); ok != want {
				t.Errorf("volume type %s: %v", name, ok)
			}
		}
	})
}

// On a disk that stays full, the node must continue for longer than its log segments
// last: it cuts the log with snapshots, and keeps the space that it frees.
func TestDiskStaysFull(t *testing.T) {
	t.Parallel()
	v := newVolume(t, 448<<20)
	s := &site{tb: t, api: map[string]*Process{}}
	a, stop := s.run(filepath.Join(v.dir, "data"), "a", disk.LogStoreWAL, 1)
	commit(t, a, "first")
	waitFor(t, "the space of the next segment and snapshot", func() bool { return held(v, "wal/spare") && held(v, "snapshot.spare") })
	empty := v.fill(t, 0)
	waitFor(t, "the shortage", func() bool { return a.diskSpace().isLow() })
	// The log takes its spare segment when the last one is full, and gets a new one when a
	// snapshot has made an old segment superfluous. So the last command may find it taken.
	for i := 0; i < 4*segmentCommands || !held(v, "wal/spare"); i++ {
		if i == 5*segmentCommands {
			t.Fatal("the space of the next segment is not held again")
		}
		waitFor(t, "a snapshot", func() bool {
			return a.replica.Unsaved().Bytes < 2*lowSpaceSnapshotBytes
		})
		if err := logged(t.Context(), t, a, bulk()); err != nil {
			t.Fatalf("command %d: %v", i, err)
		}
	}
	empty()
	waitFor(t, "space", func() bool { return !a.diskSpace().isLow() })
	commit(t, a, "after")
	stop()
}

// A node must start on a full disk. All nodes can lose power while their disks are full,
// and the next failover needs them.
func TestG5_NodeStartsOnAFullDisk(t *testing.T) {
	t.Parallel()
	v := newVolume(t, 256<<20)
	s := &site{tb: t, api: map[string]*Process{}}
	dir := filepath.Join(v.dir, "data")
	a, stop := s.run(dir, "a", disk.LogStoreWAL, 1)
	commit(t, a, "before")
	waitFor(t, "the space of the next snapshot", func() bool { return held(v, "snapshot.spare") })
	stop()
	v.fill(t, 0)
	again, _ := s.run(dir, "a", disk.LogStoreWAL, 1)
	if err := offered(t, again.Node, enableAll); !errors.Is(err, fsm.ErrNotFound) {
		t.Errorf("from the reserve: %v", err)
	}
}

// On a real file system that is full, the node must end with a message and not a panic.
// Started with space, it must have everything that it acknowledged. Snapshots fail in this
// test, so the log only grows.
func TestDiskIsFull(t *testing.T) {
	t.Parallel()
	for _, test := range []struct {
		store string
		left  uint64
	}{{disk.LogStoreWAL, 24 << 20}, {disk.LogStoreWAL, 0}, {disk.LogStoreBoltDB, 24 << 20}} {
		store := test.store
		t.Run(fmt.Sprintf("%s, %d MiB left", store, test.left>>20), func(t *testing.T) {
			t.Parallel()
			// Space for two segments, the spare one, and then more than the reserve.
			v := newVolume(t, 448<<20)
			s := &site{tb: t, api: map[string]*Process{}}
			dir := filepath.Join(v.dir, "data")
			a, err := s.open(dir, "a", store, "east", 1)
			if err != nil {
				t.Fatal(err)
			}
			ended := make(chan error, 1)
			go func() { ended <- a.Run(context.Background()) }()
			commit(t, a, "first")
			waitFor(t, "the space of the next segment", func() bool { return store != disk.LogStoreWAL || held(v, "wal/spare") })
			snapshots := filepath.Join(dir, "snapshots")
			if err := command(t, "chattr", "+i", snapshots); err != nil {
				t.Fatal(err)
			}
			empty := v.fill(t, test.left)
			acknowledged := fillLog(t, a)
			select {
			case err := <-ended:
				if failed, ok := errors.AsType[*disk.Error](err); !ok || !errors.Is(failed, unix.ENOSPC) && !strings.Contains(failed.Error(), "log") {
					t.Errorf("the process ended with %v", err)
				}
			case <-time.After(time.Minute):
				t.Fatal("the process keeps running without space")
			}
			abandon(t, a)
			if segment := segmentCommands; store == disk.LogStoreWAL && len(acknowledged) < segment+segment/2 {
				t.Errorf("%d commands fill a segment, and the node ended after %d: it did not begin the next one", segment, len(acknowledged))
			}

			if err := command(t, "chattr", "-i", snapshots); err != nil {
				t.Fatal(err)
			}
			empty()
			again, stop := s.run(dir, "a", store, 1)
			commit(t, again, "after")
			again.View(func(st *fsm.State) {
				for _, id := range acknowledged {
					if _, ok := st.Quota(id); !ok {
						t.Errorf("%s was acknowledged and is lost", id)
					}
				}
			})
			t.Logf("%d commands of %d KiB acknowledged before the end, all there after the restart", len(acknowledged), 512)
			stop()
		})
	}
}

// Other programs may use up the inodes of a disk that still has space. A node must save
// snapshots there, or its log would fill the disk, and it must start.
func TestG5_NodeWorksWithoutInodes(t *testing.T) {
	t.Parallel()
	v := newVolume(t, 256<<20)
	s := &site{tb: t, api: map[string]*Process{}}
	dir := filepath.Join(v.dir, "data")
	a, stop := s.run(dir, "a", disk.LogStoreWAL, 1)
	commit(t, a, "first")
	waitFor(t, "the inodes", func() bool {
		_, err := os.Stat(filepath.Join(dir, "files.spare", "15"))
		return err == nil
	})
	v.crowd(t)
	for i := range 4 {
		commit(t, a, fmt.Sprint("crowded-", i))
		if err := a.Snapshot(); err != nil {
			t.Fatalf("snapshot %d: %v", i, err)
		}
		v.crowd(t)
	}
	stop()
	v.crowd(t)
	again, _ := s.run(dir, "a", disk.LogStoreWAL, 1)
	commit(t, again, "last")
}

// held reports whether the node with its data on v holds the space of a later file.
func held(v *volume, file string) bool {
	info, err := os.Stat(filepath.Join(v.dir, "data", file))
	return err == nil && info.Size() > 0
}

// segmentCommands is how many commands of [bulk] fill a segment of the log.
const segmentCommands = 64 << 20 >> 19

// bulk returns a command of half a megabyte that fills the log without changing the
// state. It refers to no existing failover.
func bulk() fsm.Command {
	result := fsm.VolumeResult{ProviderLocation: strings.Repeat("x", 4096)}
	return fsm.StageResults{Results: slices.Repeat([]fsm.VolumeResult{result}, 128)}
}

// logged commits a command without the leader's check for space.
func logged(ctx context.Context, t *testing.T, p *Process, cmd fsm.Command) error {
	t.Helper()
	entry, err := fsm.Encode(fsm.Meta{}, cmd)
	if err != nil {
		t.Fatal(err)
	}
	_, err = await(ctx, p.Node, func(timeout time.Duration) raft.ApplyFuture { return p.raft.Apply(entry, timeout) })
	return err
}

// fillLog commits entries until the node cannot write, regardless of the reserve. It
// returns the acknowledged ones.
func fillLog(t *testing.T, p *Process) (acknowledged []string) {
	t.Helper()
	for i := range 1000 {
		id := fmt.Sprintf("n%d", i)
		ctx, cancel := context.WithTimeout(t.Context(), 2*time.Second)
		err := errors.Join(logged(ctx, t, p, bulk()), logged(ctx, t, p, newcomer(id)))
		cancel()
		if err != nil {
			return acknowledged
		}
		acknowledged = append(acknowledged, id)
	}
	t.Fatal("the disk takes all")
	return nil
}

// abandon releases the files of a process that has ended with a [*disk.Error], as the
// kernel would.
func abandon(t *testing.T, p *Process) {
	t.Helper()
	p.raft.Shutdown() // ends its snapshots, which would take space; waiting for the rest could take forever
	if err := errors.Join(p.gossip.Close(), p.wire.Close(), p.stores.Close(), p.claim.Close()); err != nil {
		t.Log(err)
	}
}
