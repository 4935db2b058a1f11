//go:build ceph

package rbd_test

import (
	"cmp"
	"errors"
	"fmt"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"github.com/ceph/go-ceph/rados"
	ceph "github.com/ceph/go-ceph/rbd"
	"github.com/google/uuid"

	"github.com/lockstep-storage/lockstep/driverhost"
	"github.com/lockstep-storage/lockstep/driverhost/rbd/internal/native"
)

// pointCost is how many requests a driver sends to the OSDs of both sites for one disk of one point.
type pointCost struct{ inspect, take, earlyCheck, check, prune float64 }

func (c pointCost) total() float64 { return c.inspect + c.take + c.earlyCheck + c.check + c.prune }

// BenchmarkPointRequests compares the requests for one point of a running guest with those of release 0.7.0, which
// inspects nothing beforehand. The floor is what the bare calls of librbd send. The goal is below that in
// both modes: see docs/performance.md.
func BenchmarkPointRequests(b *testing.B) {
	const goal = 1.0 / 3
	current := busyProgram(b)
	previous := current
	previous.path += "-previous"

	baseline, _ := measurePointCost(b, previous)
	baseline.inspect = 0
	cost, floor := measurePointCost(b, current)

	b.Logf("requests for each disk: %+v, and %+v with the baseline; the floor is %+v", cost, baseline, floor)
	b.ReportMetric(0, "ns/op")
	b.ReportMetric(floor.total(), "floor-requests/disk")
	b.ReportMetric(baseline.total(), "previous-requests/disk")
	b.ReportMetric(cost.total(), "requests/disk")
	if limit := goal * baseline.total(); cost.total() > limit {
		b.Errorf("a point takes %.0f requests for each disk, want at most %.0f; the bare calls take %.0f", cost.total(), limit, floor.total())
	}
}

// measurePointCost returns the median of several points of an instance with two changed disks, and the
// lower of two with the bare calls.
func measurePointCost(b *testing.B, driver program) (_, floor pointCost) {
	const samples = 3
	l := newLab(b)
	l.separateAdminSockets()
	p := newPointLab(newNovaLab(l, driver), 1)
	defer p.driver.Close()
	writer := p.startWriter()
	kept := []string{p.usablePoint(), p.usablePoint()}

	var costs []pointCost
	for range samples {
		var cost pointCost
		var id string
		p.awaitRounds(writer)
		cost.inspect = p.requestsOf(func() { p.expectChanged(kept[1], "cc") })
		cost.take = p.requestsOf(func() { id = p.take() })

		// The agent asks at once, and then until the point has arrived. Only the first and the last call count,
		// because the number of the others depends on the link.
		resume := p.stall("b", "mirror", time.Minute)
		cost.earlyCheck = p.requestsOf(func() {
			_, err := p.keeper().CheckPoint(p.leased(), p.pointRequest(id))
			p.must(err)
		})
		resume()
		p.eventually(3*time.Minute, "point usable", func() (err error) {
			var check driverhost.PointCheck
			cost.check = p.requestsOf(func() { check, err = p.keeper().CheckPoint(p.leased(), p.pointRequest(id)) })
			if err == nil && !check.Usable {
				return fmt.Errorf("got %+v", check)
			}
			return err
		})

		kept = []string{kept[1], id}
		cost.prune = p.requestsOf(func() { p.prune(kept) })
		costs = append(costs, cost)
	}
	byTotal := func(x, y pointCost) int { return cmp.Compare(x.total(), y.total()) }
	floor = slices.MinFunc([]pointCost{p.barePoint(), p.barePoint()}, byTotal)
	p.prune(nil)
	writer.stop()
	p.deleteInstance()

	b.Logf("%s: %+v", driver.path, costs)
	slices.SortFunc(costs, byTotal)
	return costs[samples/2], floor
}

// barePoint makes only the calls of librbd that take a point, read it at both sites, and remove it. It knows
// beforehand what has changed, and when the point has arrived. Nor does it keep the disks at one moment.
func (p *pointLab) barePoint() (cost pointCost) {
	id := uuid.NewString()
	source := p.countedConnection("a")
	defer source.Shutdown()
	replica := p.countedConnection("b")
	defer replica.Shutdown()
	requestsAt := func(conn *rados.Conn, do func(*rados.IOContext, driverhost.Volume) error) float64 {
		return p.requestsOf(func() {
			for _, v := range p.disks {
				pool, err := conn.OpenIOContext(poolOf(v))
				p.must(err)
				p.must(do(pool, v))
			}
		})
	}

	cost.take = requestsAt(source, func(pool *rados.IOContext, v driverhost.Volume) error { return p.bareSnapshot(pool, v, id) })

	p.awaitVerdict(id)
	read := func(pool *rados.IOContext, v driverhost.Volume) error {
		point, err := ceph.OpenImageReadOnly(pool, imageName(v), pointPrefix+id)
		if err != nil {
			return err
		}
		_, err = point.ReadAt(make([]byte, 8), recordAt)
		return errors.Join(err, point.Close())
	}
	cost.check = requestsAt(source, read) + requestsAt(replica, read)

	cost.prune = requestsAt(source, func(pool *rados.IOContext, v driverhost.Volume) error {
		return onAll(pool, []driverhost.Volume{v}, func(i *ceph.Image) error { return i.GetSnapshot(pointPrefix + id).Remove() })
	})
	return cost
}

// bareSnapshot makes only the calls of librbd without which a disk's snapshot is not replicated exactly.
func (p *pointLab) bareSnapshot(pool *rados.IOContext, v driverhost.Volume, id string) error {
	return onAll(pool, []driverhost.Volume{v}, func(i *ceph.Image) error {
		if err := p.sendOne(i); err != nil {
			return err
		}
		_, err := native.CreateSnapshotAsOwner(pool, i, pointPrefix+id)
		return errors.Join(err, p.sendOne(i))
	})
}

// countedConnection connects to a site as the drivers' user, so that requestCounters finds its socket.
func (p *pointLab) countedConnection(site string) *rados.Conn {
	conn, err := rados.NewConnWithUser("lockstep")
	p.must(err)
	p.must(conn.ReadConfigFile(filepath.Join(p.dir, site, "ceph.conf")))
	p.must(conn.Connect())
	return conn
}

// requestsOf returns how many requests the drivers send for each disk while do runs.
func (p *pointLab) requestsOf(do func()) float64 {
	before := p.requestCounters()
	do()
	total := 0
	for socket, requests := range p.requestCounters() {
		total += requests - before[socket]
	}
	return float64(total) / float64(len(p.disks))
}
