package advice_test

import (
	"testing"

	"github.com/lockstep-storage/lockstep/api/client"
	"github.com/lockstep-storage/lockstep/api/operator/advice"
)

func TestNodesWithOtherPoliciesAreNamed(t *testing.T) {
	t.Parallel()
	node := func(id string, alive bool, p client.Policies) client.Peer {
		return client.Peer{ID: id, Alive: alive, Upkeep: &client.Upkeep{Policies: p}}
	}
	same := client.Policies{Digest: "aa"}
	peers := []client.Peer{node("n1", true, same), node("n2", true, same), node("down", false, client.Policies{}), {ID: "old", Alive: true}}
	if steps := advice.Policies(peers); len(steps) > 0 {
		t.Errorf("got %v", steps)
	}
	steps := advice.Policies(append(peers, node("n3", true, client.Policies{Error: "f:1: wrong"})))
	if len(steps) != 2 || steps[0].Code != "policies_refused" || !mentions(steps[0], "n3") || steps[0].Detail != "f:1: wrong" ||
		steps[1].Code != "policies_differ" || steps[1].Detail != "aa at n1, n2; the defaults at n3" {
		t.Errorf("got %+v", steps)
	}
}
