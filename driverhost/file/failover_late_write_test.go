package file_test

import (
	"bytes"
	"os"
	"testing"
	"testing/synctest"
	"time"

	"golang.org/x/sys/unix"

	"github.com/lockstep-storage/lockstep/driverhost"
)

// writeLate writes a block to a file like a write that began earlier. The file keeps the
// time at which the write began, whenever the data arrives.
func writeLate(t *testing.T, path string, seed byte, began time.Time) {
	t.Helper()
	write(t, path, 0, pattern(seed))
	must(t, os.Chtimes(path, began, began))
}

// Data may arrive long after its write began, and leave the file's time unchanged. A
// planned switchover must not lose it.
func TestG9_PlannedFailoverReadsLateWrites(t *testing.T) {
	t.Parallel()
	b := newBackend(t, secondary)
	d := b.quiet()
	v := replicated("v1")
	create(t, d, epoch(1), v)
	began := time.Now().Add(-time.Hour)
	writeLate(t, b.volume(primary, v.ID), 1, began)
	must(t, d.Round(t.Context(), primary, secondary, epoch(1)))
	writeLate(t, b.volume(primary, v.ID), 2, began)
	res, err := planned(t.Context(), d, epoch(2), primary, secondary, v)
	noneFailed(t, res, err)
	checkVolume(t, b.volume(secondary, v.ID), gib, 2)
}

// A planned switchover reads a file only once after its site was closed, and so does the
// next attempt. If the site was open in between, the file is read again.
func TestPlannedFailoverReadsAClosedSiteOnce(t *testing.T) {
	t.Parallel()
	b := newBackend(t, secondary)
	d := b.quiet()
	v := replicated("v1")
	create(t, d, epoch(1), v)
	began := time.Now().Add(-time.Hour)
	path := b.volume(primary, v.ID)
	late := func(seed byte) {
		t.Helper()
		must(t, os.Chmod(path, 0o600))
		writeLate(t, path, seed, began)
	}
	demote := func(claim uint64) driverhost.Token {
		t.Helper()
		token := driverhost.Token{Epoch: 2, Claim: claim}
		must(t, d.Demote(t.Context(), driverhost.DemoteRequest{
			Token: token, ID: "p", From: primary, Target: secondary, Volumes: []driverhost.Volume{v},
		}))
		return token
	}
	late(1)
	token := demote(1)
	late(2) // the file is unreadable, which proves that it is not read
	demote(2)
	checkVolume(t, b.replica(secondary, v.ID), gib, 1)
	token.Claim = 3
	res, err := reopen(t.Context(), d, token, primary, secondary, v)
	noneFailed(t, res, err)
	late(3)
	demote(4)
	checkVolume(t, b.replica(secondary, v.ID), gib, 3)
}

// A round reads a file once more after its time has settled. Otherwise a forced failover
// could lose late data for good. Later rounds leave the file alone.
func TestRoundsReadLateWrites(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		b := newBackend(t, secondary)
		b.cfg.ReplicationInterval = 10 * time.Second
		d := b.open("node1", primary)
		v := replicated("v1")
		create(t, d, epoch(1), v)
		began := time.Now().Add(-10 * time.Second)
		for seed, wait := range []struct {
			next time.Duration
			want byte
		}{{20 * time.Second, 1}, {20 * time.Second, 1}, {time.Minute, 2}, {time.Minute, 2}} {
			if seed != 2 { // by then, the second look finds the data
				writeLate(t, b.volume(primary, v.ID), byte(seed+1), began)
			}
			time.Sleep(wait.next)
			synctest.Wait()
			checkVolume(t, b.replica(secondary, v.ID), gib, wait.want)
		}
		must(t, d.Close())
	})
}

// No file changes between two attempts at a planned switchover. The second one reads
// only the first line of each map, however large the volume is.
func TestPlannedFailoverSkipsMapsOfReadVolumes(t *testing.T) {
	t.Parallel()
	b := newBackend(t, secondary)
	d := b.quiet()
	v := replicated("v1")
	create(t, d, epoch(1), v)
	b.writeMiB(v.ID, 1, 1, 7)
	writeLate(t, b.volume(primary, v.ID), 1, time.Now().Add(-time.Hour))
	demote := driverhost.DemoteRequest{Token: epoch(2), ID: "p", From: primary, Target: secondary, Volumes: []driverhost.Volume{v}}
	must(t, d.Demote(t.Context(), demote))
	path := b.path(secondary, "maps", "volume-v1")
	data, err := os.ReadFile(path)
	must(t, err)
	line := data[:bytes.IndexByte(data, '\n')+1]
	must(t, os.WriteFile(path, line, 0o600))
	must(t, b.quiet().Demote(t.Context(), demote))
	data, err = os.ReadFile(path)
	must(t, err)
	if !bytes.Equal(data, line) {
		t.Error("the driver read the rest of the map and rebuilt it")
	}
}

// NFS fetches the size and the times of a file when the file is opened. A round must
// therefore open every file, even one that seems unchanged.
func TestRoundsOpenUnchangedFiles(t *testing.T) {
	t.Parallel()
	b := newBackend(t, secondary)
	d := b.open("node1", primary)
	create(t, d, epoch(1), replicated("v1"))
	writeLate(t, b.volume(primary, "v1"), 1, time.Now().Add(-time.Hour))
	b.synced(d, secondary)
	events, err := unix.InotifyInit1(unix.IN_CLOEXEC | unix.IN_NONBLOCK)
	must(t, err)
	_, err = unix.InotifyAddWatch(events, b.volume(primary, "v1"), unix.IN_OPEN)
	must(t, err)
	b.synced(d, secondary)
	if _, err := unix.Read(events, make([]byte, unix.SizeofInotifyEvent)); err != nil {
		t.Errorf("a full round did not open the file: %v", err)
	}
	must(t, unix.Close(events))
}
