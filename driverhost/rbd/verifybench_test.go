//go:build ceph

package rbd_test

import (
	"bytes"
	"context"
	"errors"
	"slices"
	"testing"
	"time"

	ceph "github.com/ceph/go-ceph/rbd"
	"github.com/google/uuid"
	"golang.org/x/sync/errgroup"

	"github.com/lockstep-storage/lockstep/driverhost"
)

func medianOf(times []time.Duration) time.Duration {
	return slices.Sorted(slices.Values(times))[len(times)/2]
}

// BenchmarkVerifiedSwitchover times planned failovers of verified images, with the previous release's
// driver and with this one in turn. Run each mode on clusters of its own, as make bench-ceph-verify does.
func BenchmarkVerifiedSwitchover(b *testing.B) {
	b.Run("journal", func(b *testing.B) { benchmarkSwitchover(b, ours) })
	b.Run("snapshot", func(b *testing.B) { benchmarkSwitchover(b, oursWithSnapshots) })
}

func benchmarkSwitchover(b *testing.B, tested program) {
	const goal = 1.5
	previous := tested
	previous.name = "previous"
	previous.path += "-previous"
	d := newDrilled(b, tested)
	g := &guest{drilled: d, here: d.a, there: d.b, site: "default", other: target}
	all := d.filled(*count)
	for _, offset := range []int64{objectBytes, 2 * objectBytes, 3 * objectBytes} {
		d.must(onAll(d.a, all, func(i *ceph.Image) error {
			_, err := i.WriteAt(bytes.Repeat([]byte("L"), 64<<10), offset)
			return err
		}))
	}

	if tested.name == ours.name {
		d.mayTurnRound(all)
	}

	// Each driver fails over in both directions.
	times := map[string][]time.Duration{}
	for _, p := range []program{previous, tested, tested, previous, previous, tested} {
		g.replicateAndVerify(all)
		want := d.sums(g.here, all)
		failOver := d.with(p)(g.site)
		began := time.Now()
		d.must(failOver(driverhost.FailoverRequest{Token: d.token(), ID: uuid.NewString(), From: g.site, Target: g.other, Planned: true, Volumes: all}))
		took := time.Since(began)
		b.Logf("%s, to %s: %v", p.name, g.other, took)
		times[p.name] = append(times[p.name], took)
		g.swapSites()
		d.has(g.here, all, want)
	}

	baseline := medianOf(times[previous.name])
	current := medianOf(times[tested.name])
	b.ReportMetric(0, "ns/op")
	b.ReportMetric(baseline.Seconds(), "previous-s")
	b.ReportMetric(current.Seconds(), "s")
	if current.Seconds() > goal*baseline.Seconds() {
		b.Errorf("a planned failover takes %v, want at most %v times the previous release's %v", current, goal, baseline)
	}
}

// replicateAndVerify writes to the volumes, and verifies their replicas once the writes have arrived.
func (g *guest) replicateAndVerify(all []driverhost.Volume) {
	g.writeAll(g.here, all, uuid.NewString())
	g.must(onAll(g.here, all, g.sendOne))
	g.replicated(g.there, all, g.sums(g.here, all))
	verifier := g.lab.driver(g.site)
	for _, v := range all {
		v.Site = g.site
		req := driverhost.VerifyRequest{Token: g.token(), Volume: v, Target: g.other, MaxBytes: 1 << 30}
		result, err := verifier.VerifyReplica(g.leased(), req)
		if err != nil || !result.Done || result.Problem != "" {
			g.Fatalf("verify %s: got %+v, %v", v.ID, result, err)
		}
	}
}

// BenchmarkWriterDuringVerification counts the writes of a guest while the agent verifies another volume
// at its default rate, and for the same time without verification. The two take turns.
func BenchmarkWriterDuringVerification(b *testing.B) {
	const (
		goal   = 0.1
		rounds = 5
	)
	l := newBusyLab(b, "lockstep", busyProgram(b), 1)
	l.succeeds("cluster", "verification", "set", clusterName, "--off")
	l.createTracked(2)
	full := l.tracked[0]
	written := l.tracked[1]
	l.fillWithData(full.imageName())
	l.awaitFirstCopies()
	image, err := ceph.OpenImage(l.pools[l.active], written.imageName(), ceph.NoSnapshot)
	l.check(err)
	defer image.Close()

	var with, without, took []time.Duration
	for range rounds {
		l.succeeds("cluster", "verification", "set", clusterName, "--on")
		began := time.Now()
		latency := l.meanWriteLatency(image, func() { l.succeeds("cluster", "verification", "start", clusterName, full.id, "--wait") })
		elapsed := time.Since(began)
		l.succeeds("cluster", "verification", "set", clusterName, "--off")
		baseline := l.meanWriteLatency(image, func() { time.Sleep(elapsed) })
		l.progressf("a write takes %v during a verification of %v, and %v without", latency, elapsed.Round(time.Second), baseline)
		with = append(with, latency)
		without = append(without, baseline)
		took = append(took, elapsed)
	}

	slowdown := medianOf(with).Seconds()/medianOf(without).Seconds() - 1
	b.ReportMetric(0, "ns/op")
	b.ReportMetric(1024/medianOf(took).Seconds(), "verified-MiB/s")
	b.ReportMetric(medianOf(without).Seconds()*1000, "baseline-ms/write")
	b.ReportMetric(100*slowdown, "%slower")
	if slowdown >= goal {
		b.Errorf("a write takes %v during verification, and %v without", medianOf(with), medianOf(without))
	}
}

// fillWithData writes all of an image of 1 GiB, and waits until its replica has the data.
func (b *busyLab) fillWithData(name string) {
	const size = 1 << 30
	image, err := ceph.OpenImage(b.pools[b.active], name, ceph.NoSnapshot)
	b.check(err)
	block := bytes.Repeat([]byte("L"), objectBytes)
	for offset := int64(0); offset < size; offset += objectBytes {
		_, err := image.WriteAt(block, offset)
		b.check(err)
	}
	b.check(errors.Join(image.SetMetadata("filled", "true"), image.Close()))
	b.await("data replicated", func() (int, string) {
		replica, err := ceph.OpenImageReadOnly(b.pools[b.standby], name, ceph.NoSnapshot)
		if err == nil {
			_, err = replica.GetMetadata("filled")
			b.check(replica.Close())
		}
		if err != nil {
			return 1, err.Error()
		}
		return 0, ""
	})
}

// meanWriteLatency writes and flushes 4 KiB without a pause, while during runs.
func (b *busyLab) meanWriteLatency(image *ceph.Image, during func()) time.Duration {
	ctx, stop := context.WithCancel(b.Context())
	defer stop()
	var writer errgroup.Group
	writes := int64(0)
	began := time.Now()
	writer.Go(func() error {
		block := bytes.Repeat([]byte("w"), 4096)
		for ; ctx.Err() == nil; writes++ {
			_, err := image.WriteAt(block, writes%1024*4096)
			if err := errors.Join(err, image.Flush()); err != nil {
				return err
			}
		}
		return nil
	})
	during()
	stop()
	b.check(writer.Wait())
	return time.Since(began) / time.Duration(max(writes, 1))
}
