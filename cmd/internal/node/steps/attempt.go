package steps

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/lockstep-storage/lockstep/api/text/visible"
	"github.com/lockstep-storage/lockstep/cmd/internal/ticks"
	"github.com/lockstep-storage/lockstep/fsm"
)

// maxMessage is how many characters of a message the log takes.
const maxMessage = 1024

// attempt claims a step, runs it while it is wanted, and reports its end. An attempt that is claimed
// already is never run: its claim may belong to an earlier lease or process.
func (m *Member) attempt(ctx, wanted context.Context, step fsm.OwedStep) {
	task := step.Task
	logger := m.Logger.With("run", task.Run, "step", task.Name, "attempt", task.Attempt)
	end := fsm.EndStep{Task: task, Interrupted: true}

	if !step.Claimed {
		held, err := m.claim(wanted, task)
		if err != nil {
			// No report: it could arrive after the next claim, and free a step that runs.
			logger.Debug("step not claimed", "error", err)
			_ = ticks.Sleep(ctx, retryAfter)
			return
		}
		logger.Info("step started")
		end = m.work(wanted, held, task)
	}

	switch {
	case end.Interrupted:
		logger.Warn("step interrupted")
	case end.Failed:
		logger.Warn("step failed", "error", end.Message)
	default:
		logger.Info("step ended")
	}

	// The log hands the step on only after this report, or once the member is gone.
	if err := m.report(ctx, end); err != nil {
		logger.Debug("end of the step not confirmed", "error", err)
		_ = ticks.Sleep(ctx, retryAfter)
	}
}

// claim waits for a lease, and returns the one under which it has claimed.
func (m *Member) claim(ctx context.Context, task fsm.StepTask) (context.Context, error) {
	for {
		held, changed := m.Lease.Current()
		if held != nil {
			return held, m.commit(ctx, fsm.ClaimStep{Task: task})
		}
		select {
		case <-changed:
		case <-ctx.Done():
			return nil, ctx.Err()
		}
	}
}

// work runs a step until either context ends.
func (m *Member) work(wanted, held context.Context, task fsm.StepTask) fsm.EndStep {
	interrupted := func() bool {
		now, _ := m.Lease.Current() // reads the clock, which a paused process has not done yet
		return now != held || wanted.Err() != nil
	}

	// The lease may have expired while the claim was committed. The step may then have a new attempt on another member.
	if interrupted() { //mutant:step-claim-outlives-its-lease
		return fsm.EndStep{Task: task, Interrupted: true}
	}

	// The step stops when the lease ends, or when the log no longer wants it.
	leased, cancel := context.WithCancel(held) //mutant:step-outlives-its-lease
	defer cancel()
	defer context.AfterFunc(wanted, cancel)()

	result, err := m.do(leased, task)
	switch {
	case err == nil:
		return fsm.EndStep{Task: task, Message: forLog(result.Message), Fenced: result.Fenced}
	case interrupted():
		return fsm.EndStep{Task: task, Interrupted: true}
	case result.Message != "":
		err = fmt.Errorf("%w: %s", err, result.Message)
	}
	return fsm.EndStep{Task: task, Failed: true, Message: forLog(err.Error())}
}

func (m *Member) do(ctx context.Context, task fsm.StepTask) (Result, error) {
	switch {
	case task.Kind.OfDrill():
		return m.Drill(ctx, task)
	case task.Kind.Program():
		return m.Program(ctx, task)
	case m.Servers == nil: // the leader knew an earlier configuration
		return Result{}, fmt.Errorf("%s no longer knows Nova: set openstack.nova on all nodes", m.Host)
	}
	return Result{}, m.Servers(ctx, task)
}

// report keeps a result through the loss of the quorum, so that the step need not run again. An
// agent that stops still tries once.
func (m *Member) report(ctx context.Context, end fsm.EndStep) error {
	// The commit outlives ctx by stopTimeout.
	lasting, cancel := context.WithCancel(context.WithoutCancel(ctx))
	defer cancel()
	defer context.AfterFunc(ctx, func() { time.AfterFunc(stopTimeout, cancel) })()

	for {
		err := m.commit(lasting, end)
		if err == nil || errors.Is(err, fsm.ErrStale) || ticks.Sleep(ctx, retryAfter) != nil {
			return err
		}
	}
}

func forLog(message string) string { return fmt.Sprintf("%.*s", maxMessage, visible.Line(message)) }
