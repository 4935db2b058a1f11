package advice_test

import (
	"strings"
	"testing"

	"github.com/lockstep-storage/lockstep/api/client"
	"github.com/lockstep-storage/lockstep/api/operator/advice"
)

func TestPassedDrillSaysThatItsCopiesWentEarly(t *testing.T) {
	t.Parallel()
	for state, want := range map[string]bool{client.StepCancelled: true, client.StepDone: false} {
		said := advice.Run(client.Run{Drill: &client.Drill{Passed: true}, Steps: []client.RunStep{{Stage: client.StageKeep, State: state}}})
		if strings.Contains(said.More, "--keep") != want {
			t.Errorf("with the step %s: %+v", state, said)
		}
	}
}
