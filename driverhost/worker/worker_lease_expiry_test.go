package worker_test

import (
	"context"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/lockstep-storage/lockstep/driverhost"
	"github.com/lockstep-storage/lockstep/driverhost/worker"
	"github.com/lockstep-storage/lockstep/fsm"
)

// withTheLease answers like a driver that the kernel has killed after its lease, before the agent
// has noticed the end of that lease.
func withTheLease(n *node) func(context.Context) error {
	return func(context.Context) error {
		n.lease.mu.Lock()
		defer n.lease.mu.Unlock()
		n.lease.held = nil
		return driverhost.ErrDriverLost
	}
}

func TestLapseDoesNotFailAnOperation(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		n := member(t)
		n.on("create", withTheLease(n))
		n.create("v")
		for range 8 {
			time.Sleep(10 * time.Second)
			n.lease.grant()
		}
		synctest.Wait()
		n.on("create", nil)
		n.lease.grant()
		time.Sleep(10 * time.Second)
		if v := n.volume("v"); v.Status != fsm.StatusAvailable || n.count("create") < 8 {
			t.Errorf("the volume is %s after %d calls", v.Status, n.count("create"))
		}
	})
}

func TestLapseDoesNotBlameTheSite(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		n := member(t)
		n.on("stats", untilCancelled)
		time.Sleep(time.Hour + time.Second)
		reports := n.proposed("MemberSwitched")
		n.lease.lapse()
		time.Sleep(2 * time.Hour)
		n.on("stats", nil)
		n.lease.grant()
		synctest.Wait()
		if n.proposed("MemberSwitched") != reports || !n.serves() || n.count("open") != 1 {
			t.Errorf("the member has reported %+v, and its driver got %q", n.self().Reported, n.heard())
		}
	})
}

func TestLapseDoesNotFailAnAttempt(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		answer  error
		unknown bool
	}{
		"killed":    {driverhost.ErrDriverLost, true},
		"not begun": {driverhost.ErrTargetUnreachable, false},
		"refused":   {driverhost.ErrUnableToFailOver, false},
	} {
		bubble(t, name, func(t *testing.T) {
			n := member(t)
			n.must(fsm.FinalizeFormat{Format: fsm.Format})
			n.on("failover", func(context.Context) error {
				n.lease.lapse()
				return c.answer
			})
			n.promote(fsm.Forced)
			if f := n.failover("f"); !f.Ended || !f.LeaseLost || f.Unknown != c.unknown || len(f.NotBegun) > 0 {
				t.Errorf("got %+v", f)
			}
		})
	}
}

// slowTarget is a driver whose site-b answers only a reader that waits for it.
type slowTarget struct{ *driver }

func (d slowTarget) Sites(ctx context.Context) ([]driverhost.SiteReport, error) {
	sites, err := d.driver.Sites(ctx)
	for i, site := range sites {
		if site.BackendID == "site-b" && !slices.Contains(driverhost.Awaited(ctx), "site-b") {
			sites[i] = driverhost.SiteReport{BackendID: "site-b", Error: "it does not answer"}
		}
	}
	return sites, err
}

func TestSlowTargetIsPromoted(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		d := newDriver()
		d.has("A", "B")
		n := start(newWorld(t), d, func(_ *worker.Config, svc *worker.Service) { svc.Open = opener(d, slowTarget{d}) })
		n.lease.grant()
		synctest.Wait()
		n.promote(fsm.Forced)
		if site := n.cluster(clusterName).ActiveBackendID; site != "site-b" {
			t.Errorf("the cluster is at %s after %+v", site, n.failover("f"))
		}
	})
}

// Cinder takes most of a minute to load on a busy node.
func TestDriverThatLoadsSlowlyDoesNotBeginAgain(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		d := newDriver()
		n := start(newWorld(t), d, func(_ *worker.Config, svc *worker.Service) {
			svc.Open = func(ctx context.Context, req driverhost.OpenRequest) (driverhost.Process, error) {
				req.OnAlone()
				select {
				case <-time.After(45 * time.Second):
					return opener(d, d)(ctx, req)
				case <-ctx.Done():
					return nil, killed(ctx)
				}
			}
		})
		n.lease.grant()
		time.Sleep(20 * time.Second)
		n.must(fsm.RequestFailover{ID: "f", Cluster: clusterName, Target: "site-b", Mode: fsm.Forced})
		synctest.Wait()
		if n.proposed("MemberDrained") != 1 {
			t.Error("the drain waits for a driver that loads")
		}
		time.Sleep(26 * time.Second)
		if n.count("open") != 1 {
			t.Error("the driver has not opened after 45 s")
		}
	})
}
