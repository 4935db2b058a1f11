package v1_test

import (
	"context"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/go-hclog"

	"github.com/lockstep-storage/lockstep/api/client"
	"github.com/lockstep-storage/lockstep/api/instances"
	"github.com/lockstep-storage/lockstep/api/instances/novatest"
	"github.com/lockstep-storage/lockstep/api/internal/apitest"
	"github.com/lockstep-storage/lockstep/fsm"
)

// sweptNova has an inventory, and counts the requests for the reason of a lock.
type sweptNova struct {
	*novatest.Nova

	inventory *instances.Inventory
	reads     int

	refusals     int    // of the next requests for a reason
	beforeUnlock func() // may be nil
	isLeaderless bool   // for the next read of the log
}

func (n *sweptNova) Inventory() *instances.Inventory { return n.inventory }

func (n *sweptNova) LockReason(ctx context.Context, id string) (string, error) {
	n.reads++
	if n.refusals > 0 {
		n.refusals--
		return "", instances.ErrRefused
	}
	return n.Nova.LockReason(ctx, id)
}

func (n *sweptNova) Unlock(ctx context.Context, id string) error {
	if n.beforeUnlock != nil {
		n.beforeUnlock()
	}
	return n.Nova.Unlock(ctx, id)
}

type sweptLog struct {
	*apitest.Node

	nova *sweptNova
}

func (l sweptLog) Linearize(ctx context.Context) error {
	if l.nova.isLeaderless {
		l.nova.isLeaderless = false
		return context.DeadlineExceeded
	}
	return l.Node.Linearize(ctx)
}

func (l sweptLog) Applied() *fsm.State { return l.Known() }

// sweep runs a node that has just started, for some time.
func (c *pointCloud) sweep(t *testing.T, span time.Duration) {
	t.Helper()
	c.sweepWith(t, &sweptNova{}, span)
}

func (c *pointCloud) sweepWith(t *testing.T, nova *sweptNova, span time.Duration) {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), span)
	defer cancel()
	nova.Nova = c.nova
	nova.inventory = instances.NewInventory(c.nova, c.node.Known)
	sweeper := &instances.LockSweeper{Nova: nova, Log: sweptLog{c.node, nova}, Logger: hclog.NewNullLogger()}

	var running sync.WaitGroup
	running.Go(func() { nova.inventory.Run(ctx) })
	running.Go(func() { _ = sweeper.Run(ctx) })
	running.Wait()
}

func TestARestoreWithoutItsClientEndsByItself(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c := newPointCloud(t)
		c.node.TakePoint(t, "p1", time.Now())
		h := c.history(t)
		begun := must(c.RestorePoint(t.Context(), h, h.Points[0]))
		c.node.TryRollback(t, "no space")
		c.sweep(t, time.Hour)
		c.wantLock(t, begun.KeptAs)

		c.node.TryRollback(t, "")
		c.sweepWith(t, &sweptNova{refusals: 1}, 20*time.Second)
		c.wantLock(t, "")
	})
}

func TestALockWithoutARollbackOutlastsOnlyItsRequest(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c := newPointCloud(t)
		c.lockFor("lockstep points restore: kept-never-committed, incarnation 0")
		c.sweep(t, 2*time.Minute)
		c.wantLock(t, "kept-never-committed")
		c.sweep(t, 4*time.Minute)
		c.wantLock(t, "")
	})
}

func TestTheLockOfAnOwnerStaysAndIsReadOnce(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c := newPointCloud(t)
		c.lockFor("mine")
		nova := &sweptNova{}
		c.sweepWith(t, nova, time.Hour)
		if nova.reads != 1 {
			t.Errorf("Nova was asked %d times for its reason, want once", nova.reads)
		}
		c.wantLock(t, "mine")
	})
}

func TestALockOutlastsALogThatHasLostItsRollback(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c := newPointCloud(t)
		c.node.TakePoint(t, "p1", time.Now())
		h := c.history(t)
		saved := c.node.Known().Clone()
		begun := must(c.RestorePoint(t.Context(), h, h.Points[0]))

		c.node.Index++
		c.node.State, _ = fsm.Recover(saved, fsm.Recovery{Node: "vol1", Index: c.node.Index, Backup: true}, fsm.Directory{})
		cl, _ := c.node.State.Cluster(apitest.ClusterAA)
		c.node.Do(t, fsm.ReportFound{Host: "vol1@aa", Epoch: cl.Epoch, Survey: cl.Survey.AskedIn, Done: true})
		c.sweep(t, time.Hour)
		c.wantLock(t, begun.KeptAs)
	})
}

func TestARestoreThatBeginsDuringAnUnlockGetsItsLockBack(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c := newPointCloud(t)
		c.node.TakePoint(t, "p1", time.Now())
		h := c.history(t)
		must(c.RestorePoint(t.Context(), h, h.Points[0]))
		c.node.TryRollback(t, "")

		var second client.Rollback
		nova := &sweptNova{}
		nova.beforeUnlock = func() {
			h := c.history(t)
			second = must(c.RestorePoint(t.Context(), h, h.Points[len(h.Points)-1]))
			nova.isLeaderless = true
		}
		c.sweepWith(t, nova, time.Minute)
		if second.KeptAs == "" {
			t.Fatal("the first lock has stayed")
		}
		c.wantLock(t, second.KeptAs)
	})
}
