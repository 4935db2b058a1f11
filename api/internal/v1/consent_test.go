package v1_test

import (
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/lockstep-storage/lockstep/api"
	"github.com/lockstep-storage/lockstep/api/client"
	"github.com/lockstep-storage/lockstep/api/internal/apitest"
	"github.com/lockstep-storage/lockstep/fsm"
)

// outage is a cluster whose active site a test can take away.
type outage struct {
	*apitest.Node

	t   *testing.T
	api *apitest.Client
	lag time.Duration
}

func newOutage(t *testing.T) *outage {
	t.Helper()
	o := &outage{Node: apitest.NewNode(t), t: t, lag: time.Second}
	o.Upgraded(t)
	o.api = apitest.NewClient(t, apitest.NewServer(t, o.Node, func(cfg *api.Config) {
		cfg.Replication = func(string) []api.Replication {
			return []api.Replication{{BackendID: "site-c", At: time.Now(), Reachable: true, Healthy: true, Lag: o.lag}}
		}
	}))
	o.report("")
	return o
}

// report lets all members report a problem with the active site, or none.
func (o *outage) report(problem string) {
	for _, host := range []string{"vol1@aa", "vol2@aa", "vol3@aa"} {
		o.Switched(o.t, host, problem)
	}
}

func (o *outage) switchTo(id, site string) {
	o.Do(o.t, fsm.RequestFailover{ID: id, Cluster: apitest.ClusterAA, Target: site, Mode: fsm.Forced})
	o.Finish(o.t, fsm.OldSiteClosed)
}

// consenting returns a client whose user has just read the plan of a request.
func (o *outage) consenting(request obj) *apitest.Client {
	situation, _ := o.api.Do(http.MethodPost, "/v1/failovers?dry_run=true", request).At(o.t, "situation").(string)
	return o.api.With(client.HeaderSituation, situation)
}

func toSiteC(mode string) obj {
	return obj{"cluster": apitest.ClusterAA, "backend_id": "site-c", "mode": mode}
}

func TestG17_AConsentEndsWithItsSituation(t *testing.T) {
	t.Parallel()
	const lost = "no such device"
	thereAndBack := func(o *outage) {
		o.switchTo("there", "site-b")
		o.switchTo("back", "default")
	}
	for name, tc := range map[string]struct {
		mode, problem string
		then          func(*outage)
		refusal       string
	}{
		"the lag grows":                  {"forced", lost, func(o *outage) { o.lag = time.Hour }, ""},
		"a member dies":                  {"forced", lost, func(o *outage) { o.SetUp("vol3@aa", false) }, ""},
		"the loss is noticed":            {"forced", "", func(o *outage) { o.report(lost) }, ""},
		"the site returns for a planned": {"planned", lost, func(o *outage) { o.report("") }, ""},
		"the site returns":               {"forced", lost, func(o *outage) { o.report("") }, "the site works again"},
		"another operator was first":     {"forced", lost, thereAndBack, "has failed over in the meantime"},
		"a failover overtakes the check": {"forced", lost, func(o *outage) { o.BeforePropose = func() { thereAndBack(o) } }, "has failed over in the meantime"},
		"a volume would stay": {"planned", "", func(o *outage) {
			o.Do(o.t, fsm.CreateVolume{Volume: fsm.Volume{ID: "new", ProjectID: apitest.Project, Size: 1, Cluster: apitest.ClusterAA, Host: "vol1@aa"}})
			o.Work(o.t)
		}, "would now stay behind"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			o := newOutage(t)
			o.report(tc.problem)
			user := o.consenting(toSiteC(tc.mode))
			tc.then(o)

			got := user.Do(http.MethodPost, "/v1/failovers", toSiteC(tc.mode))
			if tc.refusal == "" {
				apitest.WantStatus(t, got, http.StatusAccepted)
				return
			}
			if got.At(t, "code") != client.CodeStale || got.At(t, "field") != client.FieldSituation || !strings.Contains(got.Message(t), tc.refusal) {
				t.Fatalf("got %d %s, want a refusal that says %q", got.Status, got.Body, tc.refusal)
			}
			apitest.WantStatus(t, o.consenting(toSiteC(tc.mode)).Do(http.MethodPost, "/v1/failovers", toSiteC(tc.mode)), http.StatusAccepted)
		})
	}
}

func TestARepeatedRequestOutlastsItsSituation(t *testing.T) {
	t.Parallel()
	o := newOutage(t)
	user := o.consenting(toSiteC("forced")).With("Idempotency-Key", "once")
	first := user.Do(http.MethodPost, "/v1/failovers", toSiteC("forced"))
	o.Finish(t, fsm.OldSiteClosed)
	if again := user.Do(http.MethodPost, "/v1/failovers", toSiteC("forced")); again.Status != http.StatusAccepted || again.At(t, "id") != first.At(t, "id") {
		t.Errorf("got %d %s, want the first failover", again.Status, again.Body)
	}
}

func TestEachRequestWithConsentChecksItsSituation(t *testing.T) {
	t.Parallel()
	o := newOutage(t)
	early := o.consenting(toSiteC("forced"))
	o.switchTo("away", "site-b")
	for path, body := range map[string]obj{
		"/v1/failovers": toSiteC("forced"),
		"/v1/runs":      {"cluster": apitest.ClusterAA, "hosts_off": true},
		"/v1/clusters/" + apitest.ClusterAA + "/reprotect": {"backend_id": "default", "force": true},
	} {
		for _, user := range []*apitest.Client{early, o.api.With(client.HeaderSituation, "made up")} {
			if got := user.Do(http.MethodPost, path, body); got.At(t, "field") != client.FieldSituation {
				t.Errorf("%s: got %d %s", path, got.Status, got.Body)
			}
		}
	}
}

func TestG17_NothingIsDiscardedWhileTheActiveSiteIsLost(t *testing.T) {
	t.Parallel()
	const reprotect = "/v1/clusters/" + apitest.ClusterAA + "/reprotect"
	o := newOutage(t)
	o.switchTo("away", "site-b")
	o.Do(t, fsm.ReportSites{Host: "vol1@aa", Sites: []fsm.SiteReport{{BackendID: "site-c", Identity: "C", Aside: fsm.Aside{Copies: 1, Mark: "m"}}}})
	o.report("no such device")

	for _, body := range []obj{{"backend_id": "default"}, {"backend_id": "site-c", "set_aside": "m"}} {
		before := o.Count()
		got := o.api.Do(http.MethodPost, reprotect, body)
		if got.Status != http.StatusConflict || got.At(t, "code") != client.CodeConflict || got.At(t, "field") != "force" || o.Count() != before {
			t.Errorf("%v: got %d %s", body, got.Status, got.Body)
		}
		body["force"] = true
		apitest.WantStatus(t, o.api.Do(http.MethodPost, reprotect, body), http.StatusAccepted)
	}
}
