package worker_test

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/lockstep-storage/lockstep/driverhost/worker"
	"github.com/lockstep-storage/lockstep/fsm"
)

// database is the instance db on a member. It writes each record to its disks in their order.
type database struct {
	*node

	storage   *pointStorage
	attached  []string
	last      int // record
	failovers int
	peers     map[string]*node // further members, by host
}

func (db *database) live() map[string]bool {
	live := map[string]bool{hostName: true}
	for host := range db.peers {
		live[host] = true
	}
	return live
}

// runningDatabase returns an instance with the disks a and b, of which a replicates more slowly.
func runningDatabase(t *testing.T) *database {
	t.Helper()
	db := &database{node: &node{world: newWorld(t), stop: func() {}}, storage: newPointStorage()}
	db.storage.findsIdle = true
	db.restart()
	db.must(fsm.FinalizeFormat{Format: fsm.Format})
	db.attach("a")
	db.attach("b")
	db.delays("a", 20*time.Second)
	return db
}

func (db *database) restart() {
	db.stop()
	db.node = start(db.world, db.storage.driver, func(cfg *worker.Config, svc *worker.Service) {
		cfg.StatsEvery = 2 * time.Second
		svc.Open = opener(db.storage.driver, db.storage)
		svc.Targets = []string{"site-b"}
	})
	db.lease.grant()
	synctest.Wait()
}

func (db *database) attach(id string) {
	if db.volume(id).ID == "" {
		db.must(fsm.SetClusterDisabled{Cluster: clusterName})
		db.must(fsm.CreateVolume{Volume: fsm.Volume{ID: id, ProjectID: "p", Size: 1, Host: hostName, Replicated: true}})
		synctest.Wait()
	}
	db.must(fsm.CreateAttachment{Attachment: fsm.Attachment{ID: id, VolumeID: id, Instance: "db", Status: fsm.AttachAttached}})
	db.attached = append(db.attached, id)
}

func (db *database) delays(id string, delay time.Duration) {
	db.storage.locked(func() { db.storage.disks[id].delay = delay })
}

// writes writes a record each second to some disks, or to all.
func (db *database) writes(span time.Duration, ids ...string) {
	if len(ids) == 0 {
		ids = db.attached
	}
	for range span / time.Second {
		db.last++
		db.storage.locked(func() {
			for _, id := range ids {
				db.storage.disks[id].change(func(disk *image) { disk.record = db.last })
			}
		})
		time.Sleep(time.Second)
	}
	synctest.Wait()
}

func (db *database) disk(id string) (disk image) {
	db.storage.locked(func() { disk = db.storage.disks[id].now() })
	return disk
}

func (db *database) records() (a, b int) { return db.disk("a").record, db.disk("b").record }

func (db *database) history() fsm.PointHistory { return db.Applied().PointHistory(clusterName, "db") }

// losesSite loses the active site, and requests a forced failover.
func (db *database) losesSite(moment fsm.RecoveryMoment) string {
	var target string
	db.storage.locked(func() {
		db.storage.lostAt = time.Now()
		target = db.storage.standby()
	})
	db.failovers++
	id := fmt.Sprint("f", db.failovers)
	db.must(fsm.RequestFailover{ID: id, Cluster: clusterName, Target: target, Mode: fsm.Forced, Moment: moment})
	return id
}

// coordinates commits what the leader plans, until a condition holds.
func (db *database) coordinates(until func() bool) {
	db.tb.Helper()
	for range 600 {
		synctest.Wait()
		if until() {
			return
		}
		sees := fsm.Observation{Term: 1, Now: fsm.TimeOf(time.Now()), Node: "n1", Live: db.live(), Limits: fsm.DefaultLimits()}
		for _, cmd := range db.Applied().Plan(sees) {
			_, _ = db.apply("", cmd)
		}
		time.Sleep(time.Second)
	}
	db.tb.Fatalf("gave up waiting, with the points %+v and the rollback %+v", db.history().Points, db.history().Rollback)
}

