package file_test

import (
	"errors"
	"os"
	"syscall"
	"testing"
	"time"

	"github.com/lockstep-storage/lockstep/driverhost"
	"github.com/lockstep-storage/lockstep/driverhost/file"
)

// hangs makes a site stop answering, as on a hard NFS mount of a dead server. Every read
// of its token blocks.
func (b *backend) hangs(site string) {
	b.t.Helper()
	path := b.path(site, "token")
	must(b.t, os.Rename(path, path+".away"))
	must(b.t, syscall.Mkfifo(path, 0o600))
	b.t.Cleanup(func() { // releases the reads that are still blocked
		must(b.t, os.Rename(path, path+".fifo"))
		must(b.t, os.Rename(path+".away", path))
		f, err := os.OpenFile(path+".fifo", os.O_RDWR, 0)
		must(b.t, err)
		must(b.t, f.Close())
	})
}

// soon fails the test if call takes longer than any call that involves a lost site may
// take.
func soon(t *testing.T, what string, call func()) {
	t.Helper()
	endsWithin(t, 10*time.Second, what, call)
}

func endsWithin(t *testing.T, limit time.Duration, what string, call func()) {
	t.Helper()
	ended := make(chan struct{})
	go func() {
		defer close(ended)
		call()
	}()
	select {
	case <-ended:
	case <-time.After(limit):
		t.Errorf("%s hangs with the site", what)
	}
}

func TestSiteInUseThatHangsIsLost(t *testing.T) {
	t.Parallel()
	b := newBackend(t, secondary)
	d := b.open("n1", primary)
	v := replicated("v")
	create(t, d, epoch(1), v)
	b.synced(d, secondary)
	b.hangs(primary)
	soon(t, "a forced failover", func() {
		res, err := failover(t.Context(), d, epoch(2), secondary, v)
		noneFailed(t, res, err)
	})
	soon(t, "a driver that starts", func() {
		next := b.open("n2", primary)
		if err := next.FailoverCompleted(t.Context(), driverhost.FailoverCompletedRequest{Token: epoch(1), ActiveBackendID: primary}); err == nil {
			t.Error("the driver uses an unresponsive site")
		}
		use(t, secondary, epoch(2), next)
		if stats, err := next.Stats(t.Context()); err != nil || len(stats.Targets) != 1 || stats.Targets[0].Healthy {
			t.Errorf("stats with an unresponsive target: %+v, %v", stats, err)
		}
		create(t, next, epoch(2), replicated("w"))
	})
}

// slowly makes a call while the reads of a site take longer than those of a lost site may.
func (b *backend) slowly(site string, call func()) {
	b.t.Helper()
	path := b.path(site, "token")
	token, err := os.ReadFile(path)
	must(b.t, errors.Join(err, os.Rename(path, path+".away"), syscall.Mkfifo(path, 0o600)))
	fifo, err := os.OpenFile(path, os.O_RDWR, 0)
	must(b.t, err)
	ended := make(chan struct{})
	go func() {
		defer close(ended)
		call()
	}()
	time.Sleep(3 * time.Second) // the storage's delay
	_, err = fifo.Write(token)
	must(b.t, errors.Join(err, os.Rename(path+".away", path), fifo.Close()))
	<-ended
}

func TestSiteThatHangsIsNotDemoted(t *testing.T) {
	t.Parallel()
	b := newBackend(t, secondary)
	d := b.open("n1", primary)
	must(t, d.Close())
	b.hangs(primary)
	endsWithin(t, 2*driverhost.SlowSite, "a planned switchover", func() {
		err := d.Demote(t.Context(), driverhost.DemoteRequest{Token: epoch(2), ID: "f1", From: primary, Target: secondary})
		if !errors.Is(err, driverhost.ErrNotBegun) {
			t.Errorf("demote: %v", err)
		}
	})
}

func TestPlannedFailoverWaitsForBothSites(t *testing.T) {
	t.Parallel()
	for _, slow := range []string{primary, secondary} {
		t.Run(slow, func(t *testing.T) {
			t.Parallel()
			b := newBackend(t, secondary)
			d := b.open("n1", primary)
			volumes := []driverhost.Volume{replicated("v")}
			create(t, d, epoch(1), volumes[0])
			must(t, d.Close())
			var err error
			b.slowly(slow, func() {
				err = d.Demote(t.Context(), driverhost.DemoteRequest{Token: epoch(2), ID: "f1", From: primary, Target: secondary, Volumes: volumes})
			})
			must(t, err)
			var res driverhost.FailoverResult
			b.slowly(slow, func() {
				res, err = d.Failover(t.Context(), driverhost.FailoverRequest{Token: epoch(2), ID: "f1", From: primary, Target: secondary, Volumes: volumes, Planned: true})
			})
			noneFailed(t, res, err)
			b.slowly(slow, func() {
				err = d.FailoverCompleted(t.Context(), driverhost.FailoverCompletedRequest{Token: epoch(2), ActiveBackendID: secondary})
			})
			must(t, err)
		})
	}
}

// A target whose reads take longer than those of a lost site is still promoted.
func TestSlowTargetIsPromoted(t *testing.T) {
	t.Parallel()
	b := newBackend(t, secondary)
	d := b.open("n1", primary)
	v := replicated("v")
	create(t, d, epoch(1), v)
	b.synced(d, secondary)
	must(t, d.Close())
	b.slowly(secondary, func() {
		if sites, err := d.Sites(driverhost.WithAwaited(t.Context(), []string{secondary})); err != nil || sites[1].Identity == "" {
			t.Errorf("sites: %+v, %v", sites, err)
		}
	})
	b.slowly(secondary, func() {
		if _, err := failover(t.Context(), d, epoch(2), secondary, v); err != nil {
			t.Error(err)
		}
	})
}

// The site that does not answer may be the active one. An empty primary must not become
// active instead.
func TestNoBackendIsCreatedAgainWhileASiteHangs(t *testing.T) {
	t.Parallel()
	b := newBackend(t, secondary)
	must(t, b.open("n1", primary).Close())
	must(t, os.RemoveAll(b.path(primary)))
	must(t, os.Mkdir(b.path(primary), 0o700))
	b.hangs(secondary)
	soon(t, "a driver that starts", func() {
		if _, err := file.Open(t.Context(), b.cfg, driverhost.OpenRequest{ActiveBackendID: primary}); err == nil {
			t.Error("the driver opened although a site hangs")
		}
	})
	missing(t, b.path(primary, "token"))
}
