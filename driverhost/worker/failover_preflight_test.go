package worker_test

import (
	"context"
	"errors"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/lockstep-storage/lockstep/driverhost"
	"github.com/lockstep-storage/lockstep/driverhost/worker"
	"github.com/lockstep-storage/lockstep/fsm"
)

// A planned failover needs a member with a driver that reaches the cluster's storage at
// the target.
func TestTargetOfAPlannedFailoverIsReached(t *testing.T) {
	for name, tc := range map[string]struct {
		primary, secondary string // storage at the time of the check
		open               error
		from, site         string
		says               string // empty: the check succeeds
		unwritable         string // why site-b cannot be written
	}{
		"reached":                     {"A", "B", nil, "default", "site-b", "", ""},
		"reached, unlike the primary": {"", "B", nil, "", "site-b", "", ""},
		"nothing there to close":      {"", "B", nil, "default", "site-b", "no route", ""},
		"unreachable":                 {"A", "", nil, "default", "site-b", "no route", ""},
		"another storage":             {"A", "Z", nil, "default", "site-b", "storage Z", ""},
		"not configured":              {"A", "B", nil, "default", "site-x", "site-x is not configured", ""},
		"read-only":                   {"A", "B", nil, "default", "site-b", "mounted read-only", "mounted read-only"},
		"no driver":                   {"A", "B", errBroken, "default", "site-b", errBroken.Error(), ""},
	} {
		bubble(t, name, func(t *testing.T) {
			w, d := bound(t), newDriver()
			d.has("A", "B")
			if tc.open != nil {
				d.on("open", answers(tc.open))
			}
			n := start(w, d, nil)
			n.lease.grant()
			time.Sleep(time.Second)
			d.has(tc.primary, tc.secondary)
			d.unwritable(tc.unwritable)
			err := n.host.Reaches(t.Context(), clusterName, tc.from, tc.site)
			if tc.says == "" && err != nil || tc.says != "" && (err == nil || !strings.Contains(err.Error(), tc.says)) {
				t.Errorf("got %v, want %q", err, tc.says)
			}
			site := tc.site
			if tc.secondary == "B" && tc.primary == "" {
				site = tc.from
			}
			if got, want := worker.OutOfReach(err, site), tc.says != "" && tc.open == nil; got != want {
				t.Errorf("OutOfReach(%v, %q) = %t, want %t", err, site, got, want)
			}
			if err := n.host.Reaches(t.Context(), "other@aa", tc.from, tc.site); !errors.Is(err, fsm.ErrNotFound) {
				t.Errorf("a cluster without a service on this node: %v", err)
			}
		})
	}
	bubble(t, "unresponsive storage does not block the caller", func(t *testing.T) {
		w, d := bound(t), newDriver()
		d.has("A", "B")
		n := start(w, d, func(_ *worker.Config, svc *worker.Service) { svc.Open = opener(d, silentSites{d}) })
		n.lease.grant()
		synctest.Wait()
		began := time.Now()
		if err := n.host.Reaches(t.Context(), clusterName, "", "site-b"); !errors.Is(err, context.DeadlineExceeded) || time.Since(began) > 10*time.Second {
			t.Errorf("after %v: %v", time.Since(began), err)
		}
	})
}

// silentSites is a driver whose sites stop answering once it is open.
type silentSites struct{ *driver }

func (silentSites) Sites(ctx context.Context) ([]driverhost.SiteReport, error) {
	return nil, untilCancelled(ctx)
}

// The last measurement of a target says whether the driver reaches its storage.
func TestReplicationIsMeasured(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		d := newDriver()
		d.has("A", "B")
		n := start(bound(t), d, func(cfg *worker.Config, _ *worker.Service) { cfg.StatsEvery = 2 * time.Second })
		if got := n.host.Replication(clusterName); got != nil {
			t.Errorf("before the first measurement: %+v", got)
		}
		n.lease.grant()
		for _, reachable := range []bool{true, false, true} {
			d.has("A", map[bool]string{true: "B"}[reachable])
			time.Sleep(5 * time.Second)
			synctest.Wait()
			got := n.host.Replication(clusterName)
			if len(got) != 1 || got[0].Reachable != reachable || got[0].BackendID != "site-b" || got[0].Host != hostName || got[0].Lag != time.Second {
				t.Errorf("got %+v, want site-b reachable: %t", got, reachable)
			}
		}
		if got := n.host.Replication("other@aa"); got != nil {
			t.Errorf("a cluster without a service on this node: %+v", got)
		}
	})
}

// slowSites is a driver that finds site-b only if it waits for ten seconds.
type slowSites struct{ *driver }

func (d slowSites) Sites(ctx context.Context) ([]driverhost.SiteReport, error) {
	if len(driverhost.Awaited(ctx)) == 0 {
		return d.driver.Sites(ctx)
	}
	select {
	case <-time.After(10 * time.Second):
		return []driverhost.SiteReport{{BackendID: "site-b", Identity: "B"}}, nil
	case <-ctx.Done():
		return nil, ctx.Err()
	}
}

func TestPreflightAwaitsASiteUnlessItIsLongAway(t *testing.T) {
	for away, reached := range map[time.Duration]bool{5 * time.Second: true, time.Minute: false} {
		bubble(t, away.String(), func(t *testing.T) {
			d := newDriver()
			d.has("A", "")
			n := start(bound(t), d, func(cfg *worker.Config, svc *worker.Service) {
				cfg.StatsEvery, svc.Open = 2*time.Second, opener(d, slowSites{d})
			})
			n.lease.grant()
			time.Sleep(away)
			if err := n.host.Reaches(driverhost.WithAwaited(t.Context(), []string{"site-b"}), clusterName, "default", "site-b"); (err == nil) != reached {
				t.Errorf("got %v", err)
			}
		})
	}
}
