package worker_test

import (
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/lockstep-storage/lockstep/driverhost/worker"
	"github.com/lockstep-storage/lockstep/fsm"
)

func (db *database) setsCrashed(crashed bool) {
	db.storage.locked(func() {
		for _, id := range db.attached {
			db.storage.disks[id].crashed = crashed
		}
	})
}

func (db *database) snapshots() (taken int) {
	db.storage.locked(func() { taken = db.storage.taken })
	return taken
}

// lagRange lets time pass without a write, and returns the least and the greatest lag of the cluster.
func (db *database) lagRange(span time.Duration) (least, greatest time.Duration) {
	least = span
	for range span / (10 * time.Second) {
		time.Sleep(10 * time.Second)
		lag := db.host.Replication(clusterName)[0].Replicas.Lag
		least = min(least, lag)
		greatest = max(greatest, lag)
	}
	return least, greatest
}

func TestG27_AnUnchangedInstanceCostsNoSnapshotAndStaysCurrent(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		db := runningDatabase(t)
		db.writes(time.Minute)
		time.Sleep(6 * time.Minute)
		before := db.snapshots()
		if _, lag := db.lagRange(30 * time.Minute); db.snapshots() != before || lag > fsm.DefaultPointInterval+5*time.Second {
			t.Errorf("%d further snapshots, and a lag of %v", db.snapshots()-before, lag)
		}

		// One write to one disk brings a point.
		db.writes(time.Second, "b")
		time.Sleep(20 * time.Minute)
		if points := db.history().Points; db.snapshots() != before+2 || db.disk("b").points[points[0].ID] != db.last {
			t.Errorf("%d snapshots after a write, and the points %+v", db.snapshots()-before, points)
		}
	})
}

func TestAFailoverCountsItsLossFromTheRenewal(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		db := runningDatabase(t)
		time.Sleep(31 * time.Minute)
		db.writes(time.Minute)
		lostAt := time.Now()
		db.awaitsEnd(db.losesSite(fsm.RecoveryMoment{}))
		if loss := lostAt.Sub(db.failover("f1").Recovery.RecoveryPoint.Time()); loss < time.Minute || loss > 3*time.Minute {
			t.Errorf("the failover records a loss of %v", loss)
		}
	})
}

func TestG27_ACrashedGuestSpoilsNoRPO(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		db := runningDatabase(t)
		db.must(fsm.SetPromise{Cluster: clusterName, Promise: fsm.Promise{MaxLoss: 10 * time.Minute}})
		db.writes(4 * time.Minute)
		db.setsCrashed(true)
		time.Sleep(2 * time.Minute)

		// The lag still covers the four minutes of writes that the point lacks.
		least, greatest := db.lagRange(time.Hour)
		if problem := db.history().Problem; least < 4*time.Minute || greatest > 7*time.Minute || problem != "" || db.count("take") != 1 {
			t.Errorf("the lag is between %v and %v, after %d attempts: %s", least, greatest, db.count("take"), problem)
		}

		db.setsCrashed(false)
		db.writes(2 * time.Minute)
		if points := db.history().Points; len(points) != 1 || db.disk("a").points[points[0].ID] <= 240 {
			t.Errorf("after the guest's start, the points are %+v", points)
		}
	})
}

func TestG27_AFailoverTellsTheTrueAgeOfACrashedGuestsData(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		db := runningDatabase(t)
		db.writes(4 * time.Minute)
		db.setsCrashed(true)
		time.Sleep(3 * time.Hour)
		taken := db.history().Points[0].At

		db.awaitsEnd(db.losesSite(fsm.RecoveryMoment{}))
		recovery := db.failover("f1").Recovery
		want := []fsm.RecoveryException{
			{VolumeID: "a", Cause: fsm.RecoveryLate, RecoveryPoint: taken},
			{VolumeID: "b", Cause: fsm.RecoveryLate, RecoveryPoint: taken},
		}
		if !slices.Equal(recovery.Exceptions, want) || recovery.Points.OldestAt != taken {
			t.Errorf("got %+v, want both disks as of %v", recovery, taken)
		}
		if loss := recovery.MeasuredAt.Sub(recovery.RecoveryPoint); loss > time.Minute {
			t.Errorf("the other volumes are said to have lost %v", loss)
		}
	})
}

func TestPointsContinueWithoutRenewalsUntilTheUpgradeIsFinalized(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		db := &database{node: &node{world: newWorld(t), stop: func() {}}, storage: newPointStorage()}
		db.storage.findsIdle = true
		db.restart()
		db.attach("a")
		db.attach("b")
		if _, lag := db.lagRange(16 * time.Minute); db.snapshots() != 8 || lag > 6*time.Minute {
			t.Errorf("%d snapshots, and a lag of %v", db.snapshots(), lag)
		}
	})
}

func TestG27_ADetachBringsAPoint(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		db := runningDatabase(t)
		db.attach("c")
		db.writes(time.Minute)
		db.must(fsm.DeleteAttachments{VolumeID: "c"})
		time.Sleep(30 * time.Second)
		db.awaitsEnd(db.losesSite(fsm.RecoveryMoment{}))
		db.awaitsRollback()
		if a, b := db.records(); a != db.last || b != db.last {
			t.Errorf("the disks have the records %d and %d, and the detached one %d", a, b, db.last)
		}
	})
}

func TestAMemberAtTheActiveSiteTakesOverThePoints(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		db := runningDatabase(t)
		db.must(fsm.RegisterNode{Node: fsm.Node{ID: "n1", Site: "site-b"}}, fsm.RegisterNode{Node: fsm.Node{ID: "n2", Site: "north"}})
		wantHolder := func(want string) {
			t.Helper()
			db.writes(10 * time.Second)
			if lock, _ := db.Applied().Lock(clusterName, "lockstep:points"); lock.Host != want {
				t.Errorf("%q takes the points, want %s", lock.Host, want)
			}
		}
		wantHolder(hostName)

		const closer = "n2@files"
		other := start(db.world, db.storage.driver, func(cfg *worker.Config, svc *worker.Service) {
			cfg.StatsEvery = 2 * time.Second
			svc.Host = closer
			svc.Node = "n2"
			svc.Open = opener(db.storage.driver, db.storage)
			svc.Targets = []string{"site-b"}
		})
		other.lease.grant()
		wantHolder(closer)

		other.stop()
		_, _ = db.apply("", fsm.FreeLocks{Host: closer, Term: 1})
		wantHolder(hostName)
	})
}
