package file_test

import (
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"

	"golang.org/x/sys/unix"

	"github.com/lockstep-storage/lockstep/driverhost"
	"github.com/lockstep-storage/lockstep/driverhost/file"
)

// Two members make the same copy. The slower one does not replace the volume, because
// users may have written to it since. Neither takes the other's copy for a leftover.
func TestSlowCopyReplacesNothing(t *testing.T) {
	t.Parallel()
	b := newBackend(t)
	slow, fast := b.quiet(), b.quiet()
	source, v := replicated("source"), replicated("v1")
	create(t, fast, epoch(1), source)
	write(t, b.volume(primary, source.ID), 0, pattern(1))
	copied, goOn := make(chan struct{}), make(chan struct{})
	var once sync.Once
	slow.OnSync(func(f *os.File) error {
		if strings.HasSuffix(f.Name(), ".tmp") && strings.Contains(f.Name(), v.ID) {
			once.Do(func() {
				close(copied)
				<-goOn
			})
		}
		return nil
	})
	clone := func(d *file.Driver) error {
		_, err := d.CreateVolumeFrom(t.Context(), driverhost.CopyRequest{Token: epoch(1), Volume: v, Source: &source})
		return err
	}
	ended := make(chan error, 1)
	go func() { ended <- clone(slow) }()
	<-copied
	must(t, clone(fast))
	write(t, b.volume(primary, v.ID), 0, pattern(2))
	close(goOn)
	must(t, <-ended)
	checkVolume(t, b.volume(primary, v.ID), gib, 2)
	left, err := filepath.Glob(b.path(primary, "*", "*.tmp"))
	must(t, err)
	if len(left) != 0 {
		t.Errorf("leftover files: %q", left)
	}
}

// A site may have any number of snapshots, so creating one must not list them all.
func TestSnapshotDoesNotListAllSnapshots(t *testing.T) {
	t.Parallel()
	b := newBackend(t)
	d := b.quiet()
	create(t, d, epoch(1), driverhost.Volume{ID: "v1", SizeGiB: 1})
	watch, err := unix.InotifyInit1(unix.IN_NONBLOCK)
	must(t, err)
	defer func() { must(t, unix.Close(watch)) }()
	for _, dir := range []string{"volumes", "snapshots", "meta"} {
		_, err := unix.InotifyAddWatch(watch, b.path(primary, dir), unix.IN_ACCESS|unix.IN_ONLYDIR)
		must(t, err)
	}
	lists := func() (n int) {
		t.Helper()
		buf := make([]byte, 64<<10)
		size, err := unix.Read(watch, buf)
		if err == unix.EAGAIN {
			return 0
		}
		must(t, err)
		for at := 0; at < size; {
			if buf[at+7]&(unix.IN_ISDIR>>24) != 0 { // about the directory itself, not a file in it
				n++
			}
			at += unix.SizeofInotifyEvent + int(buf[at+12])
		}
		return n
	}
	must(t, failure(d.CreateSnapshot(t.Context(), snapshotRequest())))
	if n := lists(); n != 0 {
		t.Errorf("the driver read a directory of the site %d times", n)
	}
	_, err = os.ReadDir(b.path(primary, "snapshots"))
	must(t, err)
	if lists() == 0 {
		t.Error("this test proves nothing: listing a directory does not count as reading it")
	}
}

// The path of a site is taken literally, even if it contains pattern characters.
func TestPathOfASiteIsNotAPattern(t *testing.T) {
	t.Parallel()
	for _, name := range []string{"site[1]", "site[x", "site*?"} {
		b := newBackend(t)
		b.cfg.Sites[primary] = filepath.Join(b.cfg.Sites[primary], name)
		d := b.quiet()
		must(t, creating(1)(t, b, d))
		must(t, leaving("copying", "snapshot-s1.7.tmp")(t, b, d))
		must(t, failure(d.CreateSnapshot(t.Context(), snapshotRequest())))
		left, err := os.ReadDir(b.path(primary, "copying"))
		must(t, err)
		if len(left) != 0 {
			t.Errorf("%s: leftover files: %v", name, left)
		}
	}
}

// After a failover, no call copies or deletes at the old site any more. The next round of
// replication removes what a killed copy has left there.
func TestSiteThatFollowsKeepsNoLeftCopies(t *testing.T) {
	t.Parallel()
	b := newBackend(t, secondary)
	d := b.quiet()
	must(t, leaving("copying", "snapshot-s1.7.tmp")(t, b, d))
	res, err := failover(t.Context(), d, epoch(2), secondary)
	noneFailed(t, res, err)
	must(t, d.Round(t.Context(), secondary, primary, epoch(2)))
	left, err := os.ReadDir(b.path(primary, "copying"))
	must(t, err)
	if len(left) != 0 {
		t.Errorf("leftover files: %v", left)
	}
}