// awaitsEnd waits for a failover and its rollbacks, and returns what became of the sets.
func (db *database) awaitsEnd(id string) fsm.FailoverPoints {
	db.tb.Helper()
	db.coordinates(func() bool { return db.failover(id).Phase.Terminal() })
	f := db.failover(id)
	if f.Phase != fsm.Done || f.Recovery == nil {
		db.tb.Fatalf("the failover is %s, with %v and %+v", f.Phase, f.Error, f.Recovery)
	}
	db.awaitsRollback()

	counted := f.Recovery.Points
	ends := db.failover(id).Rollbacks
	counted.OldestAt = 0
	counted.Returned = ends.Returned
	counted.OneChanged = ends.Unchanged
	counted.Uncovered += ends.Abandoned
	counted.Unfinished -= ends.Returned + ends.Unchanged + ends.Abandoned
	return counted
}

func (db *database) awaitsRollback() {
	db.tb.Helper()
	db.coordinates(func() bool { return !db.Applied().HasOpenRollbacks(clusterName) })
}

func (db *database) requestsRollback(point string) error {
	s := db.Applied()
	set := s.PointSets(clusterName)[0]
	p, _ := new(db.history()).Point(point)
	keepAs := fmt.Sprint("kept-", s.Index())
	_, err := db.apply("", fsm.RequestRollback{Cluster: clusterName, Set: "db", Point: point, Volumes: s.ReturnableVolumes(&set, &p), KeepAs: keepAs})
	return err
}

// interrupts makes a step of the next rollback hang until its call is cancelled, or fail. It reports when that happens.
func (db *database) interrupts(step int32, how func(context.Context) error) (reached func() bool) {
	var steps atomic.Int32
	db.storage.locked(func() {
		db.storage.step = func(ctx context.Context) error {
			if steps.Add(1) == step {
				return how(ctx)
			}
			return nil
		}
	})
	return func() bool { return steps.Load() >= step }
}

func TestG27_DisksComeBackFromOneMoment(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		db := runningDatabase(t)
		db.writes(12 * time.Minute)
		if points := len(db.disk("a").points); points != 1 || db.storage.taken != 6 {
			t.Errorf("the disk has %d points, after %d snapshots", points, db.storage.taken)
		}
		report := db.host.Replication(clusterName)[0].Replicas
		if age := db.last - db.disk("a").points[db.history().Points[0].ID]; (report.Lag - time.Duration(age)*time.Second).Abs() > 3*time.Second {
			t.Errorf("the lag is %v, with a point of %d s", report.Lag, age)
		}
		if lag := report.NewestWrites().Lag; lag != 20*time.Second {
			t.Errorf("the lag of the newest writes is %v", lag)
		}

		counted := db.awaitsEnd(db.losesSite(fsm.RecoveryMoment{}))
		a, b := db.records()
		if a != b || a < 600 || counted != (fsm.FailoverPoints{Returned: 1}) {
			t.Fatalf("the disks have the records %d and %d: %+v", a, b, counted)
		}
		if recovery := db.failover("f1").Recovery; recovery.RecoveryPoint != recovery.Points.OldestAt {
			t.Errorf("the failover hides its loss: %+v", recovery)
		}

		// The later writes outlast further points, and can be rescued.
		db.writes(12 * time.Minute)
		kept := db.history().Rollback.KeepAs
		db.must(fsm.RescueVolume{Volume: fsm.Volume{ID: "rescued", ProjectID: "p", Size: 1, Cluster: clusterName}, Point: fsm.PointSource{VolumeID: "b", ID: kept}})
		synctest.Wait()
		if got := db.disk("rescued").record; got < 719 || got > 720 {
			t.Errorf("the rescued volume has record %d", got)
		}
		db.must(fsm.DiscardKeptWrites{Cluster: clusterName, Set: "db", Point: kept})
		db.writes(5 * time.Second)
		if points := db.disk("b").points; len(points) != 1 || len(db.history().Points) != 1 {
			t.Errorf("after the discard, the disk has the points %v", points)
		}
	})
}

