package worker_test

import (
	"cmp"
	"context"
	"fmt"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/lockstep-storage/lockstep/driverhost"
	"github.com/lockstep-storage/lockstep/driverhost/worker"
	"github.com/lockstep-storage/lockstep/fsm"
)

// busyCloud has many instances with two disks, which always change. Its storage is infinitely fast, except that
// each call waits for a commit of the monitors, as Ceph's do.
type busyCloud struct {
	*pointStorage

	db *database

	behaviourMu sync.Mutex
	takeTime    time.Duration
	pruneTime   time.Duration
	fails       func(volume string) bool
	failedAt    []time.Time
}

func newBusyCloud(tb testing.TB, instances int, policy fsm.PointPolicy) *busyCloud {
	tb.Helper()
	c := &busyCloud{pointStorage: newPointStorage(), takeTime: time.Second, pruneTime: time.Second}
	db := &database{storage: c.pointStorage}
	db.node = start(newWorld(tb), c.driver, func(cfg *worker.Config, svc *worker.Service) {
		cfg.StatsEvery = 2 * time.Second
		svc.Open = opener(c.driver, c)
		svc.Targets = []string{"site-b"}
	})
	c.db = db
	db.lease.grant()
	synctest.Wait()
	db.must(fsm.FinalizeFormat{Format: fsm.Format}, fsm.SetClusterDisabled{Cluster: clusterName}, fsm.SetPointPolicy{Cluster: clusterName, Policy: policy})
	for i := range 2 * instances {
		db.must(fsm.CreateVolume{Volume: fsm.Volume{ID: fmt.Sprint("v", i), ProjectID: fmt.Sprint("p", i), Size: 1, Host: hostName, Replicated: true}})
	}
	synctest.Wait()
	for i := range 2 * instances {
		id := fmt.Sprint("v", i)
		db.must(fsm.CreateAttachment{Attachment: fsm.Attachment{ID: id, VolumeID: id, Instance: fmt.Sprint("i", i/2), Status: fsm.AttachAttached}})
	}
	return c
}

func (c *busyCloud) behaves(change func()) {
	c.behaviourMu.Lock()
	defer c.behaviourMu.Unlock()
	change()
}

func waitOrCancel(ctx context.Context, span time.Duration) error {
	select {
	case <-time.After(span):
	case <-ctx.Done():
	}
	return ctx.Err()
}

func (c *busyCloud) TakePoint(ctx context.Context, req driverhost.PointRequest) (err error) {
	var span time.Duration
	c.behaves(func() {
		span = c.takeTime
		if c.fails != nil && c.fails(req.Volumes[0].ID) {
			c.failedAt = append(c.failedAt, time.Now())
			err = errBroken
		}
	})
	if err := cmp.Or(waitOrCancel(ctx, span), err); err != nil {
		return err
	}
	return c.pointStorage.TakePoint(ctx, req)
}

func (c *busyCloud) PrunePoints(ctx context.Context, req driverhost.PruneRequest) error {
	var span time.Duration
	c.behaves(func() { span = c.pruneTime })
	if err := waitOrCancel(ctx, span); err != nil {
		return err
	}
	return c.pointStorage.PrunePoints(ctx, req)
}

// disksPerSecond measures how many disks get a point.
func (c *busyCloud) disksPerSecond(span time.Duration) float64 {
	before := c.db.snapshots()
	time.Sleep(span)
	return float64(c.db.snapshots()-before) / span.Seconds()
}

func (c *busyCloud) achieved() (time.Duration, fsm.PointLimit) {
	s := c.db.Applied()
	return s.AchievedPointInterval(clusterName, s.PointPaceOf(clusterName, nil))
}

// wantPace checks what limits the points, and that they come as often as the log says.
func (c *busyCloud) wantPace(disks int, want fsm.PointLimit) {
	c.db.tb.Helper()
	interval, limit := c.achieved()
	measured := time.Duration(float64(disks) / c.disksPerSecond(2*interval) * float64(time.Second))
	if limit != want || (measured-interval).Abs() > interval/5 {
		c.db.tb.Errorf("the log has the interval %v and the limit %q; want %v and %q", interval, limit, measured, want)
	}
}

func (c *busyCloud) mostPointsOfADisk() (most int) {
	c.locked(func() {
		for _, disk := range c.disks {
			most = max(most, len(disk.now().points))
		}
	})
	return most
}

