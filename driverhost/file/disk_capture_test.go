package file_test

import (
	"bytes"
	"context"
	"encoding/binary"
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"golang.org/x/sys/unix"

	"github.com/lockstep-storage/lockstep/driverhost"
	"github.com/lockstep-storage/lockstep/driverhost/file"
)

// markAt is the offset of the commit mark, in another block of every copy than the record.
const markAt = 2 << 20

// database writes a number at the start of a volume, and then the same as a commit mark further on.
// After a power cut, the mark is never ahead of the record.
type database struct {
	t       *testing.T
	path    string
	put     func(offset int64, data []byte)
	commits uint64
}

// newDatabase opens a volume, and commits once.
func newDatabase(t *testing.T, path string) *database {
	t.Helper()
	f, err := os.OpenFile(path, os.O_RDWR, 0)
	must(t, err)
	t.Cleanup(func() { must(t, f.Close()) })
	db := &database{t: t, path: path, put: func(offset int64, data []byte) { must(t, failure(f.WriteAt(data, offset))) }}
	db.commit()
	return db
}

// useMapping makes the database write through mmap, and leaves its pages dirty.
func (db *database) useMapping() {
	f, err := os.OpenFile(db.path, os.O_RDWR, 0)
	must(db.t, err)
	pages, err := unix.Mmap(int(f.Fd()), 0, markAt+block, unix.PROT_READ|unix.PROT_WRITE, unix.MAP_SHARED)
	must(db.t, errors.Join(err, f.Close()))
	db.t.Cleanup(func() { must(db.t, unix.Munmap(pages)) })
	db.put = func(offset int64, data []byte) { copy(pages[offset:], data) }
	db.commit()
}

func (db *database) commit() {
	db.commits++
	number := binary.BigEndian.AppendUint64(nil, db.commits)
	db.put(0, number)
	db.put(markAt, number)
}

// during returns a context in which the database commits after each block that the driver reads, up to a number of times.
func (db *database) during(times int) context.Context {
	return driverhost.WithProgress(db.t.Context(), func() {
		if times > 0 {
			times--
			db.commit()
		}
	})
}

// endlessly is more commits than any call has time for.
const endlessly = 1 << 30

// committedIn returns the number in a copy, and fails the test if the copy is torn.
func committedIn(t *testing.T, path string) uint64 {
	t.Helper()
	record := binary.BigEndian.Uint64(readBlock(t, path, 0))
	mark := binary.BigEndian.Uint64(readBlock(t, path, markAt/block))
	if record != mark {
		t.Fatalf("%s has the record %d and the commit mark %d", path, record, mark)
	}
	return record
}

// copier makes one kind of copy of the volume v1, and returns where it is or would be.
type copier func(ctx context.Context, b *backend, d *file.Driver) (path string, err error)

func copiers() map[string]copier {
	v := replicated("v1")
	return map[string]copier{
		"snapshot": func(ctx context.Context, b *backend, d *file.Driver) (string, error) {
			_, err := d.CreateSnapshot(ctx, driverhost.SnapshotRequest{Token: epoch(1), Snapshot: driverhost.Snapshot{ID: "s1", Volume: v}})
			return b.path(primary, "snapshots", "snapshot-s1"), err
		},
		"clone": func(ctx context.Context, b *backend, d *file.Driver) (string, error) {
			_, err := d.CreateVolumeFrom(ctx, driverhost.CopyRequest{Token: epoch(1), Volume: replicated("v2"), Source: &v})
			return b.volume(primary, "v2"), err
		},
		"backup": func(ctx context.Context, b *backend, d *file.Driver) (string, error) {
			_, err := d.OpenBlocks(ctx, driverhost.BlocksJob{Token: epoch(1), Job: "j", Volume: v, Freeze: true})
			return b.path(primary, "frozen", "volume-v1.j"), err
		},
		"upload": func(ctx context.Context, b *backend, d *file.Driver) (string, error) {
			path := filepath.Join(b.t.TempDir(), "image")
			must(b.t, os.WriteFile(path, nil, 0o600))
			err := d.ReadImage(ctx, driverhost.ImageRequest{Token: epoch(1), Volume: v, Path: path})
			if err != nil {
				must(b.t, os.Remove(path)) // as the agent does
			}
			return path, err
		},
		"first replica": func(ctx context.Context, b *backend, d *file.Driver) (string, error) {
			return b.replica(secondary, "v1"), d.Round(ctx, primary, secondary, epoch(1))
		},
	}
}

// withDatabase returns a driver without background rounds, whose volume v1 holds a database.
func withDatabase(t *testing.T, b *backend) (*file.Driver, *database) {
	t.Helper()
	d := b.quiet()
	create(t, d, epoch(1), replicated("v1"))
	return d, newDatabase(t, b.volume(primary, "v1"))
}

