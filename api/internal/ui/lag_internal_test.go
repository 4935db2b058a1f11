package ui

import (
	"testing"
	"time"

	"github.com/lockstep-storage/lockstep/api/client"
)

func TestAPassedDrillHidesNoLaterFailure(t *testing.T) {
	t.Parallel()
	now := time.Now()
	newestFirst := []client.LagEvent{{Kind: client.LagDrillFailed, At: now}, {Kind: client.LagDrillPassed, At: now.Add(-time.Minute)}}
	marks := chartOf(client.LagHistory{Until: now, Events: newestFirst}, lastMonth()).Marks
	if len(marks) != 2 || marks[1].Kind != client.LagDrillFailed {
		t.Errorf("got %+v, want the failure on top", marks)
	}
}
