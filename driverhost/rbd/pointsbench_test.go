//go:build ceph

package rbd_test

import (
	"errors"
	"flag"
	"fmt"
	"math/rand/v2"
	"testing"
	"time"

	"github.com/ceph/go-ceph/rados"
	ceph "github.com/ceph/go-ceph/rbd"
	"github.com/google/uuid"
	"golang.org/x/sync/errgroup"

	"github.com/lockstep-storage/lockstep/driverhost"
)

var (
	pointSamples   = flag.Int("points.samples", 15, "number of points, and of plain snapshots, that BenchmarkPointStall takes")
	pointWindow    = flag.Duration("points.window", time.Minute, "length of each of the four measurements of BenchmarkPointThroughput")
	pointInstances = flag.Int("points.instances", 100, "number of instances that BenchmarkPointFailover fails over")
)

// BenchmarkPointStall compares a writer's longest wait during a point of four disks with that during a plain snapshot of one.
func BenchmarkPointStall(b *testing.B) {
	p := newPointLab(newNovaLab(newLab(b), busyProgram(b)), 3)
	goal := 1.5
	if p.program.name == oursWithSnapshots.name {
		goal++ // a write may also wait for a mirror snapshot next to the point
	}
	writer := p.startWriter()
	chance := rand.New(rand.NewPCG(1, 1))
	stallOf := func(do func()) time.Duration {
		// The wait for the monitors depends on their last commit, which must not be that of the previous sample.
		time.Sleep(2*time.Second + time.Duration(chance.Int64N(int64(2*time.Second))))
		p.awaitRounds(writer)
		do()
		return p.awaitRounds(writer)
	}

	var plain, points []time.Duration
	for range *pointSamples {
		var id string
		plain = append(plain, stallOf(p.takePlainSnapshot))
		points = append(points, stallOf(func() { id = p.take() }))
		p.awaitVerdict(id)
		p.prune([]string{id})
	}
	writer.stop()
	p.deleteInstance()

	b.Logf("plain snapshots: %v\npoints: %v", plain, points)
	b.ReportMetric(0, "ns/op")
	b.ReportMetric(medianOf(plain).Seconds(), "s/snapshot")
	b.ReportMetric(medianOf(points).Seconds(), "s/point")
	if medianOf(points).Seconds() > goal*medianOf(plain).Seconds() {
		b.Errorf("a point stalls writes for %v, want at most %v times the %v of a plain snapshot", medianOf(points), goal, medianOf(plain))
	}
}

// takePlainSnapshot takes a snapshot of one disk. With snapshot mirroring, it takes that of a tenant, because only a
// snapshot between two mirror snapshots is replicated safely.
func (p *pointLab) takePlainSnapshot() {
	p.Helper()
	if p.program.name == oursWithSnapshots.name {
		snapshot := driverhost.Snapshot{ID: uuid.NewString(), Volume: p.disks[1]}
		_, err := p.driver.CreateSnapshot(p.leased(), driverhost.SnapshotRequest{Token: p.pointRequest("").Token, Snapshot: snapshot})
		p.must(err)
		p.snapshots = append(p.snapshots, snapshot)
		return
	}
	p.change(p.disks[0], func(i *ceph.Image) error {
		_, err := i.CreateSnapshot(pointPrefix + uuid.NewString()) // rbd-mirror stops at a name that is used again
		return err
	})
}

// BenchmarkPointThroughput counts a writer's rounds in windows with and without a point, its check and a removal.
// It spreads the lost rounds over the default interval.
func BenchmarkPointThroughput(b *testing.B) {
	const goal, interval = 0.02, 5 * time.Minute
	p := newPointLab(newNovaLab(newLab(b), busyProgram(b)), 3)
	p.usablePoint()
	writer := p.startWriter()
	measure := func(do func()) (rounds, seconds float64) {
		began := time.Now()
		first := writer.count()
		do()
		time.Sleep(*pointWindow - time.Since(began))
		return float64(writer.count() - first), time.Since(began).Seconds()
	}

	// The order cancels a steady drift.
	var rounds, seconds [2]float64
	for _, points := range []int{0, 1, 1, 0} {
		r, s := measure(func() {
			for range points {
				p.prune([]string{p.usablePoint()})
			}
		})
		rounds[points] += r
		seconds[points] += s
	}
	writer.stop()
	p.deleteInstance()

	rate := rounds[0] / seconds[0]
	lostPerPoint := (rate*seconds[1] - rounds[1]) / 2
	loss := lostPerPoint / (rate * interval.Seconds())
	b.ReportMetric(0, "ns/op")
	b.ReportMetric(rate, "rounds/s")
	b.ReportMetric(100*loss, "%lost")
	if loss >= goal {
		b.Errorf("the writer loses %.1f %% at one point in %v, want under %v %%", 100*loss, interval, 100*goal)
	}
}

const (
	benchmarkPoint   = "benchmark"
	pointCallsAtOnce = 32 // as in the agent
)

