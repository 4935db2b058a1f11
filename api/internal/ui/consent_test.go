package ui_test

import (
	"bytes"
	"context"
	"net/http"
	"net/url"
	"regexp"
	"testing"
	"testing/synctest"
	"time"

	"github.com/lockstep-storage/lockstep/api"
	"github.com/lockstep-storage/lockstep/api/internal/apitest"
	"github.com/lockstep-storage/lockstep/fsm"
)

const (
	failoverForm  = clusterPage + "/failover"
	reprotectForm = clusterPage + "/reprotect?site=default"
	promiseForm   = clusterPage + "/promise"

	siteGone = "no such device"
)

// reportActiveSite lets all members report a problem with the active site, or none.
func reportActiveSite(t *testing.T, n *apitest.Node, problem string) {
	t.Helper()
	for _, host := range []string{"vol1@aa", "vol2@aa", "vol3@aa"} {
		n.Switched(t, host, problem)
	}
}

// replicating returns a node whose members reach every site but the active one, and an administrator's browser.
func replicating(t *testing.T) (*apitest.Node, *browser) {
	t.Helper()
	n := apitest.NewNode(t)
	n.Drillable(t)
	reportActiveSite(t, n, "")
	return n, newBrowser(t, apitest.NewServer(t, n, func(c *api.Config) {
		c.LostWrites = func(context.Context, string, string, string, int) ([]api.LostCopy, error) { return nil, nil }
		c.Replication = func(cluster string) (all []api.Replication) {
			cl, _ := n.Known().Cluster(cluster)
			for _, site := range n.Known().BackendIDs(cluster) {
				if site != cl.ActiveBackendID {
					all = append(all, api.Replication{BackendID: site, At: time.Now(), Reachable: true, Healthy: true, Lag: time.Second})
				}
			}
			return all
		}
	}).Handler())
}

// hiddenFields returns what a browser would send of a page, with what a user types.
func hiddenFields(page apitest.Answer, typed url.Values) url.Values {
	for _, m := range regexp.MustCompile(`type="hidden" name="(\w+)" value="([^"]*)"`).FindAllStringSubmatch(string(page.Body), -1) {
		typed.Add(m[1], m[2])
	}
	return typed
}

func TestG17_AnOldFormForcesNothingFromASiteThatWorksAgain(t *testing.T) {
	t.Parallel()
	for path, name := range map[string]string{failoverForm: apitest.ClusterAA, siteForm: "default"} {
		n, b := replicating(t)
		typed := func(confirm string) url.Values {
			return url.Values{"mode": {"forced"}, "target": {"site-b"}, "confirm": {confirm}, "reason": {"fire"}}
		}
		reportActiveSite(t, n, siteGone)
		page := b.open(path, nil)
		wantText(t, page, `value="forced" checked`)
		reportActiveSite(t, n, "")

		// A mistyped name brings the form back, which renews no consent.
		before := n.Count()
		page = b.open(path, hiddenFields(page, typed("typo")))
		page = b.open(path, hiddenFields(page, typed(name)))
		wantText(t, page, "site works again; read the plan again.", `value="planned" checked`, `value="fire"`)
		if page.Status != http.StatusConflict || n.Count() != before {
			t.Fatalf("%s: status %d, and %d commands", path, page.Status, n.Count()-before)
		}

		// The user has been told, and may still decide so.
		b.submit(path, hiddenFields(page, typed(name)))
	}
}

func TestAnOldFormOfAClusterMovesNothingAfterAFailback(t *testing.T) {
	t.Parallel()
	n, b := replicating(t)
	reportActiveSite(t, n, siteGone)
	form := b.fill(failoverForm, confirmed+"&mode=forced&target=site-b")
	failOver(t, n, "away", "site-b")
	failOver(t, n, "back", "default")
	wantText(t, b.open(failoverForm, form), "The cluster has failed over in the meantime", `value="planned" checked`)
	if f, begun := n.Failover(); begun {
		t.Errorf("%+v has begun", f)
	}
}

func TestNoFormProposesToForceAHealthySite(t *testing.T) {
	t.Parallel()
	n, b := replicating(t)
	for _, path := range []string{failoverForm, siteForm} {
		wantText(t, b.open(path+"?mode=forced", nil), `value="planned" checked`)
		wantText(t, b.open(path+"?mode=forced&chosen=yes", nil), `value="forced" checked`)
	}

	// While a hook stops a switchover, only a forced failover is possible.
	n.Offer(t, fsm.StepOffer{Name: "quiesce", Kind: fsm.StepBefore})
	n.Do(t, fsm.RequestFailover{ID: "planned", Cluster: apitest.ClusterAA, Target: "site-b", Mode: fsm.Planned})
	n.FailStep(t)
	wantText(t, b.open(failoverForm, nil), "forced only", `value="planned" checked`)
}

