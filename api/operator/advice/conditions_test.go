package advice_test

import (
	"strings"
	"testing"

	"github.com/lockstep-storage/lockstep/api/client"
	"github.com/lockstep-storage/lockstep/api/operator/advice"
	"github.com/lockstep-storage/lockstep/fsm"
	"github.com/lockstep-storage/lockstep/fsm/explain"
)

func TestEveryConditionHasACauseAndARemedyForEachReader(t *testing.T) {
	t.Parallel()
	for _, known := range fsm.AllConditions() {
		c := client.Condition{Code: string(known.Condition), Cluster: "c", Site: "site-b"}
		step := advice.ConditionStep("v1", c)
		if explain.ConditionCause(known.Condition) == "" || step.String() == "" || strings.Contains(step.Command(), "VOLUME") {
			t.Errorf("%s needs words in package explain, and a remedy in conditions.go: %+v", c.Code, step)
		}

		c.Cluster = ""
		if remedy := advice.ConditionStep("v1", c).String(); remedy == "" || strings.Contains(remedy, "CLUSTER") {
			t.Errorf("%s: an owner is told %q", c.Code, remedy)
		}
	}
}

func TestAConditionOfANewerReleaseKeepsItsRemedy(t *testing.T) {
	t.Parallel()
	step := advice.ConditionStep("v1", client.Condition{Code: "new", Cause: "of this", Remedy: "do that"})
	if step.Level != advice.Warn || step.Detail != "of this" || step.String() != "do that" {
		t.Errorf("got %+v", step)
	}
}

func TestOnlyAConditionThatNeedsAnOperatorChangesTheVerdict(t *testing.T) {
	t.Parallel()
	for condition, want := range map[fsm.Condition]advice.Level{fsm.ConditionUncreated: advice.Good, fsm.ConditionUnconfirmedUse: advice.Warn} {
		cl := client.Cluster{Name: "c", ActiveBackendID: "default", Members: members(client.StateCurrent)}
		cl.Members[0].Up = new(true)
		cl.Coverage = &client.Coverage{Conditions: []client.ConditionCount{{Code: string(condition), Cluster: "c", Volumes: 1}}}
		if got := advice.GlanceAt(cl, advice.Cluster(cl), nil).Verdict; got.Level != want {
			t.Errorf("%s: got %+v", condition, got)
		}
	}
}

func TestADrillThatWorksHidesNoWarning(t *testing.T) {
	t.Parallel()
	drill := client.Run{ID: "d", Cluster: "c", State: client.RunRunning, Drill: &client.Drill{}}
	silent := advice.Statement(advice.Warn, "c may be down")
	if got := advice.Escalate(silent, advice.RunSteps(drill)); got != silent {
		t.Errorf("got %+v", got)
	}
}
