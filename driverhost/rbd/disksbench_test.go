//go:build ceph

package rbd_test

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"slices"
	"sync"
	"testing"
	"time"

	ceph "github.com/ceph/go-ceph/rbd"
	"github.com/google/uuid"
	"golang.org/x/sync/errgroup"

	"github.com/lockstep-storage/lockstep/driverhost"
)

var diskCount = flag.Int("busy.disks", 1000, "number of Nova's disks, and of volumes, that BenchmarkDisks compares")

// The intervals of an idle agent.
const (
	measureEvery   = 2 * time.Second
	listDisksEvery = 10 * time.Second
)

// poolCost is what some replicated images cost.
type poolCost struct {
	idleRequests float64 // a second
	failover     time.Duration
}

// BenchmarkDisks compares Nova's disks with as many volumes of a backend without nova_pool. Each gets new
// clusters. Only Nova can give disks to an agent, so the benchmark makes one member's calls of the driver itself.
func BenchmarkDisks(b *testing.B) {
	const goal = 1.5
	var costs []poolCost
	for _, kind := range []string{"volumes", "disks"} {
		b.Run(fmt.Sprint(kind, "=", *diskCount), func(b *testing.B) {
			cost := measurePool(b, kind)
			b.ReportMetric(0, "ns/op")
			b.ReportMetric(cost.idleRequests, "requests/s")
			b.ReportMetric(cost.failover.Seconds(), "s/failover")
			costs = append(costs, cost)
		})
	}
	if len(costs) != 2 {
		b.Fatalf("got %d measurements, want one for each kind", len(costs))
	}
	volumes := costs[0]
	disks := costs[1]
	if disks.idleRequests > goal*volumes.idleRequests {
		b.Errorf("disks cost %.1f requests a second, want at most %v times the %.1f of volumes", disks.idleRequests, goal, volumes.idleRequests)
	}
	if disks.failover.Seconds() > goal*volumes.failover.Seconds() {
		b.Errorf("disks fail over in %v, want at most %v times the %v of volumes", disks.failover, goal, volumes.failover)
	}
}

// measuredPool is one half of the benchmark.
type measuredPool struct {
	*novaLab

	busy   *busyLab // without nodes
	images []driverhost.Volume
}

func measurePool(b *testing.B, kind string) (cost poolCost) {
	watchdog := startWatchdog(b)
	l := startDefaultPair(b)
	m := &measuredPool{busy: &busyLab{nodes: &nodes{lab: l}, watchdog: watchdog}}
	if kind == "disks" {
		m.novaLab = newNovaLab(l, busyProgram(b))
		m.createDisks()
	} else {
		p := busyProgram(b)
		m.novaLab = &novaLab{drilled: &drilled{lab: l, program: p, driver: l.open(p, "default"), a: l.client("a"), b: l.client("b")}, active: "default"}
		m.createVolumes()
	}
	m.awaitWrites()
	want := m.checksums("default", m.images)

	stop := m.actAsIdleAgent()
	m.busy.await("replication measured", m.countUnmeasured)
	cost.idleRequests = m.busy.requestRate(kind)
	stop()

	m.control("kill a")
	began := time.Now()
	m.must(failOverWith(m.leased(), m.driver, m.failoverOf(false, m.images)))
	m.follow()
	cost.failover = time.Since(began)
	m.busy.progressf("%s: the failover took %v", kind, cost.failover.Round(time.Millisecond))

	// The time counts only if every image has its data and accepts writes.
	m.expectAt(target, m.images, want)
	m.forEach(func(v driverhost.Volume) error { return m.writeBlock(v, "after the failover") })
	return cost
}

func (m *measuredPool) forEach(do func(driverhost.Volume) error) {
	var workers errgroup.Group
	workers.SetLimit(8)
	for _, v := range m.images {
		workers.Go(func() error {
			m.busy.watchdog.Reset(2 * stallLimit)
			return do(v)
		})
	}
	m.must(workers.Wait())
}