func TestG17_CopyOfABusyVolumeIsConsistentOrFails(t *testing.T) {
	t.Parallel()
	for kind, makeCopy := range copiers() {
		t.Run(kind+" with a pause", func(t *testing.T) {
			t.Parallel()
			b := newBackendInMemory(t, secondary)
			d, db := withDatabase(t, b)
			db.useMapping() // tmpfs shows none of these writes in its times
			path, err := makeCopy(db.during(5), b, d)
			must(t, err)
			if got := committedIn(t, path); got != db.commits {
				t.Errorf("got commit %d, want %d", got, db.commits)
			}
		})
		t.Run(kind+" without", func(t *testing.T) {
			t.Parallel()
			synctest.Test(t, func(t *testing.T) {
				b := newBackendInMemory(t, secondary)
				d, db := withDatabase(t, b)
				path, err := makeCopy(db.during(endlessly), b, d)
				if !errors.Is(err, driverhost.ErrBusy) || !strings.Contains(err.Error(), "pause its writes") {
					t.Errorf("got %v", err)
				}
				missing(t, path)
			})
		})
	}
}

// On a disk, the driver may rely on the times of a file whose last write is old enough.
func TestG17_CopyNoticesWritesToDirtyMappedPages(t *testing.T) {
	t.Parallel()
	b := newBackend(t, secondary)
	d, db := withDatabase(t, b)
	db.useMapping()
	dirtied := time.Now()
	eventually(t, "the file's time is old", func() bool { return time.Since(dirtied) > 50*time.Millisecond })
	path, err := copiers()["snapshot"](db.during(1), b, d)
	must(t, err)
	committedIn(t, path)
}

// Each pass reads the same bytes here, although the volume never holds them all at once.
func TestG17_CopyIsNotFooledByWritesThatAreUndone(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		b := newBackendInMemory(t, secondary)
		d, db := withDatabase(t, b)
		var blocksRead uint64
		ctx := driverhost.WithProgress(t.Context(), func() {
			blocksRead++
			db.commits = blocksRead % 2
			db.commit()
			must(t, os.Chtimes(db.path, time.Time{}, time.Unix(int64(blocksRead), 0))) // the test is quicker than a tick
		})
		_, err := copiers()["snapshot"](ctx, b, d)
		wantErr(t, err, driverhost.ErrBusy)
	})
}

func TestReplicaGetsTheLastOfSeveralChangesToABlock(t *testing.T) {
	t.Parallel()
	zeros := make([]byte, block)
	tests := map[string]struct{ replicated, first, then []byte }{
		"back to the replica's": {pattern(1), pattern(2), pattern(1)},
		"changed, then zeroed":  {pattern(1), pattern(2), zeros},
		"new, then zeroed":      {zeros, pattern(2), zeros},
		"same, then zeroed":     {pattern(1), pattern(1), zeros},
		"zeroed, then back":     {pattern(1), zeros, pattern(1)},
	}
	for name, tt := range tests {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			b := newBackendInMemory(t, secondary)
			d, db := withDatabase(t, b)
			db.put(block, tt.replicated)
			must(t, d.Round(t.Context(), primary, secondary, epoch(1)))

			db.put(block, tt.first)
			blocksRead := 0
			ctx := driverhost.WithProgress(t.Context(), func() {
				blocksRead++
				if blocksRead == 2 {
					db.put(block, tt.then)
				}
			})
			must(t, d.Round(ctx, primary, secondary, epoch(1)))
			if !bytes.Equal(readBlock(t, b.replica(secondary, "v1"), 1), tt.then) {
				t.Error("the replica lacks the last change")
			}
			req := driverhost.DrillRequest{Token: epoch(1), ID: "d", Target: secondary, Volumes: []driverhost.Volume{replicated("v1")}}
			if copies, err := d.BeginDrill(t.Context(), req); err != nil || !copies[0].Equal {
				t.Errorf("the replica differs from its map: %+v, %v", copies, err)
			}
		})
	}
}

func TestJobFailsIfItsUnattachedVolumeIsWritten(t *testing.T) {
	t.Parallel()
	d, db := withDatabase(t, newBackendInMemory(t))
	must(t, os.Chtimes(db.path, time.Time{}, time.Unix(1, 0)))
	job := driverhost.BlocksJob{Token: epoch(1), Job: "j", Volume: replicated("v1")}
	must(t, failure(d.OpenBlocks(t.Context(), job)))
	must(t, d.ReadBlocks(t.Context(), rangeOf(job, 0, block), make([]byte, block)))
	db.commit()
	wantErr(t, d.ReadBlocks(t.Context(), rangeOf(job, markAt, block), make([]byte, block)), driverhost.ErrBusy)
}

