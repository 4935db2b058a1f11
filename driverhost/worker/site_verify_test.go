package worker_test

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/go-hclog"

	"github.com/lockstep-storage/lockstep/driverhost"
	"github.com/lockstep-storage/lockstep/driverhost/worker"
	"github.com/lockstep-storage/lockstep/fsm"
)

// has sets the storage behind the sites.
func (d *driver) has(primary, secondary string) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.sites = []driverhost.SiteReport{{BackendID: "default", Identity: primary}, {BackendID: "site-b", Identity: secondary}}
	for i := range d.sites {
		if d.sites[i].Identity == "" {
			d.sites[i].Error = "no route"
		}
	}
}

// unwritable makes the driver report that site-b cannot be written.
func (d *driver) unwritable(why string) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.sites[1].Error = cmp.Or(why, d.sites[1].Error)
}

// bound returns a cluster with a volume, bound by another member to storage A at the
// primary and B at site-b.
func bound(tb testing.TB) *world {
	tb.Helper()
	w := newWorld(tb)
	w.must(fsm.RegisterService{Host: otherHost, Node: "n2", Cluster: clusterName, Targets: []string{"site-b", "site-c"}},
		fsm.ReportSites{Host: otherHost, Sites: []fsm.SiteReport{{BackendID: "default", Identity: "A"}, {BackendID: "site-b", Identity: "B"}}},
		fsm.CreateVolume{Volume: fsm.Volume{ID: "kept", Size: 1, Host: otherHost}})
	return w
}

// A member with foreign storage requests no lease and opens no driver. It reports the
// storage that it found and the expected one, and serves once the configuration is
// corrected.
func TestForeignStorageIsRefusedBeforeALease(t *testing.T) {
	bubble(t, "at the start", func(t *testing.T) {
		w, d, lines := bound(t), newDriver(), &strings.Builder{}
		d.has("X", "B")
		n := start(w, d, func(cfg *worker.Config, _ *worker.Service) {
			cfg.Logger = hclog.New(&hclog.LoggerOptions{Output: lines})
		})
		n.lease.grant()
		time.Sleep(time.Minute)
		if n.lease.wanted() {
			t.Error("the member requested a lease")
		}
		if got := d.heard(); len(got) > 0 {
			t.Errorf("the driver was called: %q", got)
		}
		if n.serves() || n.host.Ready() == nil {
			t.Error("the member serves or is ready")
		}
		for _, part := range []string{"storage X", "storage A", clusterName, `site \"default\"`} {
			if !strings.Contains(lines.String(), part) {
				t.Errorf("the log does not name %s: %s", part, lines)
			}
		}
		d.has("A", "B")
		time.Sleep(time.Minute)
		if !n.serves() {
			t.Errorf("the member does not serve its own storage: %v", n.host.Ready())
		}
	})
}

// An unreachable site does not keep a member from starting. The member checks the site's
// identity before the driver is told the site, and before the driver promotes it.
func TestSiteThatWasAwayIsVerifiedBeforeItIsUsed(t *testing.T) {
	bubble(t, "before the driver promotes it", func(t *testing.T) {
		w, d := bound(t), newDriver()
		d.has("A", "")
		n := start(w, d, nil)
		n.lease.grant()
		synctest.Wait()
		if !n.serves() {
			t.Fatalf("the member does not serve while a target is unreachable: %v", n.host.Ready())
		}
		d.has("A", "Z")
		n.promote(fsm.Forced)
		time.Sleep(time.Minute)
		if d.count("failover") > 0 || n.serves() || n.lease.wanted() {
			t.Errorf("the member continues with foreign storage: %q", d.heard())
		}
		if w.proposed("Claim") > 0 {
			t.Error("the member claimed the failover")
		}
	})
	bubble(t, "before the driver is told the site", func(t *testing.T) {
		w, d := bound(t), newDriver()
		d.has("", "B")
		n := start(w, d, nil)
		d.on("open", func(context.Context) error { d.has("X", "B"); return nil })
		n.lease.grant()
		time.Sleep(time.Second)
		if d.count("completed") > 0 || n.serves() {
			t.Errorf("the driver was told a site with foreign storage: %q", d.heard())
		}
	})
}

