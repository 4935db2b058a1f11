package v1_test

import (
	"net/http"
	"slices"
	"testing"

	"github.com/lockstep-storage/lockstep/api/internal/apitest"
)

func TestStatusAndPeers(t *testing.T) {
	t.Parallel()
	n := apitest.NewNode(t)
	c := apitest.NewClient(t, apitest.NewServer(t, n))
	st := c.Do(http.MethodGet, "/v1/status", nil)
	for key, want := range map[string]any{
		"node": "vol1", "deployment": apitest.Deployment, "version": "v1", "leader": "vol1", "leading": true, "ready": true, "not_ready": "",
		"clusters": 1.0, "services": 4.0, "volumes": 0.0,
	} {
		if got := st.At(t, key); got != want {
			t.Errorf("%s: got %v, want %v", key, got, want)
		}
	}
	peers := c.Do(http.MethodGet, "/v1/peers", nil)
	if peers.At(t, "peers", 0, "suffrage") != "voter" || peers.At(t, "peers", 1, "suffrage") != "nonvoter" {
		t.Errorf("got %s", peers.Body)
	}
	for _, action := range []string{"lead", "promote", "demote"} {
		apitest.WantStatus(t, c.Do(http.MethodPost, "/v1/peers/vol2/"+action, nil), http.StatusNoContent)
	}
	apitest.WantStatus(t, c.Do(http.MethodPost, "/v1/peers/vol2/demote?reason=disk+swap", nil), http.StatusNoContent)
	if want := []string{"vol2 leads", "vol2 votes: 1", "vol2 votes: 2", "vol2 votes: 2 disk swap"}; !slices.Equal(n.Moved, want) {
		t.Errorf("got %v, want %v", n.Moved, want)
	}
	apitest.WantStatus(t, c.Do(http.MethodDelete, "/v1/peers/vol2", nil), http.StatusNoContent)
	apitest.WantStatus(t, c.Do(http.MethodDelete, "/v1/peers/vol1", nil), http.StatusConflict)
	if !slices.Equal(n.Removed, []string{"vol2"}) {
		t.Errorf("removed %v", n.Removed)
	}
}
