package v1_test

import (
	"net/http"
	"strings"
	"testing"

	"github.com/lockstep-storage/lockstep/api/internal/apitest"
	"github.com/lockstep-storage/lockstep/fsm"
)

// A site that is back and still writable is shown as such, in the cluster and in the
// metrics. It is resynchronised only after it is closed and an operator has asked.
func TestOldSiteIsShownUntilItFollowsAgain(t *testing.T) {
	t.Parallel()
	n := apitest.NewNode(t)
	c := apitest.NewClient(t, apitest.NewServer(t, n))
	const reprotect = "/v1/clusters/" + apitest.ClusterAA + "/reprotect"
	apitest.WantStatus(t, c.Do(http.MethodPost, "/v1/clusters/nope/reprotect", obj{}), http.StatusNotFound)
	apitest.WantStatus(t, c.Do(http.MethodPost, reprotect, obj{}), http.StatusConflict)
	c.Do(http.MethodPost, "/v1/failovers", obj{"cluster": apitest.ClusterAA, "backend_id": "site-b"})
	n.Finish(t, fsm.OldSiteOpen)

	shown := func(state, message string) {
		t.Helper()
		cl := c.Do(http.MethodGet, "/v1/clusters/"+apitest.ClusterAA, nil)
		said, _ := cl.At(t, "old_sites", 0, "message").(string)
		if cl.At(t, "old_sites", 0, "backend_id") != "default" || cl.At(t, "old_sites", 0, "state") != state || !strings.Contains(said, message) {
			t.Errorf("want state %s and message %q, got %s", state, message, cl.Body)
		}
		metric := `lockstep_cluster_old_site{backend_id="default",cluster="` + apitest.ClusterAA + `",state="` + state + `"} 1`
		if got := c.Do(http.MethodGet, "/metrics", nil); !strings.Contains(string(got.Body), metric) {
			t.Errorf("no %s in the metrics", metric)
		}
	}
	refused := func(method, path string, body obj, state string) {
		t.Helper()
		got := c.Do(method, path, body)
		apitest.WantStatus(t, got, http.StatusConflict)
		if said := got.Message(t); !strings.Contains(said, `site "default"`) || !strings.Contains(said, " is "+state) || !strings.Contains(said, "lockstep ") {
			t.Errorf("the refusal does not name the site, its state and a command: %s", said)
		}
	}
	back := obj{"cluster": apitest.ClusterAA, "backend_id": "default", "mode": "planned"}
	shown("open", "is back and still writable")
	refused(http.MethodPost, reprotect, obj{}, "open")
	refused(http.MethodPost, "/v1/failovers", back, "open")

	cl, _ := n.Clone().Cluster(apitest.ClusterAA)
	owner := ""
	for old := range n.Clone().OldSites(apitest.ClusterAA) {
		owner = old.Owner
	}
	n.Do(t, fsm.SiteClosed{Host: owner, BackendID: "default", Epoch: cl.Epoch})
	shown("closed", "lockstep reprotect "+apitest.ClusterAA+" default")
	refused(http.MethodPost, "/v1/failovers", back, "closed")

	apitest.WantStatus(t, c.Do(http.MethodPost, reprotect, obj{"backend_id": "default"}), http.StatusAccepted)
	askedIn := n.Clone().Index()
	n.Do(t, fsm.SiteResynced{Host: owner, BackendID: "default", Epoch: cl.Epoch, AskedIn: askedIn, Remaining: 7, Note: "the mirror starts"})
	shown("resyncing", "volumes left: 7 (the mirror starts)")
	refused(http.MethodPost, "/v1/failovers", back, "resyncing")

	n.Do(t, fsm.SiteResynced{Host: owner, BackendID: "default", Epoch: cl.Epoch, AskedIn: askedIn})
	if got := c.Do(http.MethodGet, "/v1/clusters/"+apitest.ClusterAA, nil); got.At(t, "old_sites", 0) != nil {
		t.Errorf("after the resync: %s", got.Body)
	}
	apitest.WantStatus(t, c.Do(http.MethodPost, "/v1/failovers", back), http.StatusAccepted)
}

// Cinder's request need not name a site. The cluster then goes to one that follows the
// active site, and not to one that it has left, whose data is old.
func TestFailoverWithoutATargetAvoidsOldSites(t *testing.T) {
	t.Parallel()
	n := apitest.NewNode(t)
	c := apitest.NewClient(t, apitest.NewServer(t, n))
	for _, site := range []string{"site-b", "default"} {
		apitest.WantStatus(t, c.Do(http.MethodPost, "/v1/failovers", obj{"cluster": apitest.ClusterAA, "backend_id": site, "mode": "forced"}), http.StatusAccepted)
		n.Finish(t, fsm.OldSiteClosed)
	}
	apitest.WantStatus(t, c.Do(http.MethodPut, "/v3/os-services/failover", obj{"cluster": apitest.ClusterAA}), http.StatusAccepted)
	if f, _ := n.Failover(); f.Target != "site-c" {
		t.Errorf("the cluster goes to %q", f.Target)
	}
}
