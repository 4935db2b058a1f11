package v1_test

import (
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/lockstep-storage/lockstep/api"
	"github.com/lockstep-storage/lockstep/api/internal/apitest"
	"github.com/lockstep-storage/lockstep/fsm"
)

func TestDataSetAsideAreShownUntilTheyAreDiscarded(t *testing.T) {
	t.Parallel()
	n := apitest.NewNode(t)
	n.Do(t, fsm.FinalizeFormat{Format: fsm.Format},
		fsm.ReportSites{Host: "vol1@aa", Sites: []fsm.SiteReport{{BackendID: "site-b", Identity: "B", Aside: fsm.Aside{Copies: 2, Mark: "m", Note: "in aside/"}}}})
	c := apitest.NewClient(t, apitest.NewServer(t, n))
	const cluster = "/v1/clusters/" + apitest.ClusterAA
	if said, _ := c.Do(http.MethodGet, cluster, nil).At(t, "sites", 0, "set_aside", "message").(string); !strings.Contains(said, "lockstep reprotect "+apitest.ClusterAA+" site-b") {
		t.Errorf("the site says %q", said)
	}
	apitest.WantStatus(t, c.Do(http.MethodPost, cluster+"/reprotect", obj{"backend_id": "site-b", "set_aside": "earlier"}), http.StatusConflict)
	if got := c.Do(http.MethodPost, cluster+"/reprotect", obj{"backend_id": "site-b", "set_aside": "m"}); got.At(t, "sites", 0, "set_aside", "discarding") != true {
		t.Errorf("after the request: %s", got.Body)
	}
}

func TestFailoverRecordsTheLastContact(t *testing.T) {
	t.Parallel()
	n := apitest.NewNode(t)
	n.Do(t, fsm.FinalizeFormat{Format: fsm.Format})
	contact := fsm.Contact{At: fsm.TimeOf(time.Now()), LagKnown: true, LagMS: 1200, Down: true}
	c := apitest.NewClient(t, apitest.NewServer(t, n, func(cfg *api.Config) {
		cfg.Replication = func(string) []api.Replication {
			return []api.Replication{{BackendID: "site-b", Reachable: true, At: time.Now(), Contact: contact}}
		}
	}))
	got := c.Do(http.MethodPost, "/v1/failovers", obj{"cluster": apitest.ClusterAA, "backend_id": "site-b", "mode": "forced"})
	if got.At(t, "last_contact", "lag") != "1.2s" || got.At(t, "last_contact", "down") != true {
		t.Errorf("got %s", got.Body)
	}
}
