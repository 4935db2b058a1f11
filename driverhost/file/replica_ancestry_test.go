package file_test

import (
	"bytes"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"testing"

	"golang.org/x/sys/unix"

	"github.com/lockstep-storage/lockstep/driverhost"
)

// dropSeals leaves the sites as f03c42b8 writes them.
func (s *story) dropSeals() {
	for site := range s.cfg.Sites {
		must(s.t, os.RemoveAll(s.path(site, "seals")))
	}
}

func (s *story) delete() { must(s.t, s.d.DeleteVolume(s.t.Context(), s.request())) }

func (s *story) retype() {
	must(s.t, failure(s.d.RetypeVolume(s.t.Context(), driverhost.RetypeVolumeRequest{Token: epoch(s.epoch), Volume: s.v})))
}

func TestG17_ThirdSiteSetsAsideOnlyANewerReplica(t *testing.T) {
	t.Parallel()
	for name, then := range map[string]func(*story){
		"nothing":    func(*story) {},
		"a write":    func(s *story) { s.put(3) },
		"a failback": func(s *story) { s.put(3); s.plan(primary); s.put(4) },
		"a deletion": func(s *story) { s.delete(); s.round(primary) },
		"a retype":   (*story).retype,
	} {
		for ahead, want := range map[string][]byte{third: {2}, secondary: nil} {
			tell(t, ahead+" is ahead, then "+name, func(s *story) {
				s.put(2, ahead)
				s.force(secondary)
				then(s)
				s.round(third)
				s.wantAside(third, want...)
			})
		}
	}
	tell(t, "without seals", func(s *story) {
		s.dropSeals()
		s.put(2, third)
		s.wantAside(third)
		s.dropSeals()
		s.force(secondary)
		s.round(third)
		s.wantAside(third, 2)
		checkVolume(s.t, s.replica(third, "v1"), gib, 1)
	})
}

func TestG17_ReturnToEarlierDataIsAWrite(t *testing.T) {
	t.Parallel()
	s := newStory(t)
	s.plan(secondary)
	s.put(2, primary, third)
	s.put(1, third)
	s.force(primary)
	s.round(secondary, third)
	s.wantAside(secondary, 1)
	s.wantAside(third, 1)
}

func TestOrdinaryFailoversSetNothingAside(t *testing.T) {
	t.Parallel()
	s := newStory(t)
	for i, move := range []func(){
		func() { s.force(primary) }, // it is reopened
		func() { s.plan(secondary) }, func() { s.plan(third) }, func() { s.plan(primary) },
		func() { s.round(third); s.force(third) }, func() { s.plan(secondary) },
	} {
		move()
		s.put(byte(2 + i))
	}
	s.round(primary, third)
	for site := range s.cfg.Sites {
		s.wantAside(site)
	}
	checkVolume(t, s.replica(primary, "v1"), gib, 7)
}

func TestG17_DamagedReplicaCostsNoGoodCopy(t *testing.T) {
	t.Parallel()
	for name, spoil := range map[string]func(s *story, path string){
		"changed":   (*story).damage,
		"truncated": func(s *story, path string) { must(s.t, errors.Join(os.Chmod(path, 0o600), os.Truncate(path, 9))) },
		"replaced": func(s *story, path string) {
			must(s.t, errors.Join(os.Remove(path), os.WriteFile(path, pattern(66), 0o400)))
		},
	} {
		tell(t, name+", planned", func(s *story) {
			spoil(s, s.replica(secondary, "v1"))
			s.plan(secondary)
			checkVolume(s.t, s.file(), gib, 1)
		})
		tell(t, name+", forced", func(s *story) {
			spoil(s, s.replica(secondary, "v1"))
			s.force(secondary)
			s.put(2, primary, third)
			s.wantAside(primary, 1)
			s.wantAside(third, 1)
		})
	}
	for name, move := range map[string]func(*story, string){"planned": (*story).plan, "forced": (*story).force} {
		tell(t, "rotten, "+name, func(s *story) {
			s.rot()
			move(s, secondary)
			s.round(third)
			s.put(2, primary)
			s.wantAside(primary, 1)
			s.wantAside(third, 1)
		})
	}
	tell(t, "rotten and suspect", func(s *story) {
		s.rot()
		s.v.Suspect = true
		s.plan(secondary)
		checkVolume(s.t, s.file(), gib, 1)
		s.wantAside(secondary)
	})
	tell(t, "of a snapshot", func(s *story) {
		must(s.t, failure(s.d.CreateSnapshot(s.t.Context(), driverhost.SnapshotRequest{Token: epoch(1), Snapshot: driverhost.Snapshot{ID: "s1", Volume: s.v}})))
		s.round(secondary, third)
		s.damage(s.path(secondary, "replicas", "snapshot-s1"))
		s.damage(s.path(third, "replicas", "snapshot-s1"))
		s.plan(secondary)
		s.force(third)
		s.round(secondary)
		s.wantAside(secondary, 1)
	})
}