// The state follows the storage: it shows the site in use and the token under which it was
// opened.
func TestStateFollowsTheStorage(t *testing.T) {
	t.Parallel()
	bubble(t, "after a switch", func(t *testing.T) {
		w, d := bound(t), newDriver()
		d.has("A", "B")
		n := start(w, d, func(cfg *worker.Config, _ *worker.Service) { cfg.StatsEvery = 2 * time.Second })
		n.lease.grant()
		time.Sleep(time.Minute)
		before := n.proposed("ReportSites")
		d.mu.Lock()
		d.sites[1].InUse, d.sites[1].Since = true, driverhost.Token{Epoch: 1}
		d.mu.Unlock()
		time.Sleep(time.Minute)
		w.View(func(s *fsm.State) {
			if site, _ := s.Site(clusterName, "site-b"); !site.Seen.InUse || site.Seen.SinceEpoch != 1 {
				t.Errorf("the state shows %+v", site.Seen)
			}
		})
		d.mu.Lock()
		d.sites[1].Volumes = 7
		d.mu.Unlock()
		time.Sleep(time.Minute)
		if got := n.proposed("ReportSites") - before; got != 1 {
			t.Errorf("the member reported one change %d times", got)
		}
	})
}

// A site may become foreign while its member serves: an operator forgets the site, and
// another member binds it to its own storage. The member then stops.
func TestServiceEndsWhenItsSiteIsBoundToOtherStorage(t *testing.T) {
	bubble(t, "while the member serves", func(t *testing.T) {
		w, d := bound(t), newDriver()
		d.has("A", "B")
		n := start(w, d, nil)
		n.lease.grant()
		synctest.Wait()
		w.must(fsm.ForgetSite{Cluster: clusterName, BackendID: "site-b"},
			fsm.ReportSites{Host: otherHost, More: true, Sites: []fsm.SiteReport{{BackendID: "site-b", Identity: "C"}}})
		time.Sleep(time.Second)
		if n.serves() || n.lease.wanted() || d.count("close") == 0 {
			t.Errorf("the member still serves: %q", d.heard())
		}
	})
}

// The member retries if it cannot read the sites.
func TestSitesAreReadAgain(t *testing.T) {
	bubble(t, "after an error", func(t *testing.T) {
		d, tries := newDriver(), 0
		n := start(newWorld(t), d, func(_ *worker.Config, svc *worker.Service) {
			svc.Sites = func(context.Context) ([]driverhost.SiteReport, error) {
				if tries++; tries < 5 {
					return nil, errors.New("no process")
				}
				return nil, nil
			}
		})
		n.lease.grant()
		time.Sleep(time.Minute)
		if !n.serves() {
			t.Errorf("the member does not serve: %v", n.host.Ready())
		}
	})
}

// If the active site becomes unusable, the member reports why, takes no new volumes, still
// deletes existing ones where it can, and recovers by itself.
func TestSiteThatBecomesUnusableIsReported(t *testing.T) {
	for name, stats := range map[string]func(context.Context) error{
		"returns an error": answers(errBroken),
		"does not answer": func(ctx context.Context) error {
			<-ctx.Done()
			time.Sleep(time.Minute)
			return ctx.Err()
		},
	} {
		bubble(t, name, func(t *testing.T) {
			d := newDriver()
			n := start(newWorld(t), d, func(cfg *worker.Config, _ *worker.Service) { cfg.StatsEvery = 2 * time.Second })
			n.lease.grant()
			synctest.Wait()
			d.on("stats", stats)
			time.Sleep(30 * time.Second)
			svc := n.self()
			if svc.Reported.Error == "" || !svc.Reported.Serving || !svc.Disabled || n.host.Ready() == nil {
				t.Errorf("the state shows the member as %+v, ready: %v", svc, n.host.Ready())
			}
			if !n.serves() {
				t.Error("the member does not serve deletions")
			}
			if got := n.proposed("MemberSwitched"); got > 3 {
				t.Errorf("the member reported one error %d times", got)
			}
			d.on("stats", nil)
			time.Sleep(3 * time.Minute)
			if svc := n.self(); svc.Reported.Error != "" || svc.Disabled {
				t.Errorf("the member did not recover: %+v", svc)
			}
		})
	}
}