func TestG17_BusyVolumeKeepsItsReplicaAndItsRecoveryPoint(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		b := newBackendInMemory(t, secondary)
		b.cfg.ReplicationInterval = time.Second
		d := b.open("a", primary)
		must(t, d.Close())
		create(t, d, epoch(1), replicated("v1"))
		create(t, d, epoch(1), replicated("v2"))
		db := newDatabase(t, b.volume(primary, "v1"))
		round := func(commits int) driverhost.Stats {
			time.Sleep(time.Second)
			d.ReplicateTo(db.during(commits), secondary)
			stats, err := d.Stats(t.Context())
			must(t, err)
			return stats
		}
		copiedAt := round(0).Targets[0].LastSync

		// At first the replica only lags.
		stats := round(endlessly)
		busy := stats.Replicas[0]
		link := stats.Targets[0]
		if busy.State != driverhost.ReplicaReplicating || !busy.RecoveryPoint.Equal(copiedAt) || !link.Healthy || !link.LastSync.Equal(copiedAt) {
			t.Errorf("after one round, got %+v on %+v", busy, link)
		}

		for range 10 {
			stats = round(endlessly)
		}
		busy = stats.Replicas[0]
		link = stats.Targets[0]
		if busy.State != driverhost.ReplicaBroken || !busy.RecoveryPoint.Equal(copiedAt) || !strings.Contains(busy.Error, "crash-consistent") {
			t.Errorf("got %+v, want a broken replica of %s", busy, copiedAt)
		}
		if !link.Healthy || link.Unhealthy != 1 || link.Lag > 2*time.Second || !stats.Replicated("v2", secondary, copiedAt) {
			t.Errorf("the other volume has %+v on %+v", stats.Replicas[1], link)
		}
		if got := committedIn(t, b.replica(secondary, "v1")); got != 1 {
			t.Errorf("the replica has commit %d, want 1", got)
		}
		req := driverhost.DrillRequest{Token: epoch(1), ID: "d", Target: secondary, Volumes: []driverhost.Volume{replicated("v1")}}
		if copies, err := d.BeginDrill(t.Context(), req); err != nil || !strings.Contains(copies[0].Problem, "crash-consistent") {
			t.Errorf("the drill says %+v, %v", copies, err)
		}

		if stats = round(5); stats.Replicas != nil || committedIn(t, b.replica(secondary, "v1")) != db.commits {
			t.Errorf("after a pause, got %+v", stats)
		}

		// Not even the link's last sync may cover a volume without its first copy.
		time.Sleep(time.Second)
		createdAt := time.Now()
		create(t, d, epoch(1), replicated("v3"))
		db = newDatabase(t, b.volume(primary, "v3"))
		stats = round(endlessly)
		if first := stats.Replicas[2]; first.State != driverhost.ReplicaSyncing || stats.Targets[0].LastSync.After(createdAt) {
			t.Errorf("without a first copy, got %+v on %+v", first, stats.Targets[0])
		}
	})
}

func TestG17_FailoverPromotesNoTornCopyOfABusyVolume(t *testing.T) {
	t.Parallel()
	v := replicated("v1")
	run := func(name string, test func(*testing.T, *backend, *file.Driver, *database)) {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				b := newBackendInMemory(t, secondary)
				d, db := withDatabase(t, b)
				must(t, d.Round(t.Context(), primary, secondary, epoch(1)))
				test(t, b, d, db)
			})
		})
	}
	run("forced", func(t *testing.T, b *backend, d *file.Driver, db *database) {
		res, err := failover(db.during(endlessly), d, epoch(2), secondary, v)
		noneFailed(t, res, err)
		if got := committedIn(t, b.volume(secondary, "v1")); got != 1 {
			t.Errorf("got commit %d, want 1", got)
		}
	})
	run("planned", func(t *testing.T, b *backend, d *file.Driver, db *database) {
		wantErr(t, failure(planned(db.during(endlessly), d, epoch(2), primary, secondary, v)), driverhost.ErrBusy)
		missing(t, b.volume(secondary, "v1"))
	})
	run("planned with a pause", func(t *testing.T, b *backend, d *file.Driver, db *database) {
		res, err := planned(db.during(200), d, epoch(2), primary, secondary, v)
		noneFailed(t, res, err)
		if got := committedIn(t, b.volume(secondary, "v1")); got != db.commits {
			t.Errorf("got commit %d, want %d", got, db.commits)
		}
	})
}
