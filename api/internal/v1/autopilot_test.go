package v1_test

import (
	"net/http"
	"testing"

	"github.com/lockstep-storage/lockstep/api/internal/apitest"
)

func TestOperatorsSetTheAutopilot(t *testing.T) {
	t.Parallel()
	n := apitest.NewNode(t)
	c := apitest.NewClient(t, apitest.NewServer(t, n))
	const path = "/v1/autopilot"
	for _, step := range []struct {
		change  obj
		voters  float64
		replace string
		remove  string
		set     int
	}{
		{nil, 7, "10s", "48h0m0s", 0},
		{obj{"voters": 3, "remove_node_after": "0s", "reason": "two sites"}, 3, "10s", "0s", 2},
		{obj{"replace_voter_after": "1m"}, 3, "1m0s", "0s", 3},
		{obj{"voters": 5, "unset": []string{"remove_node_after", "replace_voter_after"}}, 5, "10s", "48h0m0s", 1},
		{obj{"unset": []string{"voters"}}, 7, "10s", "48h0m0s", 0},
	} {
		if step.change != nil {
			apitest.WantStatus(t, c.Do(http.MethodPut, path, step.change), http.StatusOK)
		}
		got := c.Do(http.MethodGet, path, nil)
		apitest.WantStatus(t, got, http.StatusOK)
		if set, _ := got.At(t, "set").([]any); got.At(t, "voters") != step.voters || got.At(t, "replace_voter_after") != step.replace ||
			got.At(t, "remove_node_after") != step.remove || len(set) != step.set || got.At(t, "node") != "vol2" || got.At(t, "configured", "voters") != 7.0 {
			t.Errorf("after %v: %s", step.change, got.Body)
		}
	}
	for field, change := range map[string]obj{
		"voters":              {"voters": 9},
		"replace_voter_after": {"replace_voter_after": "soon"},
		"remove_node_after":   {"remove_node_after": "10m"},
		"unset":               {"unset": []string{"voter"}},
	} {
		got := c.Do(http.MethodPut, path, change)
		apitest.WantStatus(t, got, http.StatusBadRequest)
		if got.At(t, "field") != field {
			t.Errorf("the refusal of %v names another field: %s", change, got.Body)
		}
	}
	for _, change := range []obj{{"voter": 3}, {"reason": "two sites"}, {"unset": []string{}}} {
		apitest.WantStatus(t, c.Do(http.MethodPut, path, change), http.StatusBadRequest)
	}
}