// BenchmarkPointFailover compares a forced failover of instances with two disks with the return to their points after it.
// The return may double the time, or take twice as long as the bare calls, whichever is more.
func BenchmarkPointFailover(b *testing.B) {
	var floor time.Duration
	b.Run("floor", func(b *testing.B) {
		_, floor = timePointFailover(b, (*pointLab).bareReturn)
	})
	b.Run("driver", func(b *testing.B) {
		failover, returning := timePointFailover(b, (*pointLab).inspectAndReturn)
		if limit := max(failover, 2*floor); returning > limit {
			b.Errorf("the return takes %v after a failover of %v, want at most %v", returning, failover, limit)
		}
	})
}

// timePointFailover fails instances over, and returns each to its point. Both times need new images, because an image's
// calls get slower with the journal that a lost site no longer consumes.
func timePointFailover(b *testing.B, returnToPoint func(*pointLab) error) (failover, returning time.Duration) {
	b.Helper()
	const id = benchmarkPoint
	n := newNovaLab(newLab(b), busyProgram(b))
	instances := make([]*pointLab, *pointInstances)
	each := func(limit int, do func(*pointLab) error) {
		var calls errgroup.Group
		calls.SetLimit(limit)
		for _, p := range instances {
			calls.Go(func() error { return do(p) })
		}
		n.must(calls.Wait())
	}
	var all []driverhost.Volume
	for i, v := range n.filled(len(instances)) {
		instances[i] = &pointLab{novaLab: n, disks: []driverhost.Volume{diskNamed(uuid.NewString(), ""), v}}
		all = append(all, instances[i].disks...)
	}
	token := n.token()
	each(16, func(p *pointLab) error {
		root := p.disks[0]
		req := driverhost.DisksRequest{Token: token, Instance: instanceOf(root), Names: []string{root.Name}, Label: "first"}
		if err := createDisk(n.vms["default"], root, "booted"); err != nil {
			return err
		}
		_, err := n.replicator().ReplicateDisks(n.leased(), req)
		return err
	})
	n.awaitReplication(all, "at the point")

	// Both disks of each instance change after its point.
	want := n.checksums("default", all)
	each(16, func(p *pointLab) error {
		return patient(func() error {
			prune := driverhost.PruneRequest{Token: p.pointRequest(id).Token, Site: "default"}
			prune.Volumes = []driverhost.PrunedVolume{{Volume: p.disks[0]}, {Volume: p.disks[1]}}
			return errors.Join(p.keeper().PrunePoints(p.leased(), prune), p.keeper().TakePoint(p.leased(), p.pointRequest(id)))
		})
	})
	for _, p := range instances {
		p.awaitVerdict(id)
	}
	n.awaitReplication(all, "after the point")

	n.control("kill a")
	defer n.control("start a")
	began := time.Now()
	n.must(failOverWith(n.leased(), n.driver, n.failoverOf(false, all)))
	failover = time.Since(began)
	n.active = target
	each(pointCallsAtOnce, returnToPoint)
	returning = time.Since(began) - failover
	n.expectAt(target, all, want)

	b.ReportMetric(0, "ns/op")
	b.ReportMetric(failover.Seconds(), "s/without")
	b.ReportMetric((failover + returning).Seconds(), "s/with")
	return failover, returning
}

func (p *pointLab) inspectAndReturn() error {
	found, err := p.keeper().InspectPoint(p.leased(), p.pointRequest(benchmarkPoint))
	if err != nil || !found[0].Changed || !found[1].Changed {
		return errors.Join(fmt.Errorf("got %+v, want two changed disks", found), err)
	}
	return p.keeper().ReturnToPoint(p.leased(), p.returnRequest(benchmarkPoint, "kept-1"))
}

// bareReturn makes only the calls without which no disk can return to a point: a snapshot keeps the newer data,
// a read gets those of the point, and a write puts them back. It knows beforehand which bytes have changed.
func (p *pointLab) bareReturn() error {
	var calls errgroup.Group
	for _, v := range p.disks {
		calls.Go(func() error {
			pool := p.poolAt(p.active, v)
			return onAll(pool, []driverhost.Volume{v}, func(i *ceph.Image) error {
				if _, err := i.CreateSnapshot(pointPrefix + "kept-1"); err != nil {
					return err
				}
				data, err := readAtPoint(pool, v)
				if err != nil {
					return err
				}
				_, err = i.WriteAt(data, 0)
				return errors.Join(err, i.Flush())
			})
		})
	}
	return calls.Wait()
}

func readAtPoint(pool *rados.IOContext, v driverhost.Volume) ([]byte, error) {
	point, err := ceph.OpenImageReadOnly(pool, imageName(v), pointPrefix+benchmarkPoint)
	if err != nil {
		return nil, err
	}
	defer point.Close()
	data := make([]byte, written)
	_, err = point.ReadAt(data, 0)
	return data, err
}
