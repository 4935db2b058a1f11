package failover

import (
	"context"
	"fmt"
	"io"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/lockstep-storage/lockstep/api/client"
	"github.com/lockstep-storage/lockstep/cmd/internal/cli/term"
)

// oneInstance gets its first record after 10 s, and its replica after a minute, unless its problem lasts.
type oneInstance struct {
	selectedAt  time.Time
	problemTime time.Duration
}

func (o oneInstance) hasProblem() bool { return time.Since(o.selectedAt) < o.problemTime }

func (o oneInstance) isReplicated() bool {
	return !o.hasProblem() && time.Since(o.selectedAt) >= time.Minute
}

func (o oneInstance) DiskReplication(_ context.Context, cluster string) (client.DiskReplication, error) {
	switch {
	case o.isReplicated():
		return client.DiskReplication{Cluster: cluster, Replicated: 1}, nil
	case o.hasProblem(), time.Since(o.selectedAt) < 10*time.Second:
		return client.DiskReplication{Cluster: cluster}, nil
	}
	return client.DiskReplication{Cluster: cluster, Copying: 1, Advancing: 1}, nil
}

func (o oneInstance) PlanDisks(context.Context, string, client.DiskSelection) (client.DiskPlan, error) {
	switch {
	case o.isReplicated():
		return client.DiskPlan{Keep: 1}, nil
	case o.hasProblem():
		return client.DiskPlan{Start: 1, Problems: 1, Instances: []client.PlannedDisks{{Name: "web", Problem: "the pool has no trash"}}}, nil
	}
	return client.DiskPlan{Start: 1}, nil
}

func TestTheWaitForDisksEndsWithTheirReplicasOrALastingProblem(t *testing.T) {
	t.Parallel()
	for _, try := range []struct {
		problemTime time.Duration
		replicated  int
		says        string
	}{
		{0, 1, "<nil>"},
		{10 * time.Second, 1, "<nil>"},
		{time.Hour, 0, "web: the pool has no trash"},
	} {
		synctest.Test(t, func(t *testing.T) {
			got, err := awaitDisks(t.Context(), oneInstance{time.Now(), try.problemTime}, "prod@ceph", term.NewScreen(io.Discard))
			if got.Replicated != try.replicated || !strings.Contains(fmt.Sprint(err), try.says) {
				t.Errorf("a problem of %s: got %+v and %v", try.problemTime, got, err)
			}
		})
	}
}

// lateMeasurement is like [oneInstance], but its replica is measured only at a given time.
type lateMeasurement struct {
	oneInstance

	measuredAt time.Time
}

func (m lateMeasurement) PlanDisks(ctx context.Context, cluster string, s client.DiskSelection) (client.DiskPlan, error) {
	plan, err := m.oneInstance.PlanDisks(ctx, cluster, s)
	if time.Now().Before(m.measuredAt) {
		plan.Unmeasured = plan.Keep
	}
	return plan, err
}

func TestTheWaitForDisksIncludesTheirMeasurementUpToALimit(t *testing.T) {
	t.Parallel()
	for delay, isAwaited := range map[time.Duration]bool{13 * time.Second: true, time.Hour: false} {
		synctest.Test(t, func(t *testing.T) {
			node := lateMeasurement{oneInstance{selectedAt: time.Now()}, time.Now().Add(time.Minute + delay)}
			var progress strings.Builder
			_, err := awaitDisks(t.Context(), node, "prod@ceph", term.NewScreen(&progress))
			isMeasured := !time.Now().Before(node.measuredAt)
			if err != nil || isMeasured != isAwaited || strings.Contains(progress.String(), "still unknown") == isAwaited {
				t.Errorf("a delay of %s: measured is %v, with %v after:\n%s", delay, isMeasured, err, &progress)
			}
		})
	}
}
