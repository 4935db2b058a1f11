package worker_test

import (
	"context"
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"github.com/lockstep-storage/lockstep/driverhost"
	"github.com/lockstep-storage/lockstep/driverhost/worker"
	"github.com/lockstep-storage/lockstep/fsm"
)

// advancesFor returns a driver call that reports progress every few seconds, and then succeeds.
func advancesFor(total time.Duration) func(context.Context) error {
	const step = 5 * time.Second
	return func(ctx context.Context) error {
		for range total / step {
			select {
			case <-time.After(step):
				driverhost.ReportProgress(ctx)
			case <-ctx.Done():
				return context.Cause(ctx)
			}
		}
		return nil
	}
}

// slowRescuer is a driver whose list of lost writes answers as the test says.
type slowRescuer struct {
	*driver
	driverhost.Rescuer
}

func (d slowRescuer) LostWrites(ctx context.Context, _ driverhost.LostWritesRequest) ([]driverhost.LostCopy, error) {
	return nil, d.call(ctx, "lost-writes", "")
}

func TestLostWritesTimeOutOnlyWithoutProgress(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		d := newDriver()
		d.can.Rescue = true
		n := start(newWorld(t), d, func(_ *worker.Config, svc *worker.Service) { svc.Open = opener(d, slowRescuer{driver: d}) })
		n.lease.grant()
		synctest.Wait()
		n.on("lost-writes", advancesFor(5*time.Minute))
		if _, err := n.host.LostWrites(t.Context(), clusterName, driverhost.LostWritesRequest{}); err != nil {
			t.Errorf("with progress: %v", err)
		}
		n.on("lost-writes", untilCancelled)
		if _, err := n.host.LostWrites(t.Context(), clusterName, driverhost.LostWritesRequest{}); !errors.Is(err, context.DeadlineExceeded) {
			t.Errorf("without progress: %v", err)
		}
	})
}

func TestManageableListTimesOutOnlyWithoutProgress(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		d := newDriver()
		d.can.Manage = true
		n := start(newWorld(t), d, func(*worker.Config, *worker.Service) {})
		n.lease.grant()
		synctest.Wait()
		n.on("manageable", advancesFor(5*time.Minute))
		if _, err := n.host.Manageable(t.Context(), clusterName, "", 1); err != nil {
			t.Errorf("with progress: %v", err)
		}
		n.on("manageable", untilCancelled)
		if _, err := n.host.Manageable(t.Context(), clusterName, "", 1); !errors.Is(err, context.DeadlineExceeded) {
			t.Errorf("without progress: %v", err)
		}
	})
}

func TestCallsThatAdvanceDoNotTimeOut(t *testing.T) {
	t.Parallel()
	bubble(t, "CloseSite", func(t *testing.T) {
		n := member(t)
		n.on("close-site", advancesFor(time.Hour))
		n.promote(fsm.Forced)
		n.must(fsm.FinishFailover{Failover: "f", Attempt: 1, Term: 1})
		time.Sleep(time.Hour + time.Minute)
		if n.count("close-site") != 1 || n.proposed("SiteClosed") != 1 {
			t.Errorf("calls: %q", n.heard())
		}
	})
	bubble(t, "FailoverCompleted", func(t *testing.T) {
		n := member(t)
		n.on("completed", advancesFor(time.Hour))
		n.promote(fsm.Forced)
		time.Sleep(time.Minute)
		if problem := n.self().Reported.Error; problem != "" {
			t.Error(problem)
		}
	})
	bubble(t, "Stats", func(t *testing.T) {
		n := start(newWorld(t), newDriver(), func(cfg *worker.Config, _ *worker.Service) { cfg.StatsEvery = 0 })
		n.lease.grant()
		time.Sleep(time.Second)
		before := n.proposed("MemberSwitched")
		n.on("stats", advancesFor(time.Hour))
		time.Sleep(time.Minute)
		if n.proposed("MemberSwitched") != before {
			t.Error("the member reported its site as unusable")
		}
	})
}