func TestReplicationMendsWhatADrillHasFound(t *testing.T) {
	t.Parallel()
	s := newStory(t)
	writeLate(t, s.file(), 1, s.stats().At.AddDate(0, 0, -1))
	s.cfg.ReplicationInterval = newBackend(t).cfg.ReplicationInterval
	d := s.open("node2", primary)
	s.synced(d, secondary)
	s.damage(s.replica(secondary, "v1"))
	for _, want := range []bool{false, true} {
		s.synced(d, secondary)
		copies, err := s.d.BeginDrill(t.Context(), driverhost.DrillRequest{Token: epoch(1), ID: "d", Target: secondary, Volumes: []driverhost.Volume{s.v}})
		if err != nil || copies[0].Equal != want {
			t.Fatalf("got %+v, %v, want equal: %v", copies, err, want)
		}
	}
	s.wantAside(secondary)
}

func TestG17_WriterThroughASwitchLosesAndSpoilsNothing(t *testing.T) {
	t.Parallel()
	for name, want := range map[string][]byte{"it writes": {9}, "it only closes": nil} {
		tell(t, name, func(s *story) {
			f, err := os.OpenFile(s.file(), os.O_WRONLY, 0)
			must(s.t, err)
			s.plan(secondary)
			s.put(2, primary, primary)
			for _, content := range want {
				must(s.t, failure(f.Write(pattern(content))))
			}
			must(s.t, f.Close())
			checkVolume(s.t, s.replica(primary, "v1"), gib, 2)
			eventually(s.t, "no file is held", func() bool {
				s.round(primary)
				held, _ := filepath.Glob(s.path(primary, "held", "*"))
				return len(held) == 0
			})
			s.wantAside(primary, want...)
		})
	}
	tell(t, "the kernel does not know of it", func(s *story) {
		s.tick()
		must(s.t, os.Chmod(s.replica(secondary, "v1"), 0o600))
		write(s.t, s.replica(secondary, "v1"), 0, pattern(9))
		s.put(2, secondary)
		s.wantAside(secondary, 9)
	})
}

func TestG9_PlannedFailoverFindsWritesWithoutATime(t *testing.T) {
	t.Parallel()
	tell(t, "restored", func(s *story) {
		s.damage(s.file())
		s.plan(secondary)
		checkVolume(s.t, s.file(), gib, 66)
	})
	// The story syncs nothing, so the page stays dirty. Its second write is then as silent as the end of a slow one.
	tell(t, "mapped", func(s *story) {
		f, err := os.OpenFile(s.file(), os.O_RDWR, 0)
		must(s.t, err)
		page, err := unix.Mmap(int(f.Fd()), 0, block, unix.PROT_WRITE|unix.PROT_READ, unix.MAP_SHARED)
		must(s.t, errors.Join(err, f.Close()))
		copy(page, pattern(2))
		s.tick()
		s.round(secondary)
		copy(page, pattern(3))
		must(s.t, unix.Munmap(page))
		s.plan(secondary)
		checkVolume(s.t, s.file(), gib, 3)
	})
}

func TestPlannedFailoverReadsNoUnchangedData(t *testing.T) { //nolint:paralleltest // it counts the reads of the process
	s := newStory(t)
	var stat unix.Statfs_t
	if must(t, unix.Statfs(s.file(), &stat)); stat.Type == unix.TMPFS_MAGIC {
		t.Skip("the times of tmpfs miss writes")
	}
	read := func() (n int64) {
		counts, err := os.ReadFile("/proc/self/io")
		must(t, errors.Join(err, failure(fmt.Fscanf(bytes.NewReader(counts), "rchar: %d", &n))))
		return n
	}
	s.writeMiB("v1", 0, 8, 5)
	must(t, failure(s.d.CreateSnapshot(t.Context(), driverhost.SnapshotRequest{Token: epoch(1), Snapshot: driverhost.Snapshot{ID: "s1", Volume: s.v}})))
	for _, to := range []string{secondary, primary, secondary} {
		s.tick()
		s.round(to)
		before := read()
		s.plan(to)
		if n := read() - before; n > mib/8 {
			t.Errorf("the failover to %s has read %d bytes", to, n)
		}
		same(t, s.file(), s.path(to, "snapshots", "snapshot-s1"))
	}
}
