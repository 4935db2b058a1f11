package file_test

import (
	"errors"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/lockstep-storage/lockstep/driverhost"
	"github.com/lockstep-storage/lockstep/driverhost/file"
)

func (b *backend) total(site string) int64 {
	b.t.Helper()
	n, err := file.SyncTotal(b.path(site, "synced"))
	must(b.t, err)
	return n
}

func TestOnlyChangedBlocksAreCopied(t *testing.T) {
	t.Parallel()
	b := newBackend(t, secondary)
	d := b.open("node1", primary)
	create(t, d, epoch(1), replicated("v1"))
	create(t, d, epoch(1), driverhost.Volume{ID: "plain", SizeGiB: 1})
	source := b.volume(primary, "v1")
	for i := range 8 {
		write(t, source, int64(i)*block, pattern(byte(i)))
	}
	b.synced(d, secondary)
	missing(t, b.replica(secondary, "plain"))
	if got := mode(t, b.replica(secondary, "v1")); got != 0o400 {
		t.Errorf("mode of the replica is %o", got)
	}
	tests := []struct {
		what   string
		change func()
		copied int64
	}{
		{"nothing", func() {}, 0},
		{"one block", func() { write(t, source, 2*block, pattern(50)) }, block},
		{"one byte", func() { write(t, source, 3*block+7, []byte{1}) }, block},
		{"the same bytes", func() { write(t, source, 2*block, pattern(50)) }, 0},
		{"zeros", func() { write(t, source, 4*block, make([]byte, block)) }, 0},
		{"the end", func() { write(t, source, gib-1, []byte{1}) }, block},
		{"grown volume", func() {
			must(t, failure(d.ExtendVolume(t.Context(), driverhost.ExtendVolumeRequest{
				Token: epoch(1), Volume: replicated("v1"), NewSizeGiB: 2,
			})))
		}, 0},
		{"across a border", func() { write(t, source, 6*block-1, []byte{1, 1}) }, 2 * block},
	}
	for _, tt := range tests {
		before := b.total(secondary)
		tt.change()
		b.synced(d, secondary)
		same(t, source, b.replica(secondary, "v1"))
		if got := b.total(secondary) - before; got != tt.copied {
			t.Errorf("%s: %d bytes copied, want %d", tt.what, got, tt.copied)
		}
	}
}

func TestDeletionsReachATargetThatWasAway(t *testing.T) {
	t.Parallel()
	b := newBackend(t, secondary, third)
	d := b.open("node1", primary)
	v := replicated("v1")
	create(t, d, epoch(1), v)
	must(t, failure(d.CreateSnapshot(t.Context(), driverhost.SnapshotRequest{Token: epoch(1), Snapshot: driverhost.Snapshot{ID: "s1", Volume: v}})))
	b.synced(d, secondary)
	b.synced(d, third)
	back := b.away(third)
	must(t, d.DeleteVolume(t.Context(), driverhost.VolumeRequest{Token: epoch(1), Volume: v}))
	b.synced(d, secondary)
	missing(t, b.replica(secondary, "v1"))
	back()
	b.synced(d, third)
	missing(t, b.replica(third, "v1"))
	for _, id := range []string{secondary, third} {
		left, err := os.ReadDir(b.path(primary, "deleted", id))
		must(t, err)
		if len(left) != 0 {
			t.Errorf("%d deletion notes remain for %s", len(left), id)
		}
		_, err = os.Stat(b.path(id, "replicas", "snapshot-s1"))
		must(t, err) // deleting a volume does not delete its snapshot
	}
}

func TestAnEmptySourceDeletesNoReplica(t *testing.T) {
	t.Parallel()
	b := newBackend(t, secondary)
	d := b.open("node1", primary)
	create(t, d, epoch(1), replicated("v1"))
	b.synced(d, secondary)
	for _, dir := range []string{"volumes", "meta"} {
		must(t, os.RemoveAll(b.path(primary, dir)))
		must(t, os.Mkdir(b.path(primary, dir), 0o700))
	}
	b.synced(d, secondary)
	_, err := os.Stat(b.replica(secondary, "v1"))
	must(t, err)
}