func TestTheFormOfAHeldClusterOffersTheAdvisedSite(t *testing.T) {
	t.Parallel()
	n, b := replicating(t)
	n.Do(t, fsm.RequestFailover{ID: "f1", Cluster: apitest.ClusterAA, Target: "site-b", Mode: fsm.Planned, Run: &fsm.RunOptions{Enable: true}})
	n.Claim(t)
	f, _ := n.Failover()
	n.Do(t, fsm.AttemptEnded{Failover: f.ID, Attempt: f.Attempt, ClaimIndex: f.ClaimIndex, Error: "the pool is full"})
	n.Claim(t)
	wantText(t, b.open("/ui/runs/f1", nil), "attempt 2", "the pool is full")

	f, _ = n.Failover()
	n.Do(t, fsm.FailoverRefused{Failover: f.ID, Attempt: f.Attempt, ClaimIndex: f.ClaimIndex, Refusal: fsm.UnableToFailOver})
	wantText(t, b.open(clusterPage, nil), "is held", "such as default")
	wantText(t, b.open(failoverForm, nil), `value="default" checked`, `value="site-b">`, `value="forced" checked`)
	b.submit(failoverForm, b.fill(failoverForm, confirmed+"&mode=forced&target=default"))
}

// The Ceph driver leaves a former primary unreachable, and the members take it through the other states.
func TestWhatEachStateOfAFormerPrimaryAllows(t *testing.T) {
	t.Parallel()
	type report func(old fsm.OldSite, epoch uint64) fsm.Command
	var (
		closed report = func(old fsm.OldSite, epoch uint64) fsm.Command {
			return fsm.SiteClosed{Host: old.Owner, BackendID: old.BackendID, Epoch: epoch}
		}
		failed report = func(old fsm.OldSite, epoch uint64) fsm.Command {
			return fsm.SiteFailed{Host: old.Owner, BackendID: old.BackendID, Epoch: epoch, Error: "cannot demote an image"}
		}
		resyncing report = func(fsm.OldSite, uint64) fsm.Command { return fsm.ReprotectSite{Cluster: apitest.ClusterAA} }
		resynced  report = func(old fsm.OldSite, epoch uint64) fsm.Command {
			return fsm.SiteResynced{Host: old.Owner, BackendID: old.BackendID, Epoch: epoch, AskedIn: old.AskedIn}
		}
	)
	for name, tc := range map[string]struct {
		left       fsm.OldSiteState
		reports    []report
		activeLost bool

		offers   bool   // the cluster's page has the button, and the form can be sent
		refusal  string // of a form that is sent all the same
		want     fsm.OldSiteState
		failback bool // a planned one is accepted
	}{
		"unreachable":         {left: fsm.OldSiteUnreachable, refusal: "is not demoted yet", want: fsm.OldSiteUnreachable},
		"open":                {left: fsm.OldSiteOpen, refusal: "is not demoted yet", want: fsm.OldSiteOpen},
		"not demoted":         {left: fsm.OldSiteOpen, reports: []report{failed}, refusal: "is not demoted yet", want: fsm.OldSiteUnreachable},
		"closed":              {left: fsm.OldSiteUnreachable, reports: []report{closed}, offers: true, want: fsm.OldSiteResyncing},
		"closed, active lost": {left: fsm.OldSiteClosed, activeLost: true, refusal: "the best that is left", want: fsm.OldSiteClosed},
		"resyncing":           {left: fsm.OldSiteClosed, reports: []report{resyncing}, want: fsm.OldSiteResyncing},
		"resynced":            {left: fsm.OldSiteClosed, reports: []report{resyncing, resynced}, failback: true},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			n, b := replicating(t)
			formerPrimary := func() fsm.OldSite {
				for old := range n.Known().OldSites(apitest.ClusterAA) {
					return old
				}
				return fsm.OldSite{}
			}
			n.Do(t, fsm.RequestFailover{ID: "f1", Cluster: apitest.ClusterAA, Target: "site-b", Mode: fsm.Forced})
			n.Finish(t, tc.left)
			cl, _ := n.Known().Cluster(apitest.ClusterAA)
			for _, next := range tc.reports {
				n.Do(t, next(formerPrimary(), cl.Epoch))
			}
			if tc.activeLost {
				reportActiveSite(t, n, siteGone)
			}

			for path, offer := range map[string]string{clusterPage: reprotectForm, reprotectForm: "Discard and reprotect"} {
				if page := b.open(path, nil); bytes.Contains(page.Body, []byte(offer)) != tc.offers {
					t.Errorf("%s offers to reprotect: got %t, want %t\n%s", path, !tc.offers, tc.offers, page.Body)
				}
			}
			back := b.open(failoverForm, b.fill(failoverForm, "mode=planned&target=default"))
			if accepted := back.Status == http.StatusSeeOther; accepted != tc.failback {
				t.Errorf("the failback has the status %d:\n%s", back.Status, back.Body)
			}
			if sent := b.open(reprotectForm, b.fill(reprotectForm, confirmed+"&site=default")); tc.refusal != "" {
				apitest.WantStatus(t, sent, http.StatusConflict)
				wantText(t, sent, tc.refusal)
			}
			if got := formerPrimary().State; got != tc.want {
				t.Errorf("the site is %q, want %q", got, tc.want)
			}
		})
	}
}

