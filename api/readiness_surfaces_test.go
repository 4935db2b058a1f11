package api_test

import (
	"context"
	"fmt"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/lockstep-storage/lockstep/api"
	"github.com/lockstep-storage/lockstep/api/client"
	"github.com/lockstep-storage/lockstep/api/internal/apitest"
	"github.com/lockstep-storage/lockstep/api/operator/advice"
	"github.com/lockstep-storage/lockstep/fsm"
	"github.com/lockstep-storage/lockstep/fsm/explain"
	"github.com/lockstep-storage/lockstep/fsm/preflight"
)

// deployment has a healthy cluster with the volumes v1 and v2, which replicate to site-b.
type deployment struct {
	*testing.T

	node   *apitest.Node
	server *api.Server

	target      api.Replication // the measurement of site-b
	unreachable string          // the site that the members do not reach when they are asked
	leaderless  bool
}

func newDeployment(t *testing.T) *deployment {
	t.Helper()
	d := &deployment{T: t, node: apitest.NewNode(t)}
	d.target = api.Replication{BackendID: "site-b", Host: "vol1@aa", Reachable: true, Healthy: true}
	for i, site := range []string{"default", "site-b", "site-c"} {
		peer := api.Peer{ID: fmt.Sprint("vol", i+1), Site: site, Voter: true, Alive: true}
		d.node.PeerList = append(d.node.PeerList, peer)
	}
	d.node.Upgraded(t)
	d.node.Report(t, apitest.ClusterAA, fsm.Abilities{Testify: true, Ancestry: true})
	d.do(fsm.SetPromise{Cluster: apitest.ClusterAA, Promise: fsm.Promise{MaxLoss: time.Minute}})
	for _, id := range []string{"v1", "v2"} {
		d.do(fsm.CreateVolume{Volume: fsm.Volume{ID: id, Size: 1, Cluster: apitest.ClusterAA, Host: "vol1@aa", Replicated: true}})
		d.node.Locate(t)
	}
	d.fenceByPolicy()
	d.server = apitest.NewServer(t, d.node, func(cfg *api.Config) {
		cfg.Replication = d.measure
		cfg.Reaches = d.reach
	})
	return d
}

// fenceByPolicy leaves the policy "fenced" with a successful fence, and the cluster as the next to release.
// The fence is part of another cluster's run, so no other surface sees it.
func (d *deployment) fenceByPolicy() {
	const other = "solo@bb"
	terms := fsm.AutoTerms{Clusters: []string{other, apitest.ClusterAA}, Target: "site-b", Mode: fsm.AutoOn, After: time.Minute}
	d.do(fsm.AnnounceSteps{Host: other, Offer: fsm.Offer{Steps: []fsm.StepOffer{{Name: "power", Kind: fsm.StepFence}}}},
		fsm.SetAuto{Name: "fenced", Terms: terms})
	acting := fsm.AutoVerdict{State: fsm.AutoActing, Version: d.node.Known().Index(), Term: 1, At: fsm.TimeOf(time.Now())}
	d.do(fsm.JudgeAuto{Name: "fenced", ID: "fence", Verdict: acting, Epochs: d.node.Known().AutoEpochs("fenced")})

	task := fsm.StepTask{Run: "fence", Kind: fsm.StepFence, Name: "power"}
	d.do(fsm.AssignStep{Task: task, State: fsm.StepDue, Term: 1, To: other})
	task.Attempt = 1
	task.Host = other
	d.do(fsm.ClaimStep{Task: task}, fsm.EndStep{Task: task})
}

func (d *deployment) do(cmds ...fsm.Command) {
	d.Helper()
	d.node.Do(d.T, cmds...)
}

func (d *deployment) must(err error) {
	d.Helper()
	if err != nil {
		d.Fatal(err)
	}
}

func (d *deployment) requestFailover(site string) {
	d.do(fsm.RequestFailover{ID: "to-" + site, Cluster: apitest.ClusterAA, Target: site, Mode: fsm.Forced})
}

// measure also reports site-c as unreachable, so that only site-b can protect a volume.
func (d *deployment) measure(cluster string) []api.Replication {
	if cluster != apitest.ClusterAA {
		return nil
	}
	target := d.target
	target.At = time.Now()
	return []api.Replication{target, {BackendID: "site-c", Host: "vol1@aa", At: time.Now(), Lag: -1}}
}

func (d *deployment) reach(_ context.Context, _, from, to string) error {
	if d.unreachable == "" || (d.unreachable != from && d.unreachable != to) {
		return nil
	}
	return preflight.CheckReach(from, to, []preflight.Answer{{Node: "vol1", Err: context.DeadlineExceeded, Site: d.unreachable}})
}

func (d *deployment) loseLeader() {
	d.node.LoseLeader()
	d.leaderless = true
}

