package v1_test

import (
	"bytes"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/lockstep-storage/lockstep/api"
	"github.com/lockstep-storage/lockstep/api/client"
	"github.com/lockstep-storage/lockstep/api/internal/apitest"
	"github.com/lockstep-storage/lockstep/api/operator/postmortem"
	"github.com/lockstep-storage/lockstep/fsm"
)

func TestOldDrillsAreListedInPagesAndReported(t *testing.T) {
	t.Parallel()
	n := apitest.NewNode(t)
	n.Drillable(t)
	s := apitest.NewServer(t, n)
	c := goClient(t, s)
	find := func(q client.DrillQuery) (all []client.Run) {
		for r, err := range c.FindDrills(t.Context(), q) {
			all = append(all, must(r, err))
		}
		slices.Reverse(all)
		return all
	}
	var first client.Run
	for i := range 280 {
		id := must(c.RequestDrill(t.Context(), client.DrillRequest{Cluster: apitest.ClusterAA, BackendID: "site-b"}, "")).ID
		n.TestDrill(t, fsm.DrilledVolume{ID: "drilled", Age: 3 * time.Second})
		if must(c.AbandonDrill(t.Context(), id)); i == 0 {
			first = find(client.DrillQuery{Reports: true})[0]
		}
	}
	old := must(c.Run(t.Context(), first.ID))
	if len(old.Record) == 0 || !bytes.Equal(old.Record, first.Record) {
		t.Errorf("the record has changed from\n%s\nto\n%s", first.Record, old.Record)
	}
	all := find(client.DrillQuery{})
	said := strings.Join(append(postmortem.NewDrill(old).Summary, postmortem.NewPeriod(client.DrillQuery{}, all).Summary...), " ")
	for _, want := range []string{"passed with 1 of 1 volume", "at most 3s behind", "is abridged", "at site-b had 280 drills", "280 passed"} {
		if !strings.Contains(said, want) {
			t.Errorf("the reports lack %q: %s", want, said)
		}
	}
	if got := find(client.DrillQuery{Since: all[5].RequestedAt, Before: all[7].RequestedAt}); len(got) != 2 || got[0].ID != all[5].ID {
		t.Errorf("a period of two drills has %d", len(got))
	}
	for query, want := range map[string]string{"before=2001-01-01T00:00:00Z": `"drills":[]`, "since=May": `"field":"since"`} {
		if got := apitest.NewClient(t, s).Do(http.MethodGet, "/v1/drills?"+query, nil); !strings.Contains(string(got.Body), want) {
			t.Errorf("%s: got %.200s, want %s", query, got.Body, want)
		}
	}
}

func TestAReportNamesItsOperatorAsKeystoneDoes(t *testing.T) {
	t.Parallel()
	n := apitest.NewNode(t)
	n.Drillable(t)
	keystone, tokens := apitest.FakeKeystone(t, apitest.EveryRole())
	s := httptest.NewServer(apitest.NewServer(t, n, func(c *api.Config) { c.Authenticator = keystone }).Handler())
	defer s.Close()
	c := must(client.New([]string{s.URL}, client.Options{Token: tokens["admin"]}))
	r := must(c.RequestDrill(t.Context(), client.DrillRequest{Cluster: apitest.ClusterAA, BackendID: "site-b"}, ""))
	if got, want := postmortem.NewDrill(r).Summary[1], "Operator the admin ("+r.RequestedBy+") asked"; !strings.HasPrefix(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestAClusterNamesAMissingFenceWithoutADrill(t *testing.T) {
	t.Parallel()
	n := apitest.NewNode(t)
	n.Offer(t, fsm.StepOffer{Name: "ipmi", Kind: fsm.StepFence, Missing: true}, fsm.StepOffer{Name: "dns", Kind: fsm.StepAfter})
	got := must(goClient(t, apitest.NewServer(t, n)).Cluster(t.Context(), apitest.ClusterAA)).MissingSteps
	if len(got) != 1 || !strings.HasPrefix(got[0], "the fence hook ipmi cannot start on ") {
		t.Errorf("got %q", got)
	}
}
