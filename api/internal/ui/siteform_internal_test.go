package ui

import (
	"net/http"
	"net/http/httptest"
	"testing"

	"github.com/lockstep-storage/lockstep/api/client"
	"github.com/lockstep-storage/lockstep/api/operator/departure"
)

func TestASiteThatHasPartlyLeftForgetsOutdatedChoices(t *testing.T) {
	t.Parallel()
	node := httptest.NewServer(http.NotFoundHandler())
	defer node.Close()
	c, err := client.New([]string{node.URL}, client.Options{})
	if err != nil {
		t.Fatal(err)
	}

	f := &siteFailoverForm{
		Asked: departure.Order{Mode: client.Forced, RunOptions: client.RunOptions{HostsOff: true}},
		Moves: departure.Moves{
			{Cluster: "a", Begun: client.Failover{ID: "f1"}},
			{Cluster: "b", Err: outdatedObjection("the site works again")},
		},
	}
	if err := f.request(t.Context(), c); err == nil || f.Asked.Mode != "" || f.Asked.HostsOff {
		t.Errorf("got %v, and the choices %+v", err, f.Asked)
	}
}