func (d *deployment) evidence() preflight.Evidence {
	e := preflight.Evidence{Now: time.Now(), Measured: api.Measurements(d.measure(apitest.ClusterAA))}
	for _, p := range d.node.PeerList {
		e.Nodes = append(e.Nodes, preflight.Node{ID: p.ID, Site: p.Site, Voter: p.Voter, Alive: p.Alive})
	}
	if !d.leaderless {
		e.Live = map[string]bool{}
		for host, presence := range d.node.Up {
			e.Live[host] = presence.Up
		}
	}
	return e
}

// RoundTrip serves a request in memory, and checks it against the API's description.
func (d *deployment) RoundTrip(r *http.Request) (*http.Response, error) {
	served := httptest.NewRequestWithContext(r.Context(), r.Method, r.URL.RequestURI(), r.Body)
	served.Header = r.Header
	w := httptest.NewRecorder()
	apitest.Checked(d.T, d.server.Handler()).ServeHTTP(w, served)
	return w.Result(), nil
}

func (d *deployment) client() *client.Client {
	c, err := client.New([]string{"node.invalid:9776"}, client.Options{HTTP: &http.Client{Transport: d}})
	d.must(err)
	if d.leaderless {
		return c.Stale()
	}
	return c
}

func (d *deployment) page(path string) string {
	w := httptest.NewRecorder()
	d.server.Handler().ServeHTTP(w, httptest.NewRequestWithContext(d.Context(), http.MethodGet, path, nil))
	if w.Code != http.StatusOK {
		d.Fatalf("%s: got %d %s", path, w.Code, w.Body)
	}
	return w.Body.String()
}

// effects holds the most severe effects of some conditions. Its code is that of the first condition
// that makes the target not ready.
type effects struct{ preflight.ReadinessCondition }

func (e effects) possible(mode fsm.Mode) bool { return e.EffectOn(mode) < preflight.Stalls }
func (e effects) ready() bool                 { return e.Protection == 0 }

// effectsOf makes sure that exactly the named conditions hold, and returns what their rows declare.
func (d *deployment) effectsOf(codes []string) effects {
	state := d.node.Clone()
	cl, _ := state.Cluster(apitest.ClusterAA)
	site := preflight.Survey(state, state, &cl, d.evidence())[1]

	var want effects
	var holding []string
	for _, p := range site.Problems(fsm.Forced) {
		holding = append(holding, p.Code)
		if want.ready() && p.Protection != 0 {
			want.Code = p.Code
		}
		want.Forced = max(want.Forced, p.Forced)
		want.Auto = max(want.Auto, p.Auto)
		want.Protection = max(want.Protection, p.Protection)
	}
	for _, p := range site.Problems(fsm.Planned) {
		holding = append(holding, p.Code)
		want.Planned = max(want.Planned, p.Planned)
		if explain.Error(p.Err) == "" {
			d.Errorf("%s has no message", p.Code)
		}
	}
	slices.Sort(holding)
	holding = slices.Compact(holding)
	if !slices.Equal(holding, slices.Sorted(slices.Values(codes))) {
		d.Fatalf("the conditions %q hold, want %q", holding, codes)
	}
	return want
}

func (d *deployment) checkStatus(want effects) {
	cl, err := d.client().Cluster(d.Context(), apitest.ClusterAA)
	d.must(err)
	got := cl.Outlook[1]
	if got.Forced.Possible != want.possible(fsm.Forced) || got.Planned.Possible != want.possible(fsm.Planned) {
		d.Errorf("status: got forced %+v and planned %+v", got.Forced, got.Planned)
	}
	if got.Readiness.Code != want.Code || (got.Readiness.State == client.TargetReady) != want.ready() {
		d.Errorf("status: got %+v, want the code %q", got.Readiness, want.Code)
	}
	word := advice.ReadyWord(cl, advice.Sites(cl)[1])
	if (word == "yes") != (want.ready() && want.possible(fsm.Planned)) {
		d.Errorf("status: READY is %q", word)
	}

	// Without a current answer, lockstep node quorum goes by the last report.
	if got.Readiness.State != client.TargetUnknown {
		peers, err := d.client().Peers(d.Context())
		d.must(err)
		loss := advice.QuorumOf(client.Status{}, peers).Lose(fsm.DefaultBackendID, []client.Cluster{cl})
		if loss.Survives != want.ready() {
			d.Errorf("quorum: got %+v", loss)
		}
	}
}

func (d *deployment) checkWebUI(want effects) {
	page := d.page("/ui/clusters/" + apitest.ClusterAA)
	for word, wanted := range map[string]bool{
		"ready":       want.possible(fsm.Planned) && want.ready(),
		"forced only": want.possible(fsm.Forced) && !want.possible(fsm.Planned),
	} {
		if shown := strings.Contains(page, `data-fact="ready site-b">`+word+"<"); shown != wanted {
			d.Errorf("web UI: shows %q: %v, want %v", word, shown, wanted)
		}
	}
}

