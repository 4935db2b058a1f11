package disks_test

import (
	"context"
	"fmt"
	"sync/atomic"
	"testing"
	"time"

	"github.com/lockstep-storage/lockstep/api/instances"
)

// countingNova counts the visits of a tracker.
type countingNova struct {
	agent

	visits *atomic.Int64
}

func (n countingNova) Actions(ctx context.Context, id string) ([]instances.ActionRecord, error) {
	n.visits.Add(1)
	return n.agent.Actions(ctx, id)
}

func TestANewTrackerVisitsFinishedInstancesOnlyByAndBy(t *testing.T) {
	t.Parallel()
	inCloud(t, 0, func(c *cloud) {
		const count = 40
		for i := range count {
			c.boot(fmt.Sprintf("i%02d", i))
		}
		c.pass(20 * time.Minute)
		c.pauseTracker()
		c.pass(time.Minute)

		nova := countingNova{Sites: c.nova, cloud: c, visits: &atomic.Int64{}}
		c.trackedNova = nova
		c.trackerPaused = false
		c.pass(15 * time.Second)
		if got := nova.visits.Load(); got == 0 || got >= count/2 {
			t.Errorf("got %d visits in two rounds, want a few", got)
		}
		c.pass(2 * time.Minute)
		if got := nova.visits.Load(); got != count {
			t.Errorf("got %d visits in the end, want %d", got, count)
		}
	})
}
