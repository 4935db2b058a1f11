package file_test

import (
	"context"
	"os"
	"syscall"
	"testing"
	"time"

	"github.com/lockstep-storage/lockstep/driverhost"
	"github.com/lockstep-storage/lockstep/driverhost/file"
)

// returned is a cluster that has failed over by force and has newer data at the secondary.
// The primary is back and still open, because no replication round has fenced it yet.
func returned(t *testing.T) (*backend, *file.Driver, driverhost.Volume) {
	t.Helper()
	b := newBackend(t, secondary)
	d := b.open("node1", primary)
	v := replicated("v1")
	create(t, d, epoch(1), v)
	write(t, b.volume(primary, "v1"), 0, pattern(1))
	b.synced(d, secondary)
	must(t, d.Close())
	back := b.away(primary)
	res, err := failover(t.Context(), d, epoch(2), secondary, v)
	noneFailed(t, res, err)
	use(t, secondary, epoch(2), d)
	write(t, b.volume(secondary, "v1"), 0, pattern(2))
	back()
	return b, d, v
}

// interruptedFailback is a planned failback that ended after it had closed the secondary,
// and before it could fence the returned primary.
func interruptedFailback(t *testing.T) (*backend, *file.Driver, driverhost.Volume) {
	t.Helper()
	b, d, v := returned(t)
	free := b.lock(b.path(primary, "lock")) // keeps the primary from being fenced
	ctx, interrupt := context.WithCancel(t.Context())
	ended := make(chan error)
	go func() {
		_, err := planned(ctx, d, epoch(3), secondary, primary, v)
		ended <- err
	}()
	eventually(t, "the secondary is closed", func() bool { return len(b.journal(secondary, file.CallDemote)) == 1 })
	interrupt()
	if err := <-ended; err == nil {
		t.Fatal("this test proves nothing: the failback was not interrupted")
	}
	free()
	return b, d, v
}

func TestInterruptedFailbackKeepsTheNewerData(t *testing.T) {
	t.Parallel()
	next := driverhost.Token{Epoch: 3, Claim: 300}
	for name, again := range map[string]func(t *testing.T, d *file.Driver, v driverhost.Volume) (driverhost.FailoverResult, error){
		"planned failover, repeated": func(t *testing.T, d *file.Driver, v driverhost.Volume) (driverhost.FailoverResult, error) {
			t.Helper()
			return planned(t.Context(), d, next, secondary, primary, v)
		},
		"forced failover afterwards": func(t *testing.T, d *file.Driver, v driverhost.Volume) (driverhost.FailoverResult, error) {
			t.Helper()
			return d.Failover(t.Context(), driverhost.FailoverRequest{Token: next, ID: "f3", From: secondary, Target: primary, Volumes: []driverhost.Volume{v}})
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			b, d, v := interruptedFailback(t)
			res, err := again(t, d, v)
			noneFailed(t, res, err)
			checkVolume(t, b.volume(primary, "v1"), gib, 2)
			must(t, d.Round(t.Context(), primary, secondary, next))
			checkVolume(t, b.replica(secondary, "v1"), gib, 2)
		})
	}
}

// A site that is slow, but answers within the time for the last copy, is copied.
func TestForcedFailoverCopiesASlowSite(t *testing.T) {
	t.Parallel()
	b := newBackend(t, secondary)
	d := b.open("node1", primary)
	v := replicated("v1")
	create(t, d, epoch(1), v)
	b.synced(d, secondary)
	must(t, d.Close())
	write(t, b.volume(primary, "v1"), 0, pattern(2)) // after the last round
	path := b.path(primary, "token")
	must(t, os.Rename(path, path+".away"))
	must(t, syscall.Mkfifo(path, 0o600)) // a read waits like one of a slow server
	answers := time.AfterFunc(3*time.Second, func() {
		_ = os.Rename(path, path+".fifo")
		_ = os.Rename(path+".away", path)
		if waiting, err := os.OpenFile(path+".fifo", os.O_RDWR, 0); err == nil {
			_ = waiting.Close()
		}
	})
	defer answers.Stop()
	res, err := failover(t.Context(), d, epoch(2), secondary, v)
	noneFailed(t, res, err)
	checkVolume(t, b.volume(secondary, "v1"), gib, 2)
}

// A volume that could not be promoted is whole at the site that was lost. When that site
// returns, a planned failback brings the volume back.
func TestFailbackRestoresAVolumeThatFailed(t *testing.T) {
	t.Parallel()
	b := newBackend(t, secondary)
	d := b.open("node1", primary)
	good, bad := replicated("good"), replicated("bad")
	create(t, d, epoch(1), good)
	create(t, d, epoch(1), bad)
	write(t, b.volume(primary, "bad"), 0, pattern(1))
	b.synced(d, secondary)
	must(t, d.Close())
	back := b.away(primary)
	damaged := []byte("a delta that the disk has damaged: long enough to have a sum")
	must(t, os.WriteFile(b.path(secondary, "staging", "volume-bad.delta"), damaged, 0o600))
	res, err := failover(t.Context(), d, epoch(2), secondary, good, bad)
	must(t, err)
	for _, r := range res.Volumes {
		if r.Failed != (r.VolumeID == "bad") {
			t.Fatalf("%s: failed %v, %s", r.VolumeID, r.Failed, r.Error)
		}
	}
	use(t, secondary, epoch(2), d)
	back()
	must(t, d.LookAt(t.Context(), secondary, primary)) // fences the returned site
	must(t, d.Round(t.Context(), secondary, primary, epoch(2)))
	res, err = planned(t.Context(), d, epoch(3), secondary, primary, good, bad)
	noneFailed(t, res, err)
	checkVolume(t, b.volume(primary, "bad"), gib, 1)
}

// A round to a third site can outlast the loss of its source, a failover and the return. It
// then brings writes that the new site never had.
func TestLateRoundOfTheOldSiteIsUndone(t *testing.T) {
	t.Parallel()
	b := newBackend(t, secondary, third)
	late, d := b.quiet(), b.quiet()
	v := replicated("v1")
	create(t, d, epoch(1), v)
	write(t, b.volume(primary, "v1"), 0, pattern(1))
	must(t, d.Round(t.Context(), primary, secondary, epoch(1)))
	must(t, d.Round(t.Context(), primary, third, epoch(1)))
	write(t, b.volume(primary, "v1"), 0, pattern(2))
	late.OnSync(func(f *os.File) error {
		if f.Name() == b.volume(primary, "v1") {
			defer b.vanish(primary)()
			res, err := failover(t.Context(), d, epoch(2), secondary, v)
			noneFailed(t, res, err)
		}
		return nil
	})
	must(t, late.Round(t.Context(), primary, third, epoch(1)))
	checkVolume(t, b.replica(third, "v1"), gib, 2)
	must(t, d.Round(t.Context(), secondary, third, epoch(2)))
	checkVolume(t, b.replica(third, "v1"), gib, 1)
}
