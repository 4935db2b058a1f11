package v1_test

import (
	"net/http"
	"testing"
	"testing/synctest"
	"time"

	"github.com/lockstep-storage/lockstep/api/internal/apitest"
	"github.com/lockstep-storage/lockstep/fsm"
)

func TestOnlyEqualStaleReadsShareAnAnswer(t *testing.T) {
	t.Parallel()
	const cluster, member = "/v1/clusters/" + apitest.ClusterAA, "vol1@aa"
	const stale = cluster + "?consistency=stale"
	for name, tc := range map[string]struct {
		first, second string
		between       func(*testing.T, *apitest.Node)
		shared        bool
	}{
		"equal":               {first: stale, second: stale, shared: true},
		"linearizable":        {first: cluster, second: cluster},
		"with an outlook":     {first: stale + "&outlook=true", second: stale + "&outlook=true"},
		"another path":        {first: "/v1/clusters/solo@bb?consistency=stale", second: stale},
		"later":               {first: stale, second: stale, between: func(*testing.T, *apitest.Node) { time.Sleep(20 * time.Millisecond) }},
		"after half its time": {first: stale, second: stale, between: func(*testing.T, *apitest.Node) { time.Sleep(10 * time.Millisecond) }},
		"after a commit": {first: stale, second: stale, between: func(t *testing.T, n *apitest.Node) {
			t.Helper()
			n.Do(t, fsm.SetServiceDisabled{Host: member, Disabled: true})
		}},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			synctest.Test(t, func(t *testing.T) {
				n := apitest.NewNode(t)
				c := apitest.NewClient(t, apitest.NewServer(t, n))
				apitest.WantStatus(t, c.Do(http.MethodGet, tc.first, nil), http.StatusOK)
				n.SetUp(member, false)
				if tc.between != nil {
					tc.between(t, n)
				}
				if got := c.Do(http.MethodGet, tc.second, nil); got.At(t, "members", 0, "up") != tc.shared {
					t.Errorf("want up to be %v: %s", tc.shared, got.Body)
				}
			})
		})
	}
}
