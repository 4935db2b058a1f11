package v1_test

import (
	"net/http"
	"slices"
	"strings"
	"testing"

	"github.com/lockstep-storage/lockstep/api/client"
	"github.com/lockstep-storage/lockstep/api/internal/apitest"
	"github.com/lockstep-storage/lockstep/fsm"
)

func TestAFailedDrillShowsInItsClusterThePlanAndTheMetrics(t *testing.T) {
	t.Parallel()
	n := apitest.NewNode(t)
	n.Drillable(t)
	s := apitest.NewServer(t, n)
	c, asked := goClient(t, s), client.DrillRequest{Cluster: apitest.ClusterAA, BackendID: "site-b"}
	id := must(c.RequestDrill(t.Context(), asked, "key")).ID
	if again := must(c.RequestDrill(t.Context(), asked, "key")).ID; again != id {
		t.Errorf("the repeat names %s, want %s", again, id)
	}
	n.TestDrill(t, fsm.DrilledVolume{ID: "a", Copied: true}, fsm.DrilledVolume{ID: "drilled", Age: -1, Problem: "damaged"})
	n.FailStep(t)
	d := must(c.Run(t.Context(), id)).Drill
	if d.Passed || d.Failed != 1 || d.Volumes[0].ID != "drilled" || d.Volumes[0].Age != "" || !strings.Contains(d.CleanUpError, "no luck") {
		t.Errorf("got %+v", d)
	}
	cl := must(c.Cluster(t.Context(), apitest.ClusterAA))
	if site := cl.Promise.Sites[0]; site.Failed != id || len(site.Breaches) != 1 || cl.Drill.ID != id || cl.Drill.Drill.Volumes != nil || cl.Run != nil {
		t.Errorf("got %+v and %+v", cl.Promise, cl.Drill)
	}
	for path, want := range map[string]string{
		"/v1/runs":   `"runs":[]`,
		"/v1/drills": id,
		"/metrics":   `lockstep_promise_broken{backend_id="site-b",breach="drill_failed",cluster="mycluster@aa"} 1`,
		"/metrics?":  `lockstep_drill_clean_up_failing{cluster="mycluster@aa"} 1`,
	} {
		if got := apitest.NewClient(t, s).Do(http.MethodGet, path, nil); !strings.Contains(string(got.Body), want) {
			t.Errorf("%s lacks %s:\n%s", path, want, got.Body)
		}
	}
	if r := must(c.AbandonDrill(t.Context(), id)); r.State != client.RunFailed {
		t.Errorf("the abandoned drill is %s", r.State)
	}
}

func TestBadDrillsAndPromisesNameTheirCause(t *testing.T) {
	t.Parallel()
	n := apitest.NewNode(t)
	n.Drillable(t)
	n.Report(t, "solo@bb", fsm.Abilities{})
	c := goClient(t, apitest.NewServer(t, n))
	drill := func(cluster, site string, o client.DrillOptions) error {
		_, err := c.RequestDrill(t.Context(), client.DrillRequest{Cluster: cluster, BackendID: site, DrillOptions: o}, "")
		return err
	}
	promise := func(terms client.Terms) error {
		_, err := c.SetPromise(t.Context(), apitest.ClusterAA, terms)
		return err
	}
	for _, tc := range []struct {
		err                error
		code, field, value string
		allowed            []string // unless any will do
	}{
		{drill(apitest.ClusterAA, "", client.DrillOptions{}), client.CodeInvalid, "backend_id", "", []string{"site-b", "site-c"}},
		{drill(apitest.ClusterAA, "site-b", client.DrillOptions{Keep: "2 hours"}), client.CodeInvalid, "keep", "2 hours", nil},
		{drill(apitest.ClusterAA, "site-b", client.DrillOptions{Group: "g"}), client.CodeNotFound, "group", "g", nil},
		{drill("solo@bb", "", client.DrillOptions{}), client.CodeInvalid, "cluster", "solo@bb", nil},
		{promise(client.Terms{MaxLoss: "5"}), client.CodeInvalid, "max_loss", "5", nil},
	} {
		got := refusalIn(tc.err)
		if !refusesField(tc.err, tc.code, tc.field, tc.value) || (tc.allowed != nil && !slices.Equal(got.Allowed, tc.allowed)) {
			t.Errorf("got %+v, want %+v", got, tc)
		}
	}
	for want, err := range map[string]error{
		"give the project's id":        drill(apitest.ClusterAA, "site-b", client.DrillOptions{Project: "demo"}),
		"168h":                         drill(apitest.ClusterAA, "site-b", client.DrillOptions{Keep: "8d"}),
		"drill_every must be 60s to 8": promise(client.Terms{DrillEvery: "5s"}),
	} {
		if err == nil || !strings.Contains(strings.ToLower(err.Error()), want) {
			t.Errorf("got %v, want %q", err, want)
		}
	}
}
