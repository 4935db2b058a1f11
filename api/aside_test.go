package api_test

import (
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/lockstep-storage/lockstep/api"
	"github.com/lockstep-storage/lockstep/fsm"
)

func TestDataSetAsideAreShownUntilTheyAreDiscarded(t *testing.T) {
	t.Parallel()
	n := newNode(t)
	n.do(t, fsm.FinalizeFormat{Format: fsm.Format},
		fsm.ReportSites{Host: "vol1@aa", Sites: []fsm.SiteReport{{BackendID: "site-b", Identity: "B", Aside: fsm.Aside{Copies: 2, Mark: "m", Note: "in aside/"}}}})
	c := newClient(t, newServer(t, n))
	const cluster = "/v1/clusters/" + clusterAA
	if said, _ := c.do(http.MethodGet, cluster, nil).at(t, "sites", 0, "set_aside", "message").(string); !strings.Contains(said, "lockstep reprotect "+clusterAA+" site-b") {
		t.Errorf("the site says %q", said)
	}
	wantStatus(t, c.do(http.MethodPost, cluster+"/reprotect", obj{"backend_id": "site-b", "set_aside": "earlier"}), http.StatusConflict)
	if got := c.do(http.MethodPost, cluster+"/reprotect", obj{"backend_id": "site-b", "set_aside": "m"}); got.at(t, "sites", 0, "set_aside", "discarding") != true {
		t.Errorf("after the request: %s", got.body)
	}
}

func TestFailoverRecordsTheLastContact(t *testing.T) {
	t.Parallel()
	n := newNode(t)
	n.do(t, fsm.FinalizeFormat{Format: fsm.Format})
	contact := fsm.Contact{At: fsm.TimeOf(time.Now()), LagKnown: true, LagMS: 1200, Down: true}
	c := newClient(t, newServer(t, n, func(cfg *api.Config) {
		cfg.Replication = func(string) []api.Replication {
			return []api.Replication{{BackendID: "site-b", Reachable: true, At: time.Now(), Contact: contact}}
		}
	}))
	got := c.do(http.MethodPost, "/v1/failovers", obj{"cluster": clusterAA, "backend_id": "site-b", "mode": "forced"})
	if got.at(t, "last_contact", "lag") != "1.2s" || got.at(t, "last_contact", "down") != true {
		t.Errorf("got %s", got.body)
	}
}
