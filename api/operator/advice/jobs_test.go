package advice_test

import (
	"slices"
	"testing"

	"github.com/lockstep-storage/lockstep/api/client"
	"github.com/lockstep-storage/lockstep/api/operator/advice"
)

func TestAStalledJobNeedsAnOperator(t *testing.T) {
	t.Parallel()
	for stalled := range 2 {
		steps := advice.QuorumOf(client.Status{StalledJobs: stalled}, nil).Next()
		if slices.ContainsFunc(steps, func(s advice.Step) bool { return s.Command() == "lockstep volume job list" }) != (stalled > 0) {
			t.Errorf("%d stalled jobs: %v", stalled, steps)
		}
	}
}
