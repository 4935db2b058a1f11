//go:build ceph

package rbd_test

import (
	"bytes"
	"errors"
	"flag"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/ceph/go-ceph/rados"
	ceph "github.com/ceph/go-ceph/rbd"
	"github.com/google/uuid"
	"golang.org/x/sync/errgroup"

	"github.com/lockstep-storage/lockstep/driverhost"
	"github.com/lockstep-storage/lockstep/driverhost/rbd/internal/native"
)

var (
	pointSamples   = flag.Int("points.samples", 15, "number of points, and of plain snapshots, that BenchmarkPointStall takes")
	pointWindow    = flag.Duration("points.window", 15*time.Second, "length of each of the 16 measurements of BenchmarkPointThroughput")
	pointInstances = flag.Int("points.instances", 100, "number of instances that BenchmarkPointFailover fails over")
)

// BenchmarkPointStall compares a writer's longest wait during a point of four disks with that during a plain snapshot of one.
// Its floor is the wait during the bare snapshots of all four.
func BenchmarkPointStall(b *testing.B) {
	p := newPointLab(newNovaLab(newLab(b), busyProgram(b)), 3)
	goal := 1.5
	if p.program.name == oursWithSnapshots.name {
		goal++ // a write may also wait for a mirror snapshot next to the point
	}
	writer := p.startWriter()
	stallOf := func(sample int, do func()) time.Duration {
		// The monitors commit at most once a second, which decides most of a wait. So all kinds of samples begin
		// at the same delays after a commit, spread evenly over that second. The first pause lets earlier work end.
		time.Sleep(2 * time.Second)
		p.awaitRounds(writer)
		_, err := native.NewSnapshotID(p.a)
		p.must(err)
		time.Sleep(time.Second * time.Duration(sample) / time.Duration(*pointSamples))

		do()
		return p.awaitRounds(writer)
	}

	var plain, bare, points []time.Duration
	for sample := range *pointSamples {
		var id string
		plain = append(plain, stallOf(sample, p.takePlainSnapshot))
		bare = append(bare, stallOf(sample, p.takeBareSnapshots))
		points = append(points, stallOf(sample, func() { id = p.take() }))
		p.awaitVerdict(id)
		p.prune([]string{id})
	}
	writer.stop()
	p.deleteInstance()

	b.Logf("plain snapshots: %v\nbare points: %v\npoints: %v", plain, bare, points)
	b.ReportMetric(0, "ns/op")
	b.ReportMetric(medianOf(plain).Seconds(), "s/snapshot")
	b.ReportMetric(medianOf(bare).Seconds(), "s/floor")
	b.ReportMetric(medianOf(points).Seconds(), "s/point")
	if medianOf(points).Seconds() > goal*medianOf(plain).Seconds() {
		b.Errorf("a point stalls writes for %v, want at most %v times the %v of a plain snapshot; the floor is %v",
			medianOf(points), goal, medianOf(plain), medianOf(bare))
	}
}

