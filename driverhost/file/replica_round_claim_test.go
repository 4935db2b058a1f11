package file_test

import (
	"bytes"
	"errors"
	"os"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/lockstep-storage/lockstep/driverhost"
	"github.com/lockstep-storage/lockstep/driverhost/file"
)

// stopAt makes a driver wait once, right before it syncs a file whose path contains part.
// The wait ends with a call to goOn.
func stopAt(d *file.Driver, part string) (stopped <-chan struct{}, goOn func()) {
	at, on := make(chan struct{}), make(chan struct{})
	var once sync.Once
	d.OnSync(func(f *os.File) error {
		if strings.Contains(f.Name(), part) {
			once.Do(func() {
				close(at)
				<-on
			})
		}
		return nil
	})
	return at, func() { close(on) }
}

// loseLock moves the lock of a replicating process to a file that no other process looks
// at. An NFS server has the same effect when it forgets the locks of a client that has
// been silent for a while.
func (b *backend) loseLock() {
	b.t.Helper()
	lock := b.path(secondary, "replication")
	must(b.t, os.Rename(lock, lock+".old"))
	must(b.t, os.WriteFile(lock, nil, 0o600))
}

// A round that has lost its lock may continue after another round. It must change neither
// the replica nor the map, because a wrong map would hide missing data.
func TestRoundWithoutItsLockChangesNothing(t *testing.T) {
	t.Parallel()
	for name, at := range map[string]string{"before the round compares": "volumes/volume-v1", "before the round commits": "volume-v1.delta"} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			b := newBackend(t, secondary)
			slow, fast := b.quiet(), b.quiet()
			v := replicated("v1")
			create(t, fast, epoch(1), v)
			round := func(d *file.Driver) error { return d.Round(t.Context(), primary, secondary, epoch(1)) }
			write(t, b.volume(primary, v.ID), 0, pattern(1))
			must(t, round(fast))
			write(t, b.volume(primary, v.ID), 0, pattern(3))

			stopped, goOn := stopAt(slow, at)
			ended := make(chan error, 1)
			go func() { ended <- round(slow) }()
			<-stopped
			b.loseLock()
			write(t, b.volume(primary, v.ID), 0, pattern(2))
			must(t, round(fast))
			goOn()
			if err := <-ended; err == nil {
				t.Error("the round without its lock returned no error")
			}
			write(t, b.volume(primary, v.ID), 0, pattern(3))
			must(t, round(fast))
			checkVolume(t, b.replica(secondary, v.ID), gib, 3)
		})
	}
}

// A copy that another round is still writing is not published.
func TestRoundWithoutItsLockPublishesNoHalfCopy(t *testing.T) {
	t.Parallel()
	const size = 64
	b := newBackend(t, secondary)
	slow, fast := b.quiet(), b.quiet()
	v := replicated("v1")
	create(t, fast, epoch(1), v)
	for i := range int64(size) {
		b.writeMiB(v.ID, i, 1, byte(i))
	}
	round := func(d *file.Driver, ended chan<- error) { ended <- d.Round(t.Context(), primary, secondary, epoch(1)) }
	stopped, goOn := stopAt(slow, "staging/volume-v1.")
	first, second := make(chan error, 1), make(chan error, 1)
	go round(slow, first)
	<-stopped
	b.loseLock()
	before := b.staging()
	go round(fast, second)
	eventually(t, "the other round copies", func() bool {
		now := b.staging()
		return now > 0 && now < before
	})
	goOn()
	if err := <-first; err == nil {
		t.Error("the round without its lock returned no error")
	}
	must(t, <-second)
	for i := range int64(size) {
		if !bytes.Equal(readBlock(t, b.replica(secondary, v.ID), i*mib/block), pattern(byte(i))) {
			t.Fatalf("the replica lacks MiB %d", i)
		}
	}
}

// staging returns how many bytes the unfinished copies at the second site take.
func (b *backend) staging() (space int64) {
	entries, err := os.ReadDir(b.path(secondary, "staging"))
	must(b.t, err)
	for _, e := range entries {
		fi, err := e.Info()
		if err != nil {
			continue // the copy was committed meanwhile
		}
		if st, ok := fi.Sys().(*syscall.Stat_t); ok {
			space += st.Blocks * 512
		}
	}
	return space
}

// ended is a lease that has expired although no context has ended.
type ended struct{}

func (ended) Deadline() (time.Duration, <-chan struct{}) { return 0, nil }

func TestG4_NothingIsDoneAfterTheLease(t *testing.T) {
	t.Parallel()
	b := newBackend(t, "site-b")
	d := b.open("node1", primary)
	v := replicated("v1")
	create(t, d, epoch(1), v)
	b.synced(d, "site-b")
	ctx := driverhost.WithDeadline(t.Context(), ended{})
	for name, call := range map[string]func() error{
		"create": func() error {
			_, err := d.CreateVolume(ctx, driverhost.VolumeRequest{Token: epoch(1), Volume: replicated("v2")})
			return err
		},
		"delete": func() error { return d.DeleteVolume(ctx, driverhost.VolumeRequest{Token: epoch(1), Volume: v}) },
		"extend": func() error {
			return failure(d.ExtendVolume(ctx, driverhost.ExtendVolumeRequest{Token: epoch(1), Volume: v, NewSizeGiB: 2}))
		},
		"snapshot": func() error {
			return failure(d.CreateSnapshot(ctx, driverhost.SnapshotRequest{Token: epoch(1), Snapshot: driverhost.Snapshot{ID: "s1", Volume: v}}))
		},
		"demote": func() error {
			return d.Demote(ctx, driverhost.DemoteRequest{Token: epoch(2), ID: "p", From: primary, Target: "site-b", Volumes: []driverhost.Volume{v}})
		},
		"failover": func() error {
			_, err := failover(ctx, d, epoch(2), "site-b", v)
			return err
		},
	} {
		if err := call(); !errors.Is(err, driverhost.ErrLeaseEnded) {
			t.Errorf("%s: %v", name, err)
		}
	}
	missing(t, b.volume(primary, "v2"))
	must(t, failure(d.ExtendVolume(t.Context(), driverhost.ExtendVolumeRequest{Token: epoch(1), Volume: v, NewSizeGiB: 2}))) // this works, because no token was raised
}

const mib = 1 << 20

// writeMiB writes n MiB to a volume at the primary site.
func (b *backend) writeMiB(id string, from, n int64, seed byte) {
	b.t.Helper()
	write(b.t, b.volume(primary, id), from*mib, bytes.Repeat(pattern(seed), int(n*mib/block)))
}
