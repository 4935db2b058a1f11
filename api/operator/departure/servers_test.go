package departure_test

import (
	"strings"
	"testing"

	"github.com/lockstep-storage/lockstep/api/client"
	"github.com/lockstep-storage/lockstep/api/operator/advice"
	"github.com/lockstep-storage/lockstep/api/operator/departure"
)

func TestTheMergedPlanOfASiteHasItsMode(t *testing.T) {
	t.Parallel()
	plan := client.ServerPlan{Target: "site-b", Mode: client.Forced, AssumedLost: []string{"c1"}, Servers: []client.PlannedServer{{ID: "web"}}}
	moves := departure.Moves{{Options: client.RunOptions{Servers: true}, Checked: &client.Plan{Servers: &plan}}}
	if got := advice.ServerPlan(moves.Servers()).Text; !strings.HasPrefix(got, "In a forced failover to site-b") {
		t.Errorf("got %q", got)
	}
}
