// Package drills is a member's part in drills. It runs their steps, starts scheduled drills, and reports breaches
// of the RPO target and the drill schedule. It keeps nothing in memory that a restart could lose.
package drills

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"sync/atomic"
	"time"

	"github.com/lockstep-storage/lockstep/api/instances"
	"github.com/lockstep-storage/lockstep/api/text/visible"
	"github.com/lockstep-storage/lockstep/cmd/internal/node/steps"
	"github.com/lockstep-storage/lockstep/cmd/internal/ticks"
	"github.com/lockstep-storage/lockstep/driverhost"
	"github.com/lockstep-storage/lockstep/driverhost/worker"
	"github.com/lockstep-storage/lockstep/fsm"
	"github.com/lockstep-storage/lockstep/fsm/preflight"
)

const (
	// A replica may take as long to catch up as the RPO target allows, within these bounds.
	minCopyTimeout = 2 * time.Minute
	maxCopyTimeout = time.Hour
	// cleanTimeout is how long one attempt to clean up waits for replication.
	cleanTimeout = 45 * time.Second
	// commitTimeout bounds the wait for one report.
	commitTimeout = time.Minute
)

// Storage makes the calls of a drill. [worker.Host] is one.
type Storage interface {
	BeginDrill(ctx context.Context, d worker.Drill) ([]driverhost.DrillCopy, error)
	ConnectDrill(ctx context.Context, d worker.Drill) ([]json.RawMessage, error)
	EndDrill(ctx context.Context, d worker.Drill) error
}

// Copy is what an operator's program gets to know of the copy of a volume.
type Copy struct {
	Volume     string          `json:"volume"`
	Name       string          `json:"name"` // of the volume
	Location   string          `json:"location"`
	Connection json.RawMessage `json:"connection"`
}

// Runner runs the steps of drills.
type Runner struct {
	Log     instances.Log
	Storage Storage
	Compute instances.Compute // nil without Nova
	Nova    Nova              // likewise
	Program func(context.Context, fsm.StepTask, []Copy) (steps.Result, error)

	// CheckBackup is that of [worker.Host].
	CheckBackup func(ctx context.Context, id string) error

	// Keys finds out which keys a failover would lack. It is asked only if there are encrypted volumes.
	Keys func(ctx context.Context, cluster, group, target string, within time.Duration) preflight.KeyReport
}

var errExpired = fmt.Errorf("the drill has made no progress for %v: check the storage, or drill fewer volumes with --sample", fsm.DrillLasts)

// Do runs a claimed attempt. The context must end with the member's lease.
func (r *Runner) Do(ctx context.Context, task fsm.StepTask) (steps.Result, error) {
	run, _ := r.Log.Applied().Run(task.Run)
	if run.Drill == nil {
		return steps.Result{}, fmt.Errorf("drill %s: %w", task.Run, fsm.ErrStale)
	}
	a := &attempt{Runner: r, task: task, run: run}
	if task.Kind == fsm.StepClean {
		message, err := a.clean(ctx)
		return steps.Result{Message: message}, err
	}
	if task.Kind == fsm.StepKeep {
		return steps.Result{}, ticks.Sleep(ctx, timeLeft(run.Steps[task.Step].StartedAt, run.Drill.Asked.Keep))
	}
	ctx, cancel := driverhost.WithProgressTimeout(ctx, fsm.DrillLasts)
	defer cancel()
	result, err := a.test(ctx)
	if err != nil && errors.Is(context.Cause(ctx), context.DeadlineExceeded) {
		err = errExpired
	}
	return result, err
}

// timeLeft returns what remains of a span. A clock that is behind the leader's cannot stretch it.
func timeLeft(from fsm.Time, span time.Duration) time.Duration {
	return min(time.Until(from.Time().Add(span)), span)
}

// attempt is one member's turn at a step.
type attempt struct {
	*Runner

	task     fsm.StepTask
	run      fsm.Run // when the attempt began
	requests atomic.Int64
}

func (a *attempt) test(ctx context.Context) (result steps.Result, err error) {
	if a.task.Kind == fsm.StepDrill {
		return a.program(ctx)
	}
	if a.task.Kind == fsm.StepCopy {
		return result, a.copyAll(ctx)
	}
	if a.task.Kind == fsm.StepBoot {
		return result, a.bootAll(ctx)
	}
	if a.task.Kind == fsm.StepRestore {
		result.Message, err = a.restoreAll(ctx)
		return result, err
	}
	return result, a.forecast(ctx)
}

func (a *attempt) call(volumes []string, within time.Duration) worker.Drill {
	return worker.Drill{ID: a.run.ID, Cluster: a.run.Cluster, Target: a.run.Target, Volumes: volumes, Within: within}
}

func (a *attempt) program(ctx context.Context) (steps.Result, error) {
	var copies []Copy
	for some := range slices.Chunk(a.run.Drill.Volumes, fsm.MaxDrillBatch) {
		ids := make([]string, len(some))
		for i, v := range some {
			ids[i] = v.ID
		}
		all, err := a.Storage.ConnectDrill(ctx, a.call(ids, 0))
		if err != nil {
			return steps.Result{}, fmt.Errorf("connect the copies: %w", err)
		}
		for i, v := range some {
			copies = append(copies, Copy{Volume: v.ID, Name: v.Name, Location: v.Location, Connection: all[i]})
		}
	}
	return a.Program(ctx, a.task, copies)
}

// report has a request id, so that a late copy of it cannot undo a newer one.
func (a *attempt) report(ctx context.Context, c fsm.ReportDrill) error {
	c.Task = a.task
	ctx, cancel := context.WithTimeout(ctx, commitTimeout)
	defer cancel()
	if _, err := a.Log.Propose(ctx, fmt.Sprintf("drill/%d/%d/%d/%d", a.run.RequestedIn, a.task.Step, a.task.Attempt, a.requests.Add(1)), c); err != nil {
		return fmt.Errorf("record the findings: %w", cmp.Or(context.Cause(ctx), err))
	}
	driverhost.ReportProgress(ctx)
	return nil
}

// short makes a text of a driver or of Nova fit into the log.
func short(text string) string { return fmt.Sprintf("%.255s", visible.Line(text)) }
