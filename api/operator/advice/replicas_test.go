package advice_test

import (
	"testing"

	"github.com/lockstep-storage/lockstep/api/client"
	"github.com/lockstep-storage/lockstep/api/operator/advice"
)

func TestAnEmptySiteGetsTheCommandThatForgetsIt(t *testing.T) {
	t.Parallel()
	fault := client.SetupFault{Code: "empty_site", BackendID: "b", Message: "no site is set up in /b", Remedy: "mount it"}
	steps := advice.ReplicationFaults(client.Cluster{Name: "c", SetupFaults: []client.SetupFault{fault}})

	const want = "mount it; only if its storage was replaced, type: lockstep cluster site forget c b, and restart the agents"
	if len(steps) != 1 || steps[0].String() != want {
		t.Errorf("got %+v, want %q", steps, want)
	}
}