// If the storage is ahead of the log, the driver is told no site, and the node is not
// ready and reports both numbers. After an adoption, the driver is told the state that the
// storage reported.
func TestStorageAheadOfTheLog(t *testing.T) {
	bubble(t, "until an operator adopts it", func(t *testing.T) {
		d, lines := newDriver(), &strings.Builder{}
		d.sites = []driverhost.SiteReport{
			{BackendID: "default", Identity: "A", Token: driverhost.Token{Epoch: 1}, InUse: true},
			{BackendID: "site-b", Identity: "B", Token: driverhost.Token{Epoch: 25, Claim: 7}, InUse: true, Since: driverhost.Token{Epoch: 25, Claim: 7}},
		}
		n := start(newWorld(t), d, func(cfg *worker.Config, _ *worker.Service) {
			cfg.Logger, cfg.StatsEvery = hclog.New(&hclog.LoggerOptions{Output: lines}), 2*time.Second
		})
		n.lease.grant()
		time.Sleep(time.Minute)
		err := n.host.Ready()
		committed := fmt.Sprintf("epoch 1 claim %d", n.cluster(clusterName).Claim)
		for _, text := range []string{lines.String(), errors.Join(err).Error()} {
			if !strings.Contains(text, "epoch 25 claim 7") || !strings.Contains(text, committed) {
				t.Errorf("%q lacks the epochs and claims", text)
			}
		}
		if strings.Count(lines.String(), "storage is ahead of the log") != 1 {
			t.Errorf("the host logged the event more than once: %s", lines)
		}
		if d.count("completed") > 0 || n.serves() || n.proposed("ReportSites") > 2 {
			t.Errorf("the driver was told a site: %q", d.heard())
		}
		n.must(fsm.AdoptCluster{Cluster: clusterName, ActiveBackendID: "site-b", Epoch: 25, Claim: 7})
		time.Sleep(time.Second)
		if d.count("completed site-b@26") == 0 || !n.serves() {
			t.Errorf("the member does not serve the adopted site: %q, %v", d.heard(), n.host.Ready())
		}
	})
}

// No drain precedes an adoption, so the survey after it must wait by itself.
func TestG3_SurveyWaitsForTheCallsInFlight(t *testing.T) {
	bubble(t, "before it repeats a promotion", func(t *testing.T) {
		n, let := member(t), make(chan struct{})
		n.on("create", func(ctx context.Context) error {
			<-let // a driver that returns late after its cancellation
			return context.Cause(ctx)
		})
		n.create("v")
		n.must(fsm.FinalizeFormat{Format: fsm.Format}, fsm.ReportSites{Host: hostName, Sites: []fsm.SiteReport{
			{BackendID: "site-b", Identity: "B", Epoch: 25, Claim: 7, InUse: true, SinceEpoch: 25, SinceClaim: 7},
		}}, fsm.AdoptCluster{Cluster: clusterName, ActiveBackendID: "site-b", Epoch: 25, Claim: 7})
		time.Sleep(time.Second)
		if n.count("completed site-b@26") == 0 || n.count("failover") > 0 {
			t.Errorf("with a call in flight, the driver heard %q", n.heard())
		}
		close(let)
		time.Sleep(time.Second)
		if n.count("failover") != 1 || !n.serves() {
			t.Errorf("after the call, the driver heard %q, and the member says %v", n.heard(), n.host.Ready())
		}
	})
}

func TestAProgramOfAnotherProtocolIsRefusedOnce(t *testing.T) {
	bubble(t, "at the start", func(t *testing.T) {
		reads, lines := 0, &strings.Builder{}
		n := start(bound(t), newDriver(), func(cfg *worker.Config, svc *worker.Service) {
			cfg.Logger = hclog.New(&hclog.LoggerOptions{Output: lines, Level: hclog.Error})
			svc.Sites = func(context.Context) ([]driverhost.SiteReport, error) {
				reads++
				return nil, driverhost.ErrProtocol
			}
		})
		time.Sleep(time.Hour)
		synctest.Wait()
		if reads != 1 || strings.Count(lines.String(), "\n") != 1 || n.lease.wanted() {
			t.Errorf("%d starts of the program, want 1 and no lease; the log: %s", reads, lines)
		}
	})
}
