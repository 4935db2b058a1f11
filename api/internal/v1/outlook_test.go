package v1_test

import (
	"net/http"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/lockstep-storage/lockstep/api"
	"github.com/lockstep-storage/lockstep/api/internal/apitest"
	"github.com/lockstep-storage/lockstep/fsm"
)

func TestLostSiteLooksLost(t *testing.T) {
	t.Parallel()
	n := apitest.NewNode(t)
	for _, host := range []string{"vol1@aa", "vol2@aa", "vol3@aa"} {
		n.Do(t, fsm.MemberSwitched{Host: host, Epoch: 1, ActiveBackendID: fsm.DefaultBackendID, Error: "no route"})
	}
	c := apitest.NewClient(t, apitest.NewServer(t, n, func(cfg *api.Config) {
		cfg.Replication = func(string) []api.Replication {
			contact := fsm.Contact{At: fsm.TimeOf(time.Now()), LagKnown: true, LagMS: 1200, Down: true}
			return []api.Replication{{BackendID: "site-b", At: time.Now(), Reachable: true, Lag: time.Minute, Contact: contact}}
		}
	}))
	for _, path := range []string{"/v1/clusters", "/v1/clusters/" + apitest.ClusterAA} {
		if got := c.Do(http.MethodGet, path, nil); strings.Contains(string(got.Body), "outlook") {
			t.Errorf("a plain read pays for the outlook: %s", got.Body)
		}
		answerHas(t, c, path+"?outlook=true", `"backend_id":"default","in_use":true,"state":"lost"`, `"forced":{"possible":true,"why_not":""},"loss":{"lag":"1.2s"`)
	}
	possible := `lockstep_site_failover_possible{backend_id="site-b",cluster="` + apitest.ClusterAA + `",mode=`
	answerHas(t, c, "/metrics", `state="lost"} 1`, possible+`"forced"} 1`, possible+`"planned"} 0`)
}

func TestVotesAreShownWithoutALeader(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		n := apitest.NewNode(t)
		n.PeerList = []api.Peer{{ID: "a", Voter: true, Alive: true, LastIndex: 9}, {ID: "b", Voter: true, Alive: true}, {ID: "c", Voter: true}}
		n.LoseLeader()
		c := apitest.NewClient(t, apitest.NewServer(t, n))
		answerHas(t, c, "/v1/status", `"quorum":{"voters":3,"able":1,"needed":2}`)
		answerHas(t, c, "/v1/peers", `"vote":"able"`, `"vote":"emptied"`, `"vote":"silent"`)
		answerHas(t, c, "/metrics", "\nlockstep_raft_voters 3", "\nlockstep_raft_voters_able 1", "\nlockstep_raft_quorum 0")
	})
}

func answerHas(t *testing.T, c *apitest.Client, path string, parts ...string) {
	t.Helper()
	got := c.Do(http.MethodGet, path, nil)
	for _, want := range parts {
		if !strings.Contains(string(got.Body), want) {
			t.Errorf("%s lacks %s: %s", path, want, got.Body)
		}
	}
}