func (d *deployment) checkMetrics(want effects) {
	const labels = `{backend_id="site-b",cluster="` + apitest.ClusterAA + `",`
	page := d.page("/metrics")
	for series, set := range map[string]bool{
		"lockstep_replication_target_ready" + labels + `host="vol1@aa"}`: want.ready(),
		"lockstep_site_failover_possible" + labels + `mode="forced"}`:    want.possible(fsm.Forced),
		"lockstep_site_failover_possible" + labels + `mode="planned"}`:   want.possible(fsm.Planned),
	} {
		line := series + " 0"
		if set {
			line = series + " 1"
		}
		if !strings.Contains(page, line) {
			d.Errorf("metrics: %s is missing", line)
		}
	}
}

func (d *deployment) checkWebhooks(want effects) {
	member, _ := d.node.Known().Service("vol1@aa")
	changes := api.ReadinessChanges(d.node.Clone(), &member, d.evidence())
	alerts := slices.ContainsFunc(changes, func(c fsm.ReportTarget) bool {
		return c.BackendID == "site-b" && !c.Ready && c.Reason != ""
	})
	if alerts == want.ready() {
		d.Errorf("webhooks: got %+v", changes)
	}
}

func (d *deployment) checkProtection(want effects) {
	p, err := d.client().Protection(d.Context(), client.ProtectionQuery{Cluster: apitest.ClusterAA}, time.Minute)
	d.must(err)
	allowed := map[preflight.ProtectionEffect][]int{0: {1, 2}, preflight.Degraded: {0, 1}, preflight.Unprotected: {0}}
	if !slices.Contains(allowed[want.Protection], p.VolumeCounts.Protected) {
		d.Errorf("protection: got %+v because of %+v", p.VolumeCounts, p.Causes)
	}
}

// checkAutoFailover evaluates a policy before and after its fence, with probes that show a lost site.
func (d *deployment) checkAutoFailover(want effects) {
	state := d.node.Clone()
	cl, _ := state.Cluster(apitest.ClusterAA)
	e := d.evidence()
	in := &preflight.PolicyInputs{Now: e.Now, Nodes: e.Nodes, Live: e.Live, Reports: []preflight.ProbeReport{{
		Host: "vol2@aa", Cluster: cl.Name, SiteEpoch: cl.SiteEpoch, Target: "site-b", TargetReachable: true,
		ResponseAge: time.Hour, UnreachableFor: time.Hour, RecoveryPointAge: time.Hour,
		HeartbeatAge: time.Hour, HeartbeatInterval: time.Second,
	}}}

	// The mode "advise" decides like "on", and needs no drill. The other policy has fenced before this one is armed.
	idle := fsm.AutoPolicy{Name: "idle", ArmedIn: state.Index(), Terms: fsm.AutoTerms{
		Clusters: []string{cl.Name}, Target: "site-b", Mode: fsm.AutoAdvise, After: time.Minute,
	}}
	if got := preflight.EvaluatePolicy(state, &idle, in); (got.State == fsm.AutoDue) != (want.Auto == 0) {
		d.Errorf("policy before its fence: got %+v", got)
	}
	fenced, _ := state.AutoPolicy("fenced")
	if got := preflight.EvaluatePolicy(state, &fenced, in); (got.Release == cl.Name) != (want.Auto < preflight.BlocksPromotion) {
		d.Errorf("policy after its fence: got %+v", got)
	}
}

func (d *deployment) checkPlanAndRequest(mode fsm.Mode, want preflight.Effect) {
	c := apitest.NewClient(d.T, d.server)
	body := obj{"cluster": apitest.ClusterAA, "backend_id": "site-b", "mode": mode, "allow_attached_volume": true, "allow_working_site": true}
	if d.leaderless {
		apitest.WantStatus(d.T, c.Do(http.MethodPost, "/v1/failovers", body), http.StatusServiceUnavailable)
		return
	}

	plan, err := d.client().PlanFailover(d.Context(), client.FailoverRequest{
		Cluster: apitest.ClusterAA, BackendID: "site-b", Mode: string(mode), AllowAttached: true,
	})
	d.must(err)
	objects := slices.ContainsFunc(plan.Checks, func(c client.Check) bool {
		return c.Result != "ok" && c.Message != "" && c.Name != "attachments" // which is no readiness condition
	})
	if plan.Possible != (want < preflight.Refuses) || objects != (want >= preflight.Warns) {
		d.Errorf("%s plan: got %+v", mode, plan)
	}
	answer := c.Do(http.MethodPost, "/v1/failovers", body)
	if accepted := answer.Status < http.StatusBadRequest; accepted != plan.Possible {
		d.Errorf("%s request: got %d %s", mode, answer.Status, answer.Body)
	}
}
