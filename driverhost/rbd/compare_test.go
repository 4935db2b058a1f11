//go:build ceph

package rbd_test

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"sync"
	"testing"
	"time"

	"github.com/ceph/go-ceph/rados"
	ceph "github.com/ceph/go-ceph/rbd"
	"github.com/google/uuid"
	"github.com/hashicorp/go-hclog"

	"github.com/lockstep-storage/lockstep/driverhost"
	"github.com/lockstep-storage/lockstep/driverhost/process"
)

// BenchmarkFailover measures how long failovers take with a driver, from the call until the
// driver has answered: first a planned one, then a forced one after the loss of the site. The
// driver "alone" is RBDDriver as Cinder calls it, without Lockstep. "librbd" and "floor" are no
// drivers, but librbd alone: with the fewest calls, and with those that safety needs.
//
// Each driver needs clusters of its own, because mirror daemons that still turn round the images
// of another would delay it. So run it with make ceph-bench.
func BenchmarkFailover(b *testing.B) {
	for name, opener := range map[string]func(*lab) func(string) failover{
		"alone":  func(l *lab) func(string) failover { return l.alone },
		"librbd": func(l *lab) func(string) failover { return l.bare },
		"floor":  func(l *lab) func(string) failover { return l.floor },
		"ours":   func(l *lab) func(string) failover { return l.with(ours) },
	} {
		b.Run(name, func(b *testing.B) {
			l := newLab(b)
			c, open := &contender{name: name, volumes: volumes(*count)}, opener(l)
			d, token := l.primary()
			l.create(d, token, c.volumes)
			from, to := l.client("a"), l.client("b")
			c.write(l, from, to)
			c.failOver(l, open("default"), to, driverhost.FailoverRequest{From: "default", Target: target, Planned: true})
			l.control("mirror a") // see restartMirror in scripts/testenv/ceph
			c.write(l, to, from)
			ready := open(target)
			l.control("kill b")
			c.failOver(l, ready, from, driverhost.FailoverRequest{From: target, Target: "default"})
		})
	}
}

// BenchmarkSnapshotMode measures a forced failover with mirroring by snapshots.
func BenchmarkSnapshotMode(b *testing.B) {
	l := newLab(b)
	c, from, to := &contender{name: "ours with snapshots", volumes: volumes(*count)}, l.client("a"), l.client("b")
	d, token := l.driverWith("default", snapshotMode), l.token()
	if err := d.FailoverCompleted(b.Context(), driverhost.FailoverCompletedRequest{Token: token, ActiveBackendID: "default"}); err != nil {
		b.Fatal(err)
	}
	l.create(d, token, c.volumes)
	l.writeAll(from, c.volumes, uuid.NewString())
	snapshot := func(i *ceph.Image) error { _, err := i.CreateMirrorSnapshot(); return err }
	if err := onAll(from, c.volumes, snapshot); err != nil {
		b.Fatal(err)
	}
	c.sums = l.sums(from, c.volumes)
	l.replicated(to, c.volumes, c.sums)
	ready := l.with(oursWithSnapshots)("default")
	l.control("kill a")
	c.failOver(l, ready, to, driverhost.FailoverRequest{From: "default", Target: target})
}

// contender is a driver in the comparison.
type contender struct {
	name    string
	volumes []driverhost.Volume
	sums    string
}

// write writes to the volumes, and waits until the other site has the data.
func (c *contender) write(l *lab, from, to *rados.IOContext) {
	l.Helper()
	l.writeAll(from, c.volumes, uuid.NewString())
	c.sums = l.sums(from, c.volumes)
	l.replicated(to, c.volumes, c.sums)
}

// failOver prints how long a failover takes, and what is then wrong at the target.
func (c *contender) failOver(l *lab, do failover, to *rados.IOContext, req driverhost.FailoverRequest) {
	l.Helper()
	req.Token, req.ID, req.Volumes = l.token(), uuid.NewString(), c.volumes
	begin := time.Now()
	err := do(req)
	took, readOnly := time.Since(begin), 0
	equal := l.sums(to, c.volumes) == c.sums
	for _, v := range c.volumes {
		if write(to, v, "after the failover") != nil {
			readOnly++
		}
	}
	mode := map[bool]string{true: "planned", false: "forced"}[req.Planned]
	fmt.Printf("%s, %d volumes, %s: %.1f s, %d read-only, all data there: %v\n", c.name, len(c.volumes), mode, took.Seconds(), readOnly, equal)
	if err != nil {
		fmt.Printf("%s reports: %v\n", c.name, err)
	}
}

// failover fails volumes over with a driver that is open.
type failover func(driverhost.FailoverRequest) error

// with returns a function that opens a driver program for failovers.
func (l *lab) with(p program) func(string) failover {
	return func(active string) failover {
		d, ctx := l.open(p, active), driverhost.WithDeadline(l.Context(), hour{})
		return func(req driverhost.FailoverRequest) error {
			begin := time.Now()
			prepare(ctx, d, req)
			fmt.Printf("%s: the preflight takes %.1f s of the next time\n", p.name, time.Since(begin).Seconds())
			return failOverWith(ctx, d, req)
		}
	}
}