func (m *measuredPool) createVolumes() {
	m.images = volumes(*diskCount)
	token := m.token()
	m.forEach(func(v driverhost.Volume) error {
		_, err := m.driver.CreateVolume(m.leased(), driverhost.VolumeRequest{Token: token, Volume: v})
		return errors.Join(err, m.writeBlock(v, "before the failover"))
	})
}

// createDisks gives the disks the size of the volumes.
func (m *measuredPool) createDisks() {
	for range *diskCount {
		m.images = append(m.images, diskNamed(uuid.NewString(), ""))
	}
	token := m.token()
	m.forEach(func(v driverhost.Volume) error {
		if err := createImage(m.vms["default"], v.Name, 1<<30); err != nil {
			return err
		}
		req := driverhost.DisksRequest{Token: token, Instance: instanceOf(v), Names: []string{v.Name}, Label: "first"}
		_, err := m.replicator().ReplicateDisks(m.leased(), req)
		return errors.Join(err, m.writeBlock(v, "before the failover"))
	})
}

// writeBlock writes a few bytes at the active site, and then the text as metadata, which arrive after them.
func (m *measuredPool) writeBlock(v driverhost.Volume, text string) error {
	return onAll(m.poolAt(m.active, v), []driverhost.Volume{v}, func(i *ceph.Image) error {
		_, err := i.WriteAt([]byte(text+v.ID), 0)
		return errors.Join(err, i.Flush(), i.SetMetadata("sent", text), m.sendOne(i))
	})
}

// awaitWrites looks at the images in rotation. rbd-mirror needs the processor, so a look ends after a few late ones.
func (m *measuredPool) awaitWrites() {
	const lateAtMost = 40
	pending := slices.Clone(m.images)
	m.busy.await("writes replicated", func() (left int, example string) {
		var late []driverhost.Volume
		for ; len(pending) > 0 && len(late) < lateAtMost; pending = pending[1:] {
			if v := pending[0]; hasSentMark(m.poolAt(target, v), v, "before the failover") != nil {
				late = append(late, v)
				example = imageName(v)
			}
		}
		pending = append(pending, late...)
		return len(pending), example
	})
}

// countUnmeasured keeps a driver that monitors nothing from passing as cheap.
func (m *measuredPool) countUnmeasured() (left int, example string) {
	stats, err := m.driver.Stats(m.leased())
	m.must(err)
	left = len(m.images)
	for _, replica := range stats.Replicas {
		if replica.State == driverhost.ReplicaReplicating {
			left--
		} else {
			example = fmt.Sprintf("%+v", replica)
		}
	}
	return left, example
}

// actAsIdleAgent makes the periodic calls of a member. A call that fails would be too cheap, and fails the benchmark.
func (m *measuredPool) actAsIdleAgent() (stop func()) {
	ctx := m.leased()
	running, cancel := context.WithCancel(ctx)
	var loops sync.WaitGroup
	repeat := func(every time.Duration, call func() error) {
		loops.Go(func() {
			for tick := time.Tick(every); running.Err() == nil; {
				if err := call(); err != nil {
					m.Error(err)
					return
				}
				select {
				case <-tick:
				case <-running.Done():
				}
			}
		})
	}
	tend := driverhost.TendRequest{Token: m.token(), RPOTarget: 5 * time.Minute}
	repeat(measureEvery, func() error {
		_, err := m.driver.Stats(ctx)
		return err
	})
	repeat(measureEvery, func() error {
		_, err := m.driver.Sites(ctx)
		return err
	})
	repeat(measureEvery, func() error { return m.keeper().Tend(ctx, tend) })
	if m.driver.Capabilities().Disks {
		repeat(listDisksEvery, func() error {
			_, err := m.replicator().ListDisks(ctx, driverhost.DisksRequest{})
			return err
		})
	}
	stop = func() {
		cancel()
		loops.Wait()
	}
	m.Cleanup(stop)
	return stop
}
