package failover

import (
	"cmp"
	"context"
	"fmt"
	"time"

	"github.com/lockstep-storage/lockstep/api/client"
	"github.com/lockstep-storage/lockstep/api/operator/advice"
	"github.com/lockstep-storage/lockstep/cmd/internal/cli/term"
	"github.com/lockstep-storage/lockstep/cmd/internal/ticks"
	"github.com/lockstep-storage/lockstep/fsm/explain"
)

const (
	diskPollInterval = time.Second
	// diskPlanInterval is the least pause between two plans, each of which asks the storage about all selected instances.
	diskPlanInterval = 5 * time.Second
	// diskProblemTime is how long problems must last. A member looks at the disks every 10 s, so one may be solved already.
	diskProblemTime = 30 * time.Second
	// diskMeasureTime is how long the driver may take to report new replicas. Until then, their protection is unknown.
	diskMeasureTime = 2 * time.Minute
)

// diskReader is the part of the API that shows the replication of Nova's disks.
type diskReader interface {
	DiskReplication(ctx context.Context, cluster string) (client.DiskReplication, error)
	PlanDisks(ctx context.Context, cluster string, s client.DiskSelection) (client.DiskPlan, error)
}

// diskWait follows the replication of a cluster's selected instances.
type diskWait struct {
	api      diskReader
	cluster  string
	progress *term.Screen

	last         client.DiskReplication
	nextPlanAt   time.Time
	stuckSince   time.Time // zero while an instance can advance
	replicatedAt time.Time // zero while an instance is not replicated
}

// awaitDisks waits until the selected instances are replicated and measured, and no others are replicated.
// It returns what it has last seen, also with an error.
func awaitDisks(ctx context.Context, api diskReader, cluster string, progress *term.Screen) (client.DiskReplication, error) {
	w := &diskWait{api: api, cluster: cluster, progress: progress}
	for {
		done, err := w.look(ctx)
		isPassing := ctx.Err() != nil || client.Passing(err) || client.IdentityUnavailable(err)
		if done || (err != nil && !isPassing) {
			return w.last, err
		}
		if ticks.Sleep(ctx, diskPollInterval) != nil {
			return w.last, term.Exit(term.ExitRunning, fmt.Errorf("not all selected instances were replicated when this command ended; "+
				"the work continues, and to follow it, type: lockstep instances protect %s --wait", cluster))
		}
	}
}

func (w *diskWait) look(ctx context.Context) (done bool, err error) {
	if err := w.readProgress(ctx); err != nil {
		return false, err
	}

	if w.last.Advancing > 0 {
		w.stuckSince = time.Time{}
		w.replicatedAt = time.Time{}
		return false, nil
	}
	if time.Now().Before(w.nextPlanAt) {
		return false, nil
	}

	// Only Nova and the storage know the selected instances that have no record yet.
	plan, err := w.api.PlanDisks(ctx, w.cluster, w.last.Selection)
	w.nextPlanAt = time.Now().Add(diskPlanInterval)
	switch unfinished := plan.Start + plan.Stop; {
	case err != nil:
		return false, err
	case unfinished == 0 && plan.Unmeasured > 0:
		return w.awaitMeasurement(ctx, plan.Unmeasured)
	case unfinished == 0:
		return true, w.readProgress(ctx)
	case plan.Problems < unfinished:
		w.stuckSince = time.Time{}
	case w.stuckSince.IsZero():
		w.stuckSince = time.Now()
	case time.Since(w.stuckSince) >= diskProblemTime:
		first := plan.Instances[0]
		return true, fmt.Errorf("the disks of %s need your help, first those of %s: %s",
			explain.Count(plan.Problems, "instance"), cmp.Or(first.Name, first.ID), first.Problem)
	}
	return false, nil
}

// awaitMeasurement waits for the driver to measure the new replicas. After diskMeasureTime it warns, and reports
// done.
func (w *diskWait) awaitMeasurement(ctx context.Context, instances int) (done bool, err error) {
	w.stuckSince = time.Time{}
	if w.replicatedAt.IsZero() {
		w.replicatedAt = time.Now()
		w.progress.Line("waiting for the driver to measure the replicas")
	}
	if time.Since(w.replicatedAt) < diskMeasureTime {
		return false, nil
	}
	w.progress.Line(fmt.Sprintf("warning: the protection of %s is still unknown; to see why, type: lockstep protection %s",
		explain.Count(instances, "instance"), w.cluster))
	return true, w.readProgress(ctx)
}

func (w *diskWait) readProgress(ctx context.Context) error {
	now, err := w.api.DiskReplication(ctx, w.cluster)
	if err != nil {
		return err
	}
	if text := advice.DiskProgress(now); text != advice.DiskProgress(w.last) {
		w.progress.Line(text)
		term.NoteProgress(ctx)
	}
	w.last = now
	return nil
}
