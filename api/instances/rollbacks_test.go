package instances_test

import (
	"slices"
	"testing"
	"time"

	"github.com/lockstep-storage/lockstep/api/instances"
	"github.com/lockstep-storage/lockstep/fsm"
)

// returnsAfterFailover gives the volumes of some servers a point, to which the next failover returns them.
func (c *cloud) returnsAfterFailover(ids ...string) {
	for _, id := range ids {
		c.do(fsm.BeginPoints{Host: member, Epoch: 1, Points: []fsm.NewPoint{{Set: id, ID: "p", Volumes: []string{id}}}},
			fsm.ReportPoints{Host: member, Epoch: 1, Reports: []fsm.PointReport{{Set: id, ID: "p", Sites: []string{"default", "site-b"}}}})
		c.rollbacks = append(c.rollbacks, fsm.SetRollback{Set: id, Point: "p", KeepAs: "kept-1", Volumes: []string{id}})
	}
}

// triesRollback plays a member that tries the rollback of a server, which ends it unless there is a problem.
func (c *cloud) triesRollback(id, problem string) {
	lock, _ := c.Applied().Lock(cluster, fsm.RollbackLock(member))
	c.do(fsm.ClaimRollbacks{Host: member, Epoch: 2, Lock: lock.Index, Sets: []string{id}},
		fsm.ReportRollback{Host: member, Epoch: 2, Lock: lock.Index, Set: id, KeepAs: "kept-1", Volumes: []string{id}, Problem: problem})
}

func TestG27_EachInstanceIsRecoveredOnceItsOwnDisksHaveReturned(t *testing.T) {
	t.Parallel()
	inCloud(t, func(t *testing.T, c *cloud) {
		ids := []string{"fast", "slow", "stuck"}
		for _, id := range ids {
			c.add(instances.Server{ID: id, Host: "a"})
		}
		c.do(fsm.ReportAbilities{Host: member, Abilities: fsm.Abilities{Points: true}},
			fsm.SetPointPolicy{Cluster: cluster, Policy: fsm.PointPolicy{History: time.Hour}},
			fsm.TakeLock{Host: member, Name: fsm.RollbackLock(member), Ticket: 1})
		c.returnsAfterFailover(ids...)
		c.Kill("a")
		time.Sleep(12 * time.Second)

		played := make(chan struct{})
		go func() {
			defer close(played)
			time.Sleep(time.Minute)
			c.want("fast", "waiting active []", "is returning to its recovery point")
			c.triesRollback("fast", "")
			for range 4 {
				c.triesRollback("stuck", "no space")
			}

			time.Sleep(time.Minute)
			c.want("fast", "followed active [evacuate]")
			time.Sleep(30 * time.Minute)
			c.triesRollback("slow", "")
		}()
		c.run(fsm.RunStopped, losing("a"))
		<-played
		c.want("slow", "followed active [evacuate]")
		c.want("stuck", "blocked active []", "lockstep points list stuck")

		var positions []uint64
		for _, id := range ids {
			positions = append(positions, c.record(id).Position)
		}
		if !slices.Equal(positions, []uint64{1, 2, 3}) {
			t.Errorf("the instances have the positions %v", positions)
		}
	})
}