// takeBareSnapshots takes a snapshot of all disks at once, but not of one moment.
func (p *pointLab) takeBareSnapshots() {
	p.Helper()
	id := uuid.NewString()
	p.must(eachOf(p.disks, len(p.disks), func(v driverhost.Volume) error { return p.bareSnapshot(p.poolAt(p.active, v), v, id) }))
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

	// The order cancels a steady drift. The windows are short, because a machine's speed varies by more than a point costs.
	order := slices.Repeat([]int{0, 1, 1, 0}, 4)
	var rounds, seconds [2]float64
	for _, points := range order {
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
	lostPerPoint := (rate*seconds[1] - rounds[1]) / float64(len(order)/2)
	loss := lostPerPoint / (rate * interval.Seconds())
	b.ReportMetric(0, "ns/op")
	b.ReportMetric(rate, "rounds/s")
	b.ReportMetric(100*loss, "%lost")
	if loss >= goal {
		b.Errorf("the writer loses %.1f %% at one point in %v, want under %v %%", 100*loss, interval, 100*goal)
	}
}

const (
	benchmarkPoint = "benchmark"

	// The agent begins with firstReturns at a time, and doubles that each second up to pointCallsAtOnce.
	firstReturns     = 4
	pointCallsAtOnce = 32
)

// failoverCalls are the two steps of a forced failover with points.
type failoverCalls struct {
	promote       func(*novaLab, []driverhost.Volume) error
	returnToPoint func(*pointLab) error
}

// failoverTimes count from the begin of a failover. Without points, all instances are usable once they are promoted.
type failoverTimes struct{ promoted, first, last time.Duration }

// BenchmarkPointFailover times a forced failover of instances with two changed disks, and their returns to a point
// after it. Its floor is the same with only the calls of librbd that are needed.
func BenchmarkPointFailover(b *testing.B) {
	var floor failoverTimes
	b.Run("floor", func(b *testing.B) {
		floor = timePointFailover(b, failoverCalls{barePromotion, (*pointLab).bareReturn})
	})
	b.Run("driver", func(b *testing.B) {
		promote := func(n *novaLab, all []driverhost.Volume) error {
			return failOverWith(n.leased(), n.driver, n.failoverOf(false, all))
		}
		got := timePointFailover(b, failoverCalls{promote, (*pointLab).inspectAndReturn})

		expectWithin := func(what string, took time.Duration, factor float64, baseline time.Duration) {
			if baseline > 0 && took.Seconds() > factor*baseline.Seconds() {
				b.Errorf("%s after %v, want at most %v times %v", what, took, factor, baseline)
			}
		}
		expectWithin("the images are promoted", got.promoted, 1.2, floor.promoted)
		expectWithin("the first instance is usable", got.first, 1.2, got.promoted)
		expectWithin("the last instance is usable", got.last, 2, got.promoted)
	})
}

// timePointFailover fails instances over, and returns each to its point. Each run needs new images, because an image's
// calls get slower with the journal that a lost site no longer consumes.
func timePointFailover(b *testing.B, calls failoverCalls) (times failoverTimes) {
	b.Helper()
	n := newNovaLab(newLab(b), busyProgram(b))
	instances := n.instancesWithPoints(*pointInstances)
	var all []driverhost.Volume
	for _, p := range instances {
		all = append(all, p.disks...)
	}
	want := n.checksums("default", all)
	n.changeAll(instances, "after the point")
	n.control("kill a")
	defer n.control("start a")

	// The agent keeps asking for the sites, so its driver knows of the loss before a failover begins.
	for range 2 {
		_, err := n.driver.Sites(n.leased())
		n.must(err)
	}

	// Unlike times, the requests and the processor time of each instance do not depend on other load.
	conn, _ := n.connection("b")
	measure := func(step string, do func()) {
		requests := n.workOfOSD(conn).Requests
		processor := n.processorTime()
		do()
		processor = n.processorTime() - processor
		requests = n.workOfOSD(conn).Requests - requests
		b.Logf("%s of one instance: %d OSD requests, %v of CPU time", step, requests/len(instances), processor/time.Duration(len(instances)))
	}
	measure("promotion", func() {
		began := time.Now()
		n.must(calls.promote(n, all))
		times.promoted = time.Since(began)
	})
	n.active = target
	measure("return", func() {
		began := time.Now()
		noteFirst := sync.OnceFunc(func() { times.first = times.promoted + time.Since(began) })
		n.must(returnAsTheAgent(instances, func(p *pointLab) error {
			defer noteFirst()
			return calls.returnToPoint(p)
		}))
		times.last = times.promoted + time.Since(began)
	})
	n.expectAt(target, all, want)

	b.Logf("promoted after %v, first instance usable after %v, last after %v", times.promoted, times.first, times.last)
	b.ReportMetric(0, "ns/op")
	b.ReportMetric(times.promoted.Seconds(), "s/promoted")
	b.ReportMetric(times.first.Seconds(), "s/first")
	b.ReportMetric(times.last.Seconds(), "s/last")
	return times
}

// returnAsTheAgent calls do for the instances in their order, with as many at a time as one member would.
func returnAsTheAgent(instances []*pointLab, do func(*pointLab) error) error {
	var calls errgroup.Group
	ended := make(chan struct{}, len(instances))
	doubling := time.Tick(time.Second)
	slots := firstReturns
	running := 0
	for _, p := range instances {
		for running >= slots {
			select {
			case <-ended:
				running--
			case <-doubling:
				slots = min(2*slots, pointCallsAtOnce)
			}
		}
		running++
		calls.Go(func() error {
			defer func() { ended <- struct{}{} }()
			return do(p)
		})
	}
	return calls.Wait()
}

func eachOf[T any](all []T, atOnce int, do func(T) error) error {
	var calls errgroup.Group
	calls.SetLimit(atOnce)
	for _, one := range all {
		calls.Go(func() error { return do(one) })
	}
	return calls.Wait()
}

// instancesWithPoints creates instances with a root disk, a volume, and a usable [benchmarkPoint].
func (n *novaLab) instancesWithPoints(count int) (instances []*pointLab) {
	n.Helper()
	for _, v := range volumes(count) {
		instances = append(instances, &pointLab{novaLab: n, disks: []driverhost.Volume{diskNamed(uuid.NewString(), ""), v}})
	}
	token := n.token()
	n.must(eachOf(instances, pointCallsAtOnce, func(p *pointLab) error {
		root := p.disks[0]
		if err := createImage(n.vms["default"], root.Name, diskBytes); err != nil {
			return err
		}
		disks := driverhost.DisksRequest{Token: token, Instance: instanceOf(root), Names: []string{root.Name}, Label: "first"}
		_, diskErr := n.replicator().ReplicateDisks(n.leased(), disks)
		_, volumeErr := n.driver.CreateVolume(n.leased(), driverhost.VolumeRequest{Token: token, Volume: p.disks[1]})
		return errors.Join(diskErr, volumeErr)
	}))
	n.changeAll(instances, "at the point")

	n.must(eachOf(instances, pointCallsAtOnce/2, func(p *pointLab) error {
		return patient(func() error {
			prune := driverhost.PruneRequest{Token: token, Site: "default"}
			prune.Volumes = []driverhost.PrunedVolume{{Volume: p.disks[0]}, {Volume: p.disks[1]}}
			return errors.Join(p.keeper().PrunePoints(p.leased(), prune), p.keeper().TakePoint(p.leased(), p.pointRequest(benchmarkPoint)))
		})
	}))
	for _, p := range instances {
		p.awaitVerdict(benchmarkPoint)
	}
	return instances
}

// changeAll writes to each disk of the instances, and waits until the target has that.
func (n *novaLab) changeAll(instances []*pointLab, text string) {
	n.Helper()
	var all []driverhost.Volume
	for _, p := range instances {
		all = append(all, p.disks...)
	}
	n.must(eachOf(all, pointCallsAtOnce, func(v driverhost.Volume) error {
		return onAll(n.poolAt("default", v), []driverhost.Volume{v}, func(i *ceph.Image) error {
			_, err := i.WriteAt(bytes.Repeat([]byte(text+v.ID), written/len(v.ID))[:written], 0)
			return errors.Join(err, i.Flush(), i.SetMetadata("sent", text), n.sendOne(i))
		})
	}))
	n.eventually(10*time.Minute, "arrived: "+text, func() error {
		for ; len(all) > 0; all = all[1:] {
			if err := hasSentMark(n.poolAt(target, all[0]), all[0], text); err != nil {
				return err
			}
		}
		return nil
	})
}

// processorTime returns the processor time of the test's process, and of the driver processes that it has started.
func (l *lab) processorTime() (total time.Duration) {
	l.Helper()
	const tick = 10 * time.Millisecond
	all, err := filepath.Glob("/proc/[0-9]*/stat")
	l.check(err)
	own := strconv.Itoa(os.Getpid())
	for _, path := range all {
		stat, err := os.ReadFile(path)
		if err != nil {
			continue // the process has ended
		}
		fields := strings.Fields(string(stat[bytes.LastIndexByte(stat, ')')+1:])) // they begin with the state
		if parent := fields[1]; parent != own && filepath.Base(filepath.Dir(path)) != own {
			continue
		}
		for _, field := range fields[11:13] { // in user mode, and in the kernel
			ticks, err := strconv.Atoi(field)
			l.check(err)
			total += time.Duration(ticks) * tick
		}
	}
	return total
}

// barePromotion makes only the calls without which an image may stay read-only. See [lab.floor].
func barePromotion(n *novaLab, all []driverhost.Volume) error {
	const atOnce = 64 // as in the driver
	conn, _ := n.connection("b")
	pools := []string{"volumes", novaPool}
	return eachOf(pools, len(pools), func(name string) error {
		pool, err := conn.OpenIOContext(name)
		if err != nil {
			return err
		}
		defer pool.Destroy()
		own := slices.DeleteFunc(slices.Clone(all), func(v driverhost.Volume) bool { return poolOf(v) != name })
		if err := cutOffOwners(conn, pool, own); err != nil {
			return err
		}
		return eachOf(own, atOnce, func(v driverhost.Volume) error { return promoteAndLock(pool, imageName(v), true) })
	})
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
