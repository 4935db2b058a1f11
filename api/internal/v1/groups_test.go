package v1_test

import (
	"net/http"
	"strings"
	"testing"

	"github.com/lockstep-storage/lockstep/api/internal/apitest"
	"github.com/lockstep-storage/lockstep/fsm"
)

func TestFailoverOfAGroupThroughV1(t *testing.T) {
	t.Parallel()
	c := apitest.NewGroupClient(t)
	id, plain := c.Group(c.Replicating), c.Group("plain")
	ask := func(body obj) apitest.Answer { return c.Do(http.MethodPost, "/v1/failovers", body) }
	to := func(group string) obj { return obj{"cluster": "mycluster@aa", "group": group, "backend_id": "site-b"} }
	before := c.Do(http.MethodGet, "/v1/failovers", nil)
	apitest.WantAnswers(t, []apitest.Answered{
		{"unknown", ask(to("x")), 404, `"field":"group","value":"x"`},
		{"of another cluster", ask(obj{"host": "solo@bb", "group": id, "backend_id": "site-b"}), 404, `"field":"group"`},
		{"not replicating", ask(to(plain)), 409, "is not a replication group type."},
		{"not enabled", ask(to(id)), 409, "but current status is: disabled. Cannot failover replication."},
		{"not a boolean", ask(obj{"cluster": "mycluster@aa", "group": id, "allow_attached_volume": "maybe"}), 400, `"field":"allow_attached_volume"`},
		{"enable", c.Act(id, "enable_replication", obj{}), 202, ""},
	})
	if after := c.Do(http.MethodGet, "/v1/failovers", nil); string(after.Body) != string(before.Body) {
		t.Errorf("refusals left %s", after.Body)
	}
	a := ask(to(id))
	apitest.WantStatus(t, a, http.StatusAccepted)
	if a.At(t, "group") != id || a.At(t, "cluster") != "mycluster@aa" || a.At(t, "target") != "site-b" || a.At(t, "phase") != "draining" {
		t.Errorf("got %s", a.Body)
	}
}

func TestG17_APlanNamesTheGroupsThatLeaveTheirSite(t *testing.T) {
	t.Parallel()
	c := apitest.NewGroupClient(t)
	id := c.Group(c.Replicating)
	ask := func(query, site, group string) apitest.Answer {
		return c.Do(http.MethodPost, "/v1/failovers"+query, obj{"cluster": apitest.ClusterAA, "group": group, "backend_id": site, "mode": "forced"})
	}
	apitest.WantStatus(t, c.Act(id, "enable_replication", obj{}), http.StatusAccepted)
	apitest.WantStatus(t, ask("", "site-b", id), http.StatusAccepted)
	c.N.Finish(t, fsm.OldSiteClosed)
	const leaves = "group g leaves site-b"
	for site, want := range map[string]bool{"site-c": true, "site-b": false, "default": false} {
		if plan := ask("?dry_run=true", site, ""); strings.Contains(string(plan.Body), leaves) != want {
			t.Errorf("to %s: %s", site, plan.Body)
		}
	}
	apitest.WantStatus(t, ask("", "site-c", id), http.StatusAccepted)
	c.N.Claim(t)
	f, _ := c.N.Failover()
	c.N.Do(t, fsm.GiveUp{Failover: f.ID, Attempt: f.Attempt, ClaimIndex: f.ClaimIndex, Term: 1})
	apitest.WantAnswers(t, []apitest.Answered{
		{"the held cluster", c.Do(http.MethodGet, "/v1/clusters/"+apitest.ClusterAA, nil), 200, `"held_group":{"id":"` + id + `","name":"g","site":"site-b"}`},
		{"the plan that ends the hold for all", ask("?dry_run=true", "default", ""), 200, leaves},
	})
}
