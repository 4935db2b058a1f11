//go:build ceph

package rbd_test

import (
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
// inspects nothing beforehand. The floor is what librbd sends for the snapshots alone. The goal is not reached in
// either mode: see docs/performance.md.
func BenchmarkPointRequests(b *testing.B) {
	const goal = 1.0 / 3
	current := busyProgram(b)
	previous := current
	previous.path += "-previous"

	baseline, _ := measurePointCost(b, previous)
	baseline.inspect = 0
	cost, floor := measurePointCost(b, current)

	b.Logf("requests for each disk: %+v, and %+v with the baseline; the floor is %.0f", cost, baseline, floor)
	b.ReportMetric(0, "ns/op")
	b.ReportMetric(floor, "floor-requests/disk")
	b.ReportMetric(baseline.total(), "previous-requests/disk")
	b.ReportMetric(cost.total(), "requests/disk")
	if limit := goal * baseline.total(); cost.total() > limit {
		b.Errorf("a point takes %.0f requests for each disk, want at most %.0f; librbd's snapshots alone take %.0f", cost.total(), limit, floor)
	}
}

// measurePointCost returns the median of several points of an instance with two changed disks, and the
// least requests of the bare snapshots.
func measurePointCost(b *testing.B, driver program) (_ pointCost, floor float64) {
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
	floor = min(p.bareSnapshots(), p.bareSnapshots())
	p.prune(nil)
	writer.stop()
	p.deleteInstance()

	b.Logf("%s: %+v", driver.path, costs)
	slices.SortFunc(costs, func(x, y pointCost) int { return int(x.total() - y.total()) })
	return costs[samples/2], floor
}

// bareSnapshots makes only the calls of librbd without which no disk gets a point, and returns their requests.
func (p *pointLab) bareSnapshots() float64 {
	conn, err := rados.NewConnWithUser("lockstep") // requestCounters finds its socket
	p.must(err)
	defer conn.Shutdown()
	p.must(conn.ReadConfigFile(filepath.Join(p.dir, "a", "ceph.conf")))
	p.must(conn.Connect())

	return p.requestsOf(func() {
		for _, v := range p.disks {
			pool, err := conn.OpenIOContext(poolOf(v))
			p.must(err)
			p.must(onAll(pool, []driverhost.Volume{v}, func(i *ceph.Image) error {
				p.must(p.sendOne(i))
				_, err := native.CreateSnapshotAsOwner(pool, i, pointPrefix+uuid.NewString())
				return errors.Join(err, p.sendOne(i))
			}))
		}
	})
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