func TestAHigherRateBringsMorePoints(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c := newBusyCloud(t, 320, fsm.PointPolicy{Interval: 10 * time.Second})
		time.Sleep(40 * time.Second)
		c.wantPace(640, fsm.LimitRate)

		c.db.must(fsm.SetPointPolicy{Cluster: clusterName, Policy: fsm.PointPolicy{Interval: 10 * time.Second, Rate: 80}})
		time.Sleep(10 * time.Second)
		c.wantPace(640, "")
		if most := c.mostPointsOfADisk(); most > 2 {
			t.Errorf("a disk has %d points", most)
		}
	})
}

func TestAHighRateFitsIntoTheLog(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c := newBusyCloud(t, 520, fsm.PointPolicy{Rate: 700})
		time.Sleep(10 * time.Second)
		if taken := c.db.snapshots(); taken != 1040 {
			t.Errorf("%d of 1040 disks have a point", taken)
		}
	})
}

func TestTheLogHasThePaceThatTheStorageAllows(t *testing.T) {
	t.Parallel()
	for limit, change := range map[fsm.PointLimit]func(*busyCloud){
		fsm.LimitRate:        func(c *busyCloud) { c.locked(func() { c.snapshotsEach = 3 }) },
		fsm.LimitSlowStorage: func(c *busyCloud) { c.behaves(func() { c.takeTime = 12 * time.Second }) },
		fsm.LimitTrimBacklog: func(c *busyCloud) { c.locked(func() { c.trimBacklog = 5000 }) },
	} {
		bubble(t, string(limit), func(t *testing.T) {
			c := newBusyCloud(t, 100, fsm.PointPolicy{Interval: 15 * time.Second})
			change(c)
			time.Sleep(time.Minute)
			c.wantPace(200, limit)

			c.behaves(func() { c.takeTime = time.Second })
			c.locked(func() {
				c.snapshotsEach = 1
				c.trimBacklog = 900
			})
			time.Sleep(2 * time.Minute)
			c.wantPace(200, "")
		})
	}
}

func TestPointsSlowDownWhileMostOfThemFail(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c := newBusyCloud(t, 150, fsm.PointPolicy{Interval: 20 * time.Second})
		time.Sleep(20 * time.Second)
		c.behaves(func() { c.fails = func(string) bool { return true } })
		time.Sleep(40 * time.Second)
		c.behaves(func() { c.failedAt = nil })
		time.Sleep(20 * time.Second)
		c.behaves(func() {
			if _, limit := c.achieved(); limit != fsm.LimitFailures || len(c.failedAt) > 200/4 {
				t.Errorf("%d attempts of the 200 that the rate allows, with the limit %q", len(c.failedAt), limit)
			}
			c.fails = nil
		})
		time.Sleep(2 * time.Minute)
		c.wantPace(300, "")
	})
}

func TestInstancesThatAlwaysFailSlowNoOthersAndRetryApart(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c := newBusyCloud(t, 50, fsm.PointPolicy{Interval: 30 * time.Second})
		c.behaves(func() { c.fails = func(volume string) bool { return strings.HasSuffix(volume, "0") } })
		time.Sleep(2 * time.Minute)
		c.behaves(func() { c.failedAt = nil })
		c.wantPace(80, "")

		c.behaves(func() {
			moments := map[time.Time]bool{}
			for _, at := range c.failedAt {
				moments[at] = true
			}
			if len(moments) < len(c.failedAt)/3 {
				t.Errorf("%d retries came at only %d moments", len(c.failedAt), len(moments))
			}
		})
	})
}

func TestG27_SlowPruningDelaysNoOtherPointAndRemovesNoNewOne(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c := newBusyCloud(t, 100, fsm.PointPolicy{Interval: 30 * time.Second})
		time.Sleep(30 * time.Second)
		c.behaves(func() { c.pruneTime = 10 * time.Second })
		c.wantPace(200, "")

		// A removal now outlasts the interval.
		c.behaves(func() { c.pruneTime = 50 * time.Second })
		for range 18 {
			time.Sleep(10 * time.Second)
			synctest.Wait()
			for h := range c.db.Applied().PointHistories(clusterName) {
				for _, p := range h.Points {
					if _, has := c.db.disk(p.Disks[0].VolumeID).points[p.ID]; !has && !p.IsUntaken() {
						t.Fatalf("the storage lacks the point %+v", p)
					}
				}
			}
		}
	})
}