// open starts a driver program as an agent does, and tells it the active site.
func (l *lab) open(p program, active string) driverhost.Driver {
	l.Helper()
	begin := time.Now()
	d := l.startDriver(p, active)
	ctx := driverhost.WithDeadline(l.Context(), hour{})
	if err := d.FailoverCompleted(ctx, driverhost.FailoverCompletedRequest{Token: l.token(), ActiveBackendID: active}); err != nil {
		l.Fatal(err)
	}
	l.Logf("%s is ready after %.1f s", p.name, time.Since(begin).Seconds())
	return d
}

// startDriver starts a program, and does not yet tell it to use its site.
func (l *lab) startDriver(p program, active string) driverhost.Driver {
	l.Helper()
	open, err := process.New(process.Config{
		Command: []string{l.path(p.path)}, Options: p.options(l.dir),
		Lock: filepath.Join(l.TempDir(), "lock"), Kill: 2 * time.Second,
	})
	if err != nil {
		l.Fatal(err)
	}
	ctx := driverhost.WithDeadline(l.Context(), hour{})
	d, err := open(ctx, driverhost.OpenRequest{
		Node: "node1", Host: "node1@ceph", Cluster: clusterName, ActiveBackendID: active, Lease: hour{}, Logger: hclog.NewNullLogger(),
	})
	if err != nil {
		l.Fatal(err)
	}
	l.Cleanup(func() { _ = d.Close() })
	return d
}

// hour is a lease that covers any failover.
type hour struct{}

func (hour) Deadline() (until time.Duration, renewed <-chan struct{}) {
	now, _ := driverhost.BootTime()
	return now + time.Hour, nil
}

func failOverWith(ctx context.Context, d driverhost.Driver, req driverhost.FailoverRequest) error {
	if req.Planned {
		err := patient(func() error { return d.Demote(ctx, demotion(req)) })
		if err != nil {
			return err
		}
	}
	return patient(func() error {
		result, err := d.Failover(ctx, req)
		for _, v := range result.Volumes {
			if v.Failed {
				return fmt.Errorf("volume %s: %s", v.VolumeID, v.Error)
			}
		}
		return err
	})
}

func demotion(req driverhost.FailoverRequest) driverhost.DemoteRequest {
	return driverhost.DemoteRequest{Token: req.Token, ID: req.ID, From: req.From, Target: req.Target, Volumes: req.Volumes}
}

// prepare does what an agent does before the failover closes the gates: it asks for the sites, and lets
// a planned one be prepared.
func prepare(ctx context.Context, d driverhost.Driver, req driverhost.FailoverRequest) {
	ctx, cancel := context.WithTimeout(ctx, 2500*time.Millisecond) // as the API does
	defer cancel()
	_, _ = d.Sites(ctx)
	if preparer, ok := d.(driverhost.Preparer); ok && req.Planned && d.Capabilities().Prepare {
		_ = preparer.Prepare(ctx, demotion(req)) // the failover begins in any case
	}
}

// onAll calls do for the images of volumes, sixteen at once.
func onAll(pool *rados.IOContext, all []driverhost.Volume, do func(*ceph.Image) error) error {
	return openAll(ceph.OpenImage, pool, all, do)
}

type opener func(pool *rados.IOContext, name, snapshot string) (*ceph.Image, error)

func openAll(open opener, pool *rados.IOContext, all []driverhost.Volume, do func(*ceph.Image) error) error {
	return eachName(all, func(name string) error {
		image, err := open(pool, name, ceph.NoSnapshot)
		if err != nil {
			return err
		}
		return errors.Join(do(image), image.Close())
	})
}

func eachName(all []driverhost.Volume, do func(image string) error) error {
	errs, slots := make([]error, len(all)), make(chan struct{}, 16)
	var wg sync.WaitGroup
	for i, v := range all {
		slots <- struct{}{}
		wg.Go(func() {
			defer func() { <-slots }()
			errs[i] = do(imageName(v))
		})
	}
	wg.Wait()
	return errors.Join(errs...)
}

// alone opens RBDDriver in a process that makes one call for all volumes.
func (l *lab) alone(active string) failover {
	args := []string{l.path("../driverhost/rbd/testdata/alone.py"), string(hosted.options(l.dir)), active}
	cmd := exec.CommandContext(l.Context(), "/usr/bin/python3", args...)
	cmd.Stderr = os.Stderr
	in, err := cmd.StdinPipe()
	if err != nil {
		l.Fatal(err)
	}
	out, err := cmd.StdoutPipe()
	if err == nil {
		err = cmd.Start()
	}
	if err != nil {
		l.Fatal(err)
	}
	lines := bufio.NewScanner(out)
	if !lines.Scan() {
		l.Fatal("RBDDriver did not open")
	}
	return func(req driverhost.FailoverRequest) error {
		words := []any{req.Target}
		for _, v := range req.Volumes {
			words = append(words, v.ID)
		}
		if _, err := fmt.Fprintln(in, words...); err != nil {
			return err
		}
		lines.Scan()
		if failed := lines.Text(); failed != "0" {
			err = fmt.Errorf("%s volumes failed", failed)
		}
		_ = cmd.Process.Kill() // at its exit, Python would wait for ever for the thread that has loaded Cinder
		_ = cmd.Wait()
		return err
	}
}
