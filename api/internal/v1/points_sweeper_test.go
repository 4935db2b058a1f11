package v1_test

import (
	"context"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/go-hclog"

	"github.com/lockstep-storage/lockstep/api/instances"
	"github.com/lockstep-storage/lockstep/api/instances/novatest"
	"github.com/lockstep-storage/lockstep/api/internal/apitest"
	"github.com/lockstep-storage/lockstep/fsm"
)

// sweptNova has an inventory, and counts the requests for the reason of a lock.
type sweptNova struct {
	*novatest.Nova

	inventory *instances.Inventory
	reads     atomic.Int32
}

func (n *sweptNova) Inventory() *instances.Inventory { return n.inventory }

func (n *sweptNova) LockReason(ctx context.Context, id string) (string, error) {
	n.reads.Add(1)
	return n.Nova.LockReason(ctx, id)
}

type sweptLog struct{ *apitest.Node }

func (l sweptLog) Applied() *fsm.State { return l.Known() }

// sweep runs a node that has just started, for some time.
func (c *pointCloud) sweep(t *testing.T, span time.Duration) (reads int32) {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), span)
	defer cancel()
	nova := &sweptNova{Nova: c.nova, inventory: instances.NewInventory(c.nova, c.node.Known)}
	sweeper := &instances.LockSweeper{Nova: nova, Log: sweptLog{c.node}, Logger: hclog.NewNullLogger()}

	var running sync.WaitGroup
	running.Go(func() { nova.inventory.Run(ctx) })
	running.Go(func() { _ = sweeper.Run(ctx) })
	running.Wait()
	return nova.reads.Load()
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
		c.sweep(t, 20*time.Second)
		c.wantLock(t, "")
	})
}

func TestALockWithoutARollbackOutlastsOnlyItsRequest(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c := newPointCloud(t)
		c.lockFor("lockstep points restore: kept-never-committed")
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
		if reads := c.sweep(t, time.Hour); reads != 1 {
			t.Errorf("Nova was asked %d times for its reason, want once", reads)
		}
		c.wantLock(t, "mine")
	})
}
