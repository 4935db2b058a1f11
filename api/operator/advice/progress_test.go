package advice_test

import (
	"strings"
	"testing"
	"time"

	"github.com/lockstep-storage/lockstep/api/client"
	"github.com/lockstep-storage/lockstep/api/operator/advice"
)

func TestAnEstimateNamesItsSource(t *testing.T) {
	drill := &client.Estimate{Seconds: 400, Run: "1234567890", Kind: client.KindDrill, RequestedAt: time.Unix(0, 0), Servers: 3}
	run := client.Run{ID: "own", State: client.RunRunning, Progress: &client.RunProgress{Back: 2, Total: 40}}
	for want, left := range map[string]*client.Estimate{
		"2 of 40 instances back":                  nil,
		"2 of 40 instances back, about 45 s left": {Seconds: 45, Run: "own"},
		"2 of 40 instances back, about 7 min left, judging by the drill of 1970-01-01 (12345678)": drill,
	} {
		run.Progress.TimeLeft = left
		if got := advice.RunProgress(run); got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}

	plan := client.ServerPlan{Servers: []client.PlannedServer{{Outlook: client.ServerFollows}}}
	for want, e := range map[string]*client.Estimate{
		"The recovery time is unknown": nil,
		"about 7 min, not counting a fence or a promotion. That is scaled from the drill of 1970-01-01 (12345678), which started 3 instances.": drill,
	} {
		plan.RecoveryTime = e
		if got := advice.RecoveryTime(plan); !strings.Contains(got, want) {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}

func TestADryRunSaysHowOldItsDataIs(t *testing.T) {
	plan := client.ServerPlan{Servers: []client.PlannedServer{{Outlook: client.ServerFollows}}, Age: "12m0s"}
	if got := advice.ServerPlan(plan).More; got != "This uses data from the node's inventory that is up to 12m0s old." {
		t.Errorf("got %q", got)
	}
}