func TestG17_AnOpenFormDiscardsNothingOnceTheActiveSiteIsLost(t *testing.T) {
	t.Parallel()
	n, b := returned(t)
	const path = clusterPage + "/reprotect?site=site-c"
	form := b.fill(path, confirmed)
	reportActiveSite(t, n, siteGone)
	before := n.Count()
	wantText(t, b.open(path, form), "the best that is left")
	if n.Count() != before {
		t.Error("the quarantined copies are being discarded")
	}
	wantNoText(t, b.open(clusterPage, nil), "/reprotect")
}

func TestTheRPOFormChangesOnlyWhatItsUserChanged(t *testing.T) {
	t.Parallel()
	n, b := replicating(t)
	wantPromise := func(loss, every time.Duration, sample int) {
		t.Helper()
		if cl, _ := n.Known().Cluster(apitest.ClusterAA); cl.Promise.MaxLoss != loss || cl.Promise.Every != every || cl.Promise.Sample != sample {
			t.Errorf("got %+v, want %s, %s and %d", cl.Promise, loss, every, sample)
		}
	}
	b.submit(promiseForm, b.fill(promiseForm, "max_loss=5m"))
	raising := b.fill(promiseForm, "max_loss=10m")
	clearing := b.fill(promiseForm, "max_loss=5m&clear=yes")
	b.submit(promiseForm, b.fill(promiseForm, "max_loss=5m&drill_every=24h&sample=3"))

	b.submit(promiseForm, raising)
	wantPromise(10*time.Minute, 24*time.Hour, 3)
	b.submit(promiseForm, clearing)
	wantPromise(0, 24*time.Hour, 3)
	b.submit(promiseForm, b.fill(promiseForm, "max_loss=1m&drill_every=&sample=3"))
	wantPromise(time.Minute, 0, 0)
}

func TestErrorsUseTheLabelsOfTheForm(t *testing.T) {
	t.Parallel()
	_, b := replicating(t)
	for typed, want := range map[string]string{
		"max_loss=soon":                 `“Lose at most (RPO)”: max_loss "soon" must be a duration`,
		"max_loss=drill_every":          `“Lose at most (RPO)”: max_loss "drill_every" must be a duration`,
		"drill_every=1s":                "Invalid input for “Drill every”",
		"sample=3":                      "use --drill-every.",
		"drill_every=24h&sample=999999": "“Volumes to copy”",
	} {
		wantText(t, b.open(promiseForm, b.fill(promiseForm, typed)), want)
	}

	form := b.fill(promiseForm, "max_loss=5m")
	b.submit(promiseForm, form)
	form.Set("max_loss", "6m")
	wantText(t, b.open(promiseForm, form), "This form was sent before with other entries", `value="6m"`)
}

func TestFormsKeepTheirEntriesWithoutALeader(t *testing.T) {
	t.Parallel()
	for path, typed := range map[string]string{
		failoverForm:             confirmed + "&mode=forced&target=site-b",
		siteForm:                 forcedSite,
		promiseForm:              "max_loss=5m",
		clusterPage + "/drill":   confirmed + "&site=site-b",
		clusterPage + "/enable":  "",
		clusterPage + "/servers": confirmed,
	} {
		synctest.Test(t, func(t *testing.T) {
			n, b := replicating(t)
			form := b.fill(path, typed+"&reason=fire")
			n.LoseLeader()
			page := b.open(path, form)
			apitest.WantStatus(t, page, http.StatusServiceUnavailable)
			wantText(t, page, "No leader", "Your entries are kept", `value="fire"`, form.Get("key"))
			if found := regexp.MustCompile(`this-node|Idempotency|deadline`).Find(page.Body); found != nil {
				t.Errorf("%s says %q:\n%s", path, found, page.Body)
			}
		})
	}
}
