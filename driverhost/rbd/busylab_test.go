//go:build ceph

package rbd_test

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"runtime/debug"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/ceph/go-ceph/rados"
	ceph "github.com/ceph/go-ceph/rbd"
	"golang.org/x/sync/errgroup"

	"github.com/lockstep-storage/lockstep/api/client"
)

const (
	// stallLimit is how long a wait may see no progress. It exceeds the default RPO target, and so
	// the interval between mirror snapshots.
	stallLimit = 6 * time.Minute

	// pollInterval is long, because each look takes processor time from Ceph.
	pollInterval = 10 * time.Second
)

// busyLab is a deployment on two new Ceph clusters with default timings. No wait has a fixed
// deadline, so it works with any number of images.
type busyLab struct {
	*nodes

	pools           map[string]*rados.IOContext // by backend id
	active, standby string                      // backend ids
	tracked         []*trackedVolume
	watchdog        *time.Timer
}

// newBusyLab starts the clusters and the nodes. They end with the test.
func newBusyLab(tb testing.TB, lockstep string, driver program, members int) *busyLab {
	tb.Helper()
	watchdog := startWatchdog(tb)
	l := startDefaultPair(tb)
	b := &busyLab{
		nodes:    l.startDeployment(lockstep, driver, members),
		pools:    map[string]*rados.IOContext{"default": l.client("a"), target: l.client("b")},
		active:   "default",
		standby:  target,
		watchdog: watchdog,
	}
	b.check(b.api.SetQuota(b.Context(), "admin", map[string]int64{"volumes": -1, "gigabytes": -1, "snapshots": -1}))
	return b
}

// startWatchdog ends the process unless it is reset, because nothing else ends a call of librbd that hangs.
func startWatchdog(tb testing.TB) *time.Timer {
	watchdog := time.AfterFunc(2*stallLimit, func() {
		debug.SetTraceback("all")
		panic("the test hangs; its logs stay in the folder of the clusters")
	})
	tb.Cleanup(func() { watchdog.Stop() })
	return watchdog
}

// startDefaultPair runs scripts/testenv/ceph with Ceph's default timings.
func startDefaultPair(tb testing.TB) *lab {
	tb.Helper()
	dir, err := os.MkdirTemp("", "busy-") //nolint:usetesting // the path of a Unix socket must be short
	l := &lab{TB: tb, dir: dir}
	l.check(err)

	cmd := exec.CommandContext(context.WithoutCancel(l.Context()), l.path("ceph-lab"), "-default-timings", "-dir", dir)
	cmd.Stdout = os.Stdout
	cmd.Stderr = os.Stderr
	cmd.SysProcAttr = &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL}
	l.check(cmd.Start())
	ended := make(chan struct{})
	go func() {
		defer close(ended)
		_ = cmd.Wait() // the program prints its error
	}()
	l.Cleanup(func() {
		_ = cmd.Process.Signal(syscall.SIGTERM)
		<-ended
		if l.Failed() {
			l.keepLogs()
		}
		l.check(os.RemoveAll(dir))
	})
	l.eventually(stallLimit, "Ceph started", func() error {
		if isClosed(ended) {
			l.Fatalf("ceph-lab has ended: %v", cmd.ProcessState)
		}
		_, err := os.Stat(filepath.Join(dir, "control"))
		return err
	})

	l.separateAdminSockets()
	return l
}

// keepLogs copies the logs of Ceph, the nodes and the writers to the folder of the programs.
func (l *lab) keepLogs() {
	kept := l.path(filepath.Join("ceph-busy", filepath.Base(l.dir)))
	l.check(os.MkdirAll(kept, 0o750))
	for _, pattern := range []string{"*.log", "nodes-*/*.log", "?/log/*"} {
		names, err := fs.Glob(os.DirFS(l.dir), pattern)
		l.check(err)
		for _, name := range names {
			content, err := os.ReadFile(filepath.Join(l.dir, name))
			l.check(err)
			l.check(os.WriteFile(filepath.Join(kept, strings.ReplaceAll(name, "/", "-")), content, 0o600))
		}
	}
	l.Logf("the logs are in %s", kept)
}

// check ends the test on an error.
func (l *lab) check(err error) {
	l.Helper()
	if err != nil {
		l.Fatal(err)
	}
}

// progressf prints a line with the time of day, for comparison with the logs.
func (b *busyLab) progressf(format string, args ...any) {
	b.watchdog.Reset(2 * stallLimit)
	fmt.Println(time.Now().Format(time.TimeOnly), fmt.Sprintf(format, args...))
}

// await polls until nothing is left, and fails once the number has not fallen for stallLimit.
func (b *busyLab) await(what string, poll func() (left int, example string)) {
	b.Helper()
	began := time.Now()
	advanced := began
	previous := 0
	lowest := 0
	highest := 0
	for {
		left, example := poll()
		if left == 0 {
			b.progressf("%s after %v", what, time.Since(began).Round(time.Second))
			return
		}
		// Newly discovered work starts the count again. A number that only oscillates does not.
		if left < lowest || left > highest {
			lowest = left
			highest = max(highest, left)
			advanced = time.Now()
		}
		if left != previous {
			b.progressf("waiting for %s: %d left (%s)", what, left, example)
			previous = left
		}
		if time.Since(advanced) > stallLimit {
			b.Fatalf("waiting for %s: no progress for %v, %d left (%s)", what, stallLimit, left, example)
		}
		time.Sleep(min(time.Second+time.Since(began)/4, pollInterval))
	}
}