func TestAShrunkSourceIsNotReplicated(t *testing.T) {
	t.Parallel()
	b := newBackend(t, secondary)
	d := b.open("node1", primary)
	create(t, d, epoch(1), replicated("v1"))
	write(t, b.volume(primary, "v1"), 0, pattern(1))
	b.synced(d, secondary)
	must(t, os.Truncate(b.volume(primary, "v1"), 0))
	eventually(t, "the driver reports the target", func() bool {
		stats, err := d.Stats(t.Context())
		must(t, err)
		return !stats.Targets[0].Healthy && strings.Contains(stats.Targets[0].Error, "shrink")
	})
	if _, size := head(t, b.replica(secondary, "v1")); size != gib {
		t.Errorf("the replica has %d bytes", size)
	}
}

func TestSnapshotsFollowTheirVolume(t *testing.T) {
	t.Parallel()
	b := newBackend(t, secondary)
	d := b.open("node1", primary)
	v := replicated("v1")
	create(t, d, epoch(1), v)
	write(t, b.volume(primary, "v1"), 0, pattern(1))
	sn := driverhost.SnapshotRequest{Token: epoch(1), Snapshot: driverhost.Snapshot{ID: "s1", Volume: v}}
	must(t, failure(d.CreateSnapshot(t.Context(), sn)))
	write(t, b.volume(primary, "v1"), 0, pattern(2))
	create(t, d, epoch(1), replicated("v2")) // the failover below does not list it
	other := driverhost.Snapshot{ID: "s2", Volume: replicated("v2")}
	must(t, failure(d.CreateSnapshot(t.Context(), driverhost.SnapshotRequest{Token: epoch(1), Snapshot: other})))
	b.synced(d, secondary)
	b.away(primary)
	res, err := failover(t.Context(), d, epoch(2), secondary, v)
	noneFailed(t, res, err)
	checkVolume(t, b.volume(secondary, "v1"), gib, 2)
	checkVolume(t, b.path(secondary, "snapshots", "snapshot-s1"), gib, 1)
	missing(t, b.path(secondary, "snapshots", "snapshot-s2"))
	use(t, secondary, epoch(2), d)
	sn.Token = epoch(2)
	must(t, d.DeleteSnapshot(t.Context(), sn))
	missing(t, b.path(secondary, "snapshots", "snapshot-s1"))
}

// Two halves of a deployment cannot see each other's site, but both see a third one. The
// third site follows the later epoch, whatever the other half copies.
func TestAFencedSourceOverwritesNothing(t *testing.T) {
	t.Parallel()
	b := newBackend(t, secondary, third)
	old := b.open("node1", primary)
	v := replicated("v1")
	create(t, old, epoch(1), v)
	b.synced(old, secondary)
	b.synced(old, third)
	must(t, old.Close())

	left, right := *b, *b
	left.cfg.Sites = map[string]string{primary: b.path(primary), secondary: b.path(secondary) + "-x", third: b.path(third)}
	right.cfg.Sites = map[string]string{primary: b.path(primary) + "-x", secondary: b.path(secondary), third: b.path(third)}
	stale, late := left.open("node1", primary), right.open("node2", primary)
	res, err := failover(t.Context(), late, epoch(2), secondary, v)
	noneFailed(t, res, err)
	use(t, secondary, epoch(2), late)
	write(t, b.volume(secondary, "v1"), 0, pattern(2))
	right.synced(late, third)
	write(t, b.volume(primary, "v1"), 0, pattern(1))
	eventually(t, "the target rejects the stale source", func() bool {
		stats, err := stale.Stats(t.Context())
		must(t, err)
		return strings.Contains(stats.Targets[1].Error, driverhost.ErrFenced.Error())
	})
	right.synced(late, third)
	same(t, b.volume(secondary, "v1"), b.replica(third, "v1"))

	whole := b.open("node3", secondary) // it sees both, so the old site is fenced and follows
	b.synced(whole, primary)
	same(t, b.volume(secondary, "v1"), b.replica(primary, "v1"))
	_, err = stale.CreateVolume(t.Context(), driverhost.VolumeRequest{Token: epoch(1), Volume: v})
	wantErr(t, err, driverhost.ErrFenced)
}

