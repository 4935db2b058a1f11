package v1_test

import (
	"net/http"
	"strings"
	"testing"

	"github.com/lockstep-storage/lockstep/api/internal/apitest"
	"github.com/lockstep-storage/lockstep/fsm"
)

func TestMessagesNameThePrimarySiteAndKeepQuotedText(t *testing.T) {
	t.Parallel()
	n := apitest.NewNode(t)
	c := apitest.NewClient(t, apitest.NewServer(t, n))
	const cluster = "/v1/clusters/" + apitest.ClusterAA
	want := func(said any, part string) {
		t.Helper()
		if text, _ := said.(string); !strings.Contains(text, part) {
			t.Errorf("%q does not contain %q", said, part)
		}
	}
	failOver := func(site string) obj { return obj{"cluster": apitest.ClusterAA, "backend_id": site} }
	n.Do(t, fsm.NamePrimary{Cluster: apitest.ClusterAA, Name: "fra1"})

	want(c.Do(http.MethodPost, "/v1/failovers", failOver("typo")).Message(t), `"fra1"`)
	want(string(c.Do(http.MethodPost, "/v1/failovers?dry_run=true", failOver("fra1")).Body), "fra1 is already the active site")
	want(string(c.Do(http.MethodGet, cluster+"?outlook=true", nil).Body), "site fra1")

	// Leave the primary site, which then is demoted.
	c.Do(http.MethodPost, "/v1/failovers", failOver("site-b"))
	n.Finish(t, fsm.OldSiteOpen)
	cl, _ := n.Clone().Cluster(apitest.ClusterAA)
	owner := ""
	for old := range n.Clone().OldSites(apitest.ClusterAA) {
		owner = old.Owner
	}
	n.Do(t, fsm.SiteClosed{Host: owner, BackendID: "default", Epoch: cl.Epoch})
	want(c.Do(http.MethodGet, cluster, nil).At(t, "old_sites", 0, "message"), "lockstep reprotect "+apitest.ClusterAA+" fra1")

	// A driver's note may have the word in any sense.
	const note = "the mirror has returned to default settings"
	apitest.WantStatus(t, c.Do(http.MethodPost, cluster+"/reprotect", obj{"backend_id": "fra1"}), http.StatusAccepted)
	n.Do(t, fsm.SiteResynced{Host: owner, BackendID: "default", Epoch: cl.Epoch, AskedIn: n.Clone().Index(), Remaining: 7, Note: note})
	want(c.Do(http.MethodGet, cluster, nil).At(t, "old_sites", 0, "message"), "site fra1 is resyncing, volumes left: 7 ("+note+")")
}