// awaitEach waits until ready has succeeded once for each of the volumes.
func (b *busyLab) awaitEach(what string, all []*trackedVolume, ready func(*trackedVolume) error) {
	b.Helper()
	pending := slices.Clone(all)
	b.await(what, func() (left int, example string) {
		pending = slices.DeleteFunc(pending, func(v *trackedVolume) bool {
			err := ready(v)
			if err != nil {
				example = fmt.Sprintf("volume %s: %v", v.id, err)
			}
			return err == nil
		})
		return len(pending), example
	})
}

// forEach calls do for several volumes at a time, and returns all errors.
func (b *busyLab) forEach(all []*trackedVolume, do func(*trackedVolume) error) error {
	errs := make([]error, len(all))
	var workers errgroup.Group
	workers.SetLimit(8)
	for i, v := range all {
		workers.Go(func() error {
			if err := do(v); err != nil {
				errs[i] = fmt.Errorf("volume %s: %w", v.id, err)
			}
			b.watchdog.Reset(2 * stallLimit)
			return nil
		})
	}
	_ = workers.Wait() // errs has the errors
	return errors.Join(errs...)
}

// requestVolume asks for a replicated volume, and returns its id.
func (b *busyLab) requestVolume(name string) string {
	b.Helper()
	v, err := b.api.CreateVolume(b.Context(), client.VolumeRequest{Name: name, Size: 1, VolumeType: "replicated"})
	b.check(err)
	return v.ID
}

// createTracked creates the volumes that live as long as the test.
func (b *busyLab) createTracked(images int) {
	for i := range images {
		b.tracked = append(b.tracked, &trackedVolume{id: b.requestVolume(fmt.Sprint("tracked-", i))})
	}
	b.awaitOperations()
}

// awaitOperations waits until no volume is being created, extended or deleted.
func (b *busyLab) awaitOperations() {
	b.Helper()
	b.await("volume operations finished", func() (left int, example string) {
		for v, err := range b.api.Volumes(b.Context()) {
			b.check(err)
			if inOperation(v) {
				left++
				example = v.ID + " is " + v.Status
			}
		}
		return left, example
	})
}

func inOperation(v client.Volume) bool {
	return v.Status == "creating" || v.Status == "extending" || v.Status == "deleting"
}

// writeTracked adds a few writes to every tracked volume at the active site.
func (b *busyLab) writeTracked() {
	b.Helper()
	b.check(b.forEach(b.tracked, func(v *trackedVolume) error { return v.writeEachRing(b.pools[b.active]) }))
	b.progressf("wrote to %d volumes at %s", len(b.tracked), b.active)
}

// isPrimary reports whether the image of a volume is primary at a site.
func (b *busyLab) isPrimary(site string, v *trackedVolume) (bool, error) {
	image, err := ceph.OpenImageReadOnly(b.pools[site], v.imageName(), ceph.NoSnapshot)
	if err != nil {
		return false, err
	}
	defer image.Close()
	info, err := image.GetMirrorImageInfo()
	if err != nil {
		return false, err
	}
	return info.Primary, nil
}

// switchSites fails over to the standby site with a single request, which must succeed.
func (b *busyLab) switchSites(mode string) client.Failover {
	b.Helper()
	request := client.FailoverRequest{Cluster: clusterName, BackendID: b.standby, Mode: mode, AllowWorkingSite: true, Reason: "test"}
	f, err := b.api.RequestFailover(b.Context(), request, "")
	b.check(err)

	// Lockstep itself ends a failover that makes no progress. The watchdog ends the test if neither
	// the record nor the number of promoted images changes.
	promoted := 0
	lookedAt := time.Now()
	for !f.Finished() {
		index := f.Index
		f, err = b.api.WaitFailover(b.Context(), f.ID, index, pollInterval)
		b.check(err)
		if f.Index != index {
			b.progressf("%s failover to %s: %s, attempt %d %s", mode, f.Target, f.Phase, f.Attempt, f.Error)
		}
		if time.Since(lookedAt) < stallLimit {
			continue
		}
		lookedAt = time.Now()
		now := b.countPrimary(b.standby)
		if now > promoted {
			promoted = now
			b.progressf("%d images promoted", promoted)
		}
	}
	if f.Phase != client.PhaseDone {
		b.Fatalf("the %s failover to %s is %s: %s", mode, f.Target, f.Phase, f.Error)
	}
	b.progressf("the failover took %v: %+v", f.FinishedAt.Sub(f.RequestedAt).Round(time.Millisecond), f.Results)
	b.active, b.standby = b.standby, b.active
	b.settled(b.active)
	return f
}

func (b *busyLab) countPrimary(site string) (n int) {
	for _, v := range b.tracked {
		primary, err := b.isPrimary(site, v)
		if err == nil && primary {
			n++
		}
	}
	return n
}
