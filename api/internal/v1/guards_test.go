package v1_test

import (
	"net/http"
	"strings"
	"testing"

	"github.com/lockstep-storage/lockstep/api/internal/apitest"
	"github.com/lockstep-storage/lockstep/fsm"
)

func TestTwoGuardsCannotShareAToken(t *testing.T) {
	t.Parallel()
	n := apitest.NewNode(t)
	n.Upgraded(t)
	n.Do(t, fsm.RegisterNode{Node: fsm.Node{ID: "berlin1", Site: "berlin"}})
	c := apitest.NewClient(t, apitest.NewServer(t, n))
	register := func(host, digit string, want int) {
		t.Helper()
		body := obj{"site": "berlin", "token_sha256": strings.Repeat(digit, 64)}
		apitest.WantStatus(t, c.Do(http.MethodPut, "/v1/guards/"+host, body), want)
	}
	register("c1", "1", http.StatusNoContent)
	register("c1", "1", http.StatusNoContent)
	register("c2", "1", http.StatusConflict)
	register("c2", "2", http.StatusNoContent)
}