func TestAFailoverReturnsARecreatedInstanceToAnEarlierPoint(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		db := runningDatabase(t)
		db.writes(3 * time.Second)
		db.must(fsm.SetPointPolicy{Cluster: clusterName, Policy: fsm.PointPolicy{History: time.Hour}})
		db.writes(6 * time.Minute)
		earlier := fsm.RecoveryMoment{Before: fsm.TimeOf(time.Now())}
		for _, id := range db.attached {
			db.must(fsm.DeleteAttachments{VolumeID: id, ID: id})
			synctest.Wait()
			db.must(fsm.CreateAttachment{Attachment: fsm.Attachment{ID: "new-" + id, VolumeID: id, Instance: "new", Status: fsm.AttachAttached}})
		}
		db.writes(6 * time.Minute)

		counted := db.awaitsEnd(db.losesSite(earlier))
		if a, b := db.records(); a != b || a > 363 || counted != (fsm.FailoverPoints{Returned: 1}) {
			t.Errorf("the disks have the records %d and %d: %+v", a, b, counted)
		}
	})
}

func TestG27_TheNewestWritesStayIfThatIsConsistentOrChosen(t *testing.T) {
	t.Parallel()
	onlyB := func(db *database) { db.writes(time.Minute, "b") }
	both := func(db *database) { db.writes(time.Minute) }
	for name, test := range map[string]struct {
		before func(*database)
		choice fsm.RecoveryChoice
		want   fsm.FailoverPoints
	}{
		"one disk has changed":    {before: onlyB, want: fsm.FailoverPoints{Returned: 1}},
		"the point is chosen":     {before: onlyB, choice: fsm.RecoverPoint, want: fsm.FailoverPoints{Returned: 1}},
		"the operator has chosen": {before: both, choice: fsm.RecoverNewest, want: fsm.FailoverPoints{Newest: 1}},
		"the other replica lags": {want: fsm.FailoverPoints{Returned: 1}, before: func(db *database) {
			db.delays("a", 70*time.Second)
			both(db)
		}},
		"all writes have arrived": {want: fsm.FailoverPoints{Complete: 1}, before: func(db *database) {
			db.storage.locked(func() { db.storage.complete = true })
			both(db)
		}},
		"the owner has chosen": {want: fsm.FailoverPoints{Newest: 1}, before: func(db *database) {
			db.must(fsm.CreateVolume{Volume: fsm.Volume{
				ID: "c", Size: 1, Host: hostName, Replicated: true, Metadata: []fsm.KeyValue{{Key: fsm.RecoveryKey, Value: "newest"}},
			}})
			synctest.Wait()
			db.attach("c")
			both(db)
			if points := db.disk("a").points; len(points) > 0 {
				db.tb.Errorf("the disk keeps the points %v", points)
			}
		}},
	} {
		bubble(t, name, func(t *testing.T) {
			db := runningDatabase(t)
			time.Sleep(time.Minute)
			test.before(db)
			got := db.awaitsEnd(db.losesSite(fsm.RecoveryMoment{Choice: test.choice}))
			if _, b := db.records(); got != test.want || (b == 0) != (got.Returned == 1) {
				t.Errorf("disk b has record %d: got %+v, want %+v", b, got, test.want)
			}
		})
	}
}

func TestG27_AnInterruptedRollbackEndsOnItsPoint(t *testing.T) {
	t.Parallel()
	for step := range int32(6) {
		for _, story := range []string{"failover, crash", "failover, error", "request, crash", "request, error", "request, site loss"} {
			bubble(t, fmt.Sprint(story, " at step ", step+1), func(t *testing.T) {
				db := runningDatabase(t)
				db.must(fsm.SetPointPolicy{Cluster: clusterName, Policy: fsm.PointPolicy{Interval: time.Minute}})
				db.writes(110 * time.Second)
				point := db.history().Points[0].ID
				want := db.disk("a").points[point]

				how := untilCancelled
				if strings.HasSuffix(story, "error") {
					how = answers(errBroken)
				}
				reached := db.interrupts(step+1, how)
				if strings.HasPrefix(story, "failover") {
					db.losesSite(fsm.RecoveryMoment{})
				} else if err := db.requestsRollback(point); err != nil {
					t.Fatal(err)
				}
				db.coordinates(reached)
				if strings.HasSuffix(story, "crash") {
					db.restart()
				}
				if strings.HasSuffix(story, "site loss") {
					time.Sleep(5 * time.Second) // the faster replica has a part of the rollback
					db.losesSite(fsm.RecoveryMoment{Choice: fsm.RecoverNewest})
				}

				db.coordinates(func() bool {
					_, failsOver := db.Applied().Unfinished(clusterName)
					return !failsOver && db.volume("a").Blocked == 0 && db.volume("b").Blocked == 0
				})
				if story == "request, error" && step == 0 { // it has ended, and changed nothing
					want = db.last
				}
				if a, b := db.records(); a != want || b != want {
					t.Errorf("the disks have the records %d and %d, want %d", a, b, want)
				}
				if kept, has := db.disk("b").points[db.history().Rollback.KeepAs]; want != db.last && (!has || kept < db.last-1) {
					t.Errorf("the kept writes end at record %d of %d", kept, db.last)
				}
			})
		}
	}
}