func TestARoundEndsWhenItsSourceIsFenced(t *testing.T) {
	t.Parallel()
	b := newBackend(t, secondary)
	d := b.open("node1", primary)
	must(t, d.Close())
	create(t, d, epoch(2), replicated("v1"))
	wantErr(t, d.Round(t.Context(), primary, secondary, epoch(1)), driverhost.ErrFenced)
	missing(t, b.replica(secondary, "v1"))
	must(t, d.Round(t.Context(), primary, secondary, epoch(2)))
	same(t, b.volume(primary, "v1"), b.replica(secondary, "v1"))
}

func TestDamagedSidecarHoldsUpNoOther(t *testing.T) {
	t.Parallel()
	b := newBackend(t, secondary)
	d := b.open("node1", primary)
	create(t, d, epoch(1), replicated("v1"))
	must(t, os.WriteFile(b.path(primary, "meta", "volume-v2"), []byte("{"), 0o600))
	create(t, d, epoch(1), replicated("v3"))
	eventually(t, "the driver reports the damage and copies the other volumes", func() bool {
		stats, err := d.Stats(t.Context())
		must(t, err)
		_, err = os.Stat(b.replica(secondary, "v3"))
		return err == nil && strings.Contains(stats.Targets[0].Error, "volume-v2: damaged sidecar")
	})
}

func TestHolesAreNotRead(t *testing.T) {
	t.Parallel()
	f, err := os.Create(filepath.Join(t.TempDir(), "f"))
	must(t, err)
	const size = 100*block + 10
	must(t, f.Truncate(size))
	write(t, f.Name(), 2*block, pattern(1))
	write(t, f.Name(), 50*block, make([]byte, block)) // allocated, but all zeros
	write(t, f.Name(), 60*block-1, []byte{1, 1})
	write(t, f.Name(), size-1, []byte{1})
	got, err := file.EachBlock(t.Context(), f, size)
	must(t, errors.Join(err, f.Close()))
	if want := []int64{2, 59, 60, 100}; !slices.Equal(got, want) {
		t.Errorf("blocks = %v, want %v", got, want)
	}
}

// A site's map dates from its time as a replica. It does not cover writes from the time
// when the site was active.
func TestMapsAreDeletedAfterASiteWasActive(t *testing.T) {
	t.Parallel()
	b := newBackend(t, secondary)
	d := b.open("node1", primary)
	v := replicated("v1")
	create(t, d, epoch(1), v)
	write(t, b.volume(primary, "v1"), 0, pattern(1))
	b.synced(d, secondary)
	res, err := planned(t.Context(), d, epoch(2), primary, secondary, v)
	noneFailed(t, res, err)
	use(t, secondary, epoch(2), d)
	write(t, b.volume(secondary, "v1"), 0, pattern(2))
	res, err = planned(t.Context(), d, epoch(3), secondary, primary, v)
	noneFailed(t, res, err)
	checkVolume(t, b.volume(primary, "v1"), gib, 2)
	use(t, primary, epoch(3), d)
	write(t, b.volume(primary, "v1"), 0, pattern(1))
	b.synced(d, secondary)
	checkVolume(t, b.replica(secondary, "v1"), gib, 1)
}

// Two writes in one tick of the clock leave the same modification time. A time is
// therefore trusted only once it is old. This saves reading unchanged files.
func TestTimesAreTrustedWhenTheyAreOld(t *testing.T) {
	t.Parallel()
	tests := map[string]struct {
		age  time.Duration
		want byte
	}{
		"old":   {age: time.Hour, want: 1},
		"fresh": {age: -time.Hour, want: 2},
	}
	for name, tt := range tests {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			b := newBackend(t, secondary)
			d := b.open("node1", primary)
			create(t, d, epoch(1), replicated("v1"))
			path, at := b.volume(primary, "v1"), time.Now().Add(-tt.age)
			for seed := range byte(2) {
				must(t, d.Close()) // no round may see the volume between the two calls
				write(t, path, 0, pattern(seed+1))
				must(t, os.Chtimes(path, at, at))
				d = b.open("node1", primary)
				b.synced(d, secondary)
			}
			checkVolume(t, b.replica(secondary, "v1"), gib, tt.want)
		})
	}
}

