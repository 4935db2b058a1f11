package explain_test

import (
	"testing"

	"github.com/lockstep-storage/lockstep/fsm"
	"github.com/lockstep-storage/lockstep/fsm/explain"
)

func TestARedactedRefusalKeepsOnlyItsCounts(t *testing.T) {
	t.Parallel()
	for want, refusal := range map[string]*fsm.Refusal{
		"2 test instances did not pass, first that of X: X": {Reason: fsm.DrillTwinsFailed, Args: []string{"2", "4711", "it hangs"}},
		"policy X does not exist: X":                        {Reason: fsm.AutoNotFound, Value: "a", Cause: &fsm.Refusal{Message: "b"}},
		`conflict: newer ["X"]`:                             {Code: fsm.ErrConflict, Reason: "newer", Args: []string{"7"}},
	} {
		before := explain.Refusal(refusal)
		if got := explain.Refusal(explain.Redact(refusal, func(string) string { return "X" })); got != want {
			t.Errorf("got %q, want %q", got, want)
		}
		if after := explain.Refusal(refusal); after != before {
			t.Errorf("the original has changed from %q to %q", before, after)
		}
	}
}
