package instances_test

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/lockstep-storage/lockstep/fsm"
)

// What one driver needs on Ceph for an instance with two disks. Its CPU limits both, so instances take turns.
const (
	promotionCost = 100 * time.Millisecond
	rollbackCost  = 100 * time.Millisecond
)

// withTwoDisks returns a cloud whose instances have two disks, and whose promotion takes as long as on Ceph.
func withTwoDisks(cloud shape) shape {
	cloud.dataDisks = 1
	cloud.promotionTime = time.Duration(cloud.instances) * promotionCost
	return cloud
}

// takePoints gives each instance a recovery point, to which a forced failover returns it. One member makes
// the rollbacks after the switch. The result has the time at which each instance's disks were ready.
func (s *site) takePoints(cost time.Duration) (readyAt map[string]time.Time) {
	var rollbacks []fsm.SetRollback
	for _, g := range s.order {
		s.do(fsm.BeginPoints{Host: member, Epoch: 1, Points: []fsm.NewPoint{{Set: g.ID, ID: "p", Volumes: g.Volumes}}},
			fsm.ReportPoints{Host: member, Epoch: 1, Reports: []fsm.PointReport{{Set: g.ID, ID: "p", Sites: []string{"default", "site-b"}}}})
		rollbacks = append(rollbacks, fsm.SetRollback{Set: g.ID, Point: "p", KeepAs: "kept-1", Volumes: g.Volumes})
	}

	readyAt = map[string]time.Time{}
	s.beforeSwitch = func(failover string, claim uint64) {
		for some := range slices.Chunk(rollbacks, 1000) {
			s.do(fsm.BeginRollbacks{Failover: failover, Attempt: 1, ClaimIndex: claim, Rollbacks: some})
		}
		s.tasks.Go(func() { s.rollBack(cost, readyAt) })
	}
	return readyAt
}

func (s *site) rollBack(cost time.Duration, readyAt map[string]time.Time) {
	time.Sleep(time.Second) // until the member has switched
	lock := s.do(fsm.TakeLock{Host: member, Name: fsm.RollbackLock(member), Ticket: 1})
	for _, set := range s.Applied().RollbacksInOrder(cluster) {
		s.do(fsm.ClaimRollbacks{Host: member, Epoch: 2, Lock: lock, Sets: []string{set}})
		time.Sleep(cost - 2*commitTime)
		s.do(fsm.ReportRollback{Host: member, Epoch: 2, Lock: lock, Set: set, KeepAs: "kept-1", Volumes: s.guests[set].Volumes})
		readyAt[set] = time.Now()
	}
}

// recoverFromPoints fails the test if an instance starts before its disks are ready, or much later. It returns
// the times from the request until the first and the last instance runs.
func recoverFromPoints(t *testing.T, cloud shape, cost time.Duration) (first, last time.Duration) {
	t.Helper()
	inSite(t, cloud, func(s *site) {
		readyAt := s.takePoints(cost)
		run := s.failOver(fsm.Forced)
		s.wantRecovered(run)

		first = s.order[0].upAt.Sub(run.RequestedAt.Time())
		for _, g := range s.order {
			if took := g.upAt.Sub(readyAt[g.ID]); took < cloud.taskTime || took > cloud.taskTime+timeout {
				t.Fatalf("%s runs %s after its rollback", g.Name, took)
			}
			first = min(first, g.upAt.Sub(run.RequestedAt.Time()))
			last = max(last, g.upAt.Sub(run.RequestedAt.Time()))
		}
	})
	return first, last
}

func TestRecoveryWithTheStorageIsCloseToItsFloor(t *testing.T) {
	if *previous == "" {
		t.Skip("make bench-instances runs this")
	}
	for _, cloud := range []shape{withTwoDisks(cloudOf(1000, 100)), withTwoDisks(cloudOf(*largest, *largest/100))} {
		t.Run(fmt.Sprint(cloud.instances), func(t *testing.T) {
			first, last := recoverFromPoints(t, cloud, rollbackCost)
			floor := cloud.promotionTime + time.Duration(cloud.instances)*rollbackCost + cloud.taskTime
			t.Logf("from the request: switch after %.0f s, first instance after %.0f s, last after %.0f s, floor %.0f s",
				cloud.promotionTime.Seconds(), first.Seconds(), last.Seconds(), floor.Seconds())
			if last > floor*12/10 {
				t.Error("the recovery takes over 1.2 times its floor")
			}
		})
	}
}

func TestEachInstanceIsEvacuatedOnceItsOwnDisksAreReady(t *testing.T) {
	const slowRollback = 5 * time.Minute // all together take longer than any timeout of the mover
	recoverFromPoints(t, withTwoDisks(cloudOf(14, 1)), slowRollback)
}