func TestWritesThroughAMappingAreFound(t *testing.T) {
	t.Parallel()
	b := newBackend(t, secondary)
	d := b.open("node1", primary)
	create(t, d, epoch(1), replicated("v1"))
	must(t, d.Close())
	f, err := os.OpenFile(b.volume(primary, "v1"), os.O_RDWR, 0)
	must(t, err)
	mapped, err := syscall.Mmap(int(f.Fd()), 0, block, syscall.PROT_READ|syscall.PROT_WRITE, syscall.MAP_SHARED)
	must(t, errors.Join(err, f.Close()))
	copy(mapped, pattern(1))
	old := time.Now().Add(-time.Hour)
	must(t, os.Chtimes(b.volume(primary, "v1"), old, old)) // the page is dirty, so another write to it leaves the time unchanged
	must(t, d.Round(t.Context(), primary, secondary, epoch(1)))
	copy(mapped, pattern(2))
	must(t, d.Round(t.Context(), primary, secondary, epoch(1)))
	must(t, syscall.Munmap(mapped))
	checkVolume(t, b.replica(secondary, "v1"), gib, 2)
}

// A replica that no failover lists stays a replica, and keeps its delta.
func TestUnlistedReplicaStaysComplete(t *testing.T) {
	t.Parallel()
	b := newBackend(t, secondary)
	b.cfg.LastSyncTimeout = 0
	d := b.open("node1", primary)
	must(t, d.Close())
	create(t, d, epoch(1), replicated("v1"))
	must(t, d.Round(t.Context(), primary, secondary, epoch(1)))
	must(t, file.WriteDelta(b.staged(".delta"), "volume-v1", gib, map[int64][]byte{0: pattern(1)}))
	for _, path := range []string{"meta", "volumes"} { // its source does not have it any more either
		must(t, os.Remove(b.path(primary, path, "volume-v1")))
	}
	_, err := failover(t.Context(), d, epoch(2), secondary)
	must(t, err)
	missing(t, b.volume(secondary, "v1"))
	b.cfg.LastSyncTimeout = time.Minute
	d = b.open("node1", secondary)
	must(t, d.Close())
	_, err = failover(t.Context(), d, epoch(3), primary)
	must(t, err)
	must(t, d.Round(t.Context(), primary, secondary, epoch(3)))
	checkVolume(t, b.replica(secondary, "v1"), gib, 1)
}

// If a failover could not move a snapshot, the next round from the new site moves it.
// Otherwise the snapshot would block every planned switchover back until it is deleted.
func TestSnapshotLeftBehindIsMovedLater(t *testing.T) {
	t.Parallel()
	b, d, vs := replicatedBackend(t)
	must(t, failure(d.CreateSnapshot(t.Context(), driverhost.SnapshotRequest{Token: epoch(1), Snapshot: driverhost.Snapshot{ID: "s1", Volume: vs[0]}})))
	must(t, d.Round(t.Context(), primary, secondary, epoch(1)))
	must(t, os.Chmod(b.path(secondary, "snapshots"), 0o500))
	res, err := failover(t.Context(), d, epoch(2), secondary, vs...)
	noneFailed(t, res, err)
	missing(t, b.path(secondary, "snapshots", "snapshot-s1"))
	must(t, os.Chmod(b.path(secondary, "snapshots"), 0o700))
	must(t, d.Round(t.Context(), secondary, primary, epoch(2)))
	checkVolume(t, b.path(secondary, "snapshots", "snapshot-s1"), gib, 7)
	res, err = planned(t.Context(), d, epoch(3), secondary, primary, vs...)
	noneFailed(t, res, err)
	checkVolume(t, b.path(primary, "snapshots", "snapshot-s1"), gib, 7)
}