func TestAFailedPointIsRemovedAndExplained(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		db := runningDatabase(t)
		db.on("take", answers(errBroken))
		db.writes(10 * time.Minute)
		if h := db.history(); h.Problem != errBroken.Error() || len(h.Points)+len(db.disk("a").points) > 0 || db.count("take") > 10 {
			t.Errorf("after %d attempts, the log has %+v, and the disk %v", db.count("take"), h, db.disk("a").points)
		}
		db.on("take", nil)
		db.must(fsm.SetFrozen{Cluster: clusterName, Frozen: true, Owner: hostName})
		db.writes(6 * time.Minute)
		if h := db.history(); h.Problem != "" || len(h.Points) == 0 {
			t.Errorf("a frozen cluster whose driver works again has %+v", h)
		}
	})
}

func TestPointsKeepTheirRateAndSpace(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		db := runningDatabase(t)
		db.storage.locked(func() { db.storage.findsIdle = false })
		for i := range 40 {
			id := fmt.Sprint("v", i)
			db.must(fsm.CreateVolume{Volume: fsm.Volume{ID: id, Size: 1, Host: hostName, Replicated: true}})
			synctest.Wait()
			db.must(fsm.CreateAttachment{Attachment: fsm.Attachment{ID: id, VolumeID: id, Instance: fmt.Sprint("i", i/2)}})
		}
		time.Sleep(3 * time.Second)
		db.must(fsm.SetPointPolicy{Cluster: clusterName, Policy: fsm.PointPolicy{Interval: 5 * time.Second, Rate: 1, History: time.Hour}})
		db.storage.locked(func() { db.storage.taken = 0 })
		db.writes(200 * time.Second)
		if taken := db.storage.taken; taken < 190 || taken > 215 || len(db.history().Points) < 4 {
			t.Errorf("%d snapshots in 200 s, and %d points of one instance", taken, len(db.history().Points))
		}

		db.storage.locked(func() { db.storage.freeGiB = 5 })
		db.writes(time.Minute)
		before := len(db.history().Points)
		db.writes(5 * time.Minute)
		if after := len(db.history().Points); after > before+1 || !db.Applied().ClusterPoints(clusterName).ShortOfSpace {
			t.Errorf("without space, the history grows from %d to %d points", before, after)
		}
	})
}

func TestAMemberChecksAWholeHistoryAtOnce(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		db := runningDatabase(t)
		db.must(fsm.SetPointPolicy{Cluster: clusterName, Policy: fsm.PointPolicy{Interval: time.Minute, History: 24 * time.Hour}})
		db.delays("a", 24*time.Hour)
		db.writes(time.Hour)
		db.must(fsm.DeleteAttachments{VolumeID: "a"}, fsm.DeleteAttachments{VolumeID: "b"})
		unchecked := func() int {
			return len(slices.DeleteFunc(slices.Clone(db.history().Points), func(p fsm.Point) bool { return p.UsableAt("site-b") }))
		}
		before := unchecked()

		db.stop()
		db.delays("a", 0)
		db.restart()
		time.Sleep(3 * time.Second)
		if left := unchecked(); before < 10 || left > 0 {
			t.Errorf("%d of %d points are unchecked after three seconds", left, before)
		}
	})
}
