package guard

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"

	"github.com/hashicorp/go-hclog"

	"github.com/lockstep-storage/lockstep/cmd/internal/guard/lease"
	"github.com/lockstep-storage/lockstep/cmd/internal/node/steps"
	"github.com/lockstep-storage/lockstep/cmd/internal/ticks"
	"github.com/lockstep-storage/lockstep/fsm"
	"github.com/lockstep-storage/lockstep/fsm/explain"
)

// maxFenced is how many hosts [fsm.EndStep] takes.
const maxFenced = 1000

// Fence runs the step [fsm.GuardFence].
type Fence struct {
	Log    Log
	Hook   func(context.Context, fsm.StepTask) (steps.Result, error)
	Logger hclog.Logger

	// Running asks Nova for the servers that run. It is nil on a node without Nova.
	Running func(context.Context) ([]fsm.RunningServer, error)
	// SiteHosts asks Nova for the compute hosts that [fsm.RunOptions.HostsOff] covers. It is nil on a node without Nova.
	SiteHosts func(context.Context, *fsm.Run) ([]string, error)
}

// Run passes every other step on to Hook. The built-in fence succeeds as soon as the leases of all
// writers have run out, the cluster's fence hooks have stopped them all, or an operator has declared them all off.
func (f Fence) Run(ctx context.Context, task fsm.StepTask) (steps.Result, error) {
	if task.Name != fsm.GuardFence {
		return f.Hook(ctx, task)
	}
	run, _ := f.Log.Applied().Run(task.Run)

	// Ask Nova what runs before the guards kill it.
	running := f.listRunning(ctx, task)
	defer running.stop()

	// Revoke before any hook can win, so that a host that is powered on again starts no guest.
	revoked, errLeases := f.revoke(ctx, task, &run)
	if errors.Is(errLeases, fsm.ErrStale) {
		return steps.Result{}, errLeases
	}

	// The hooks and the wait for the leases run side by side, and the first success ends the other.
	racing, finish := context.WithCancel(ctx)
	defer finish()
	var leases sync.WaitGroup
	var confirmed bool
	hooksEnded := make(chan struct{})
	if errLeases == nil {
		running.record(ctx)
		leases.Go(func() {
			revoked, confirmed, errLeases = f.awaitLeases(racing, task, &run, revoked, hooksEnded)
			if errLeases == nil {
				finish()
			}
		})
	}
	poweredOff, errHooks := f.runHooks(racing, task, &run)
	close(hooksEnded)
	if errHooks == nil {
		finish()
	}
	leases.Wait()

	switch {
	case errHooks == nil:
		return steps.Result{Fenced: poweredOff, Message: "the fence hooks have stopped all hosts"}, nil
	case errLeases == nil && confirmed:
		return steps.Result{Fenced: revoked, Message: "an operator has confirmed that the hosts are off, which ends the wait for their leases"}, nil
	case errLeases == nil:
		return steps.Result{Fenced: revoked, Message: "the leases of " + explain.Count(len(revoked), "host") + " have expired"}, nil
	}
	return steps.Result{}, fmt.Errorf("%w, and %s", errHooks, explain.Error(errLeases))
}

// revoke returns the writers whose revocation is committed.
func (f Fence) revoke(ctx context.Context, task fsm.StepTask, run *fsm.Run) ([]string, error) {
	ctx, cancel := context.WithTimeout(ctx, commitTimeout)
	defer cancel()
	if _, err := f.Log.Propose(ctx, "", fsm.RevokeGuards{Task: task}); err != nil {
		return nil, err
	}
	state := f.Log.Applied()
	var hosts []string
	for _, writer := range state.GuardCoverageOf(run).Writers {
		if g, _ := state.Guard(writer.Host); g.Mode == fsm.GuardFenced {
			hosts = append(hosts, writer.Host)
		}
	}
	return hosts, nil
}

// awaitLeases waits until no writer can run a guest, and reports whether it relies on an operator's confirmation
// for that. A host that has attached a volume meanwhile needs a wait of its own.
func (f Fence) awaitLeases(
	ctx context.Context, task fsm.StepTask, run *fsm.Run, revoked []string, hooksEnded <-chan struct{},
) (_ []string, confirmed bool, _ error) {
	for pending := revoked; len(pending) > 0; {
		f.Logger.Info("guard leases revoked", "run", run.ID, "hosts", len(pending), "wait", lease.FenceWait)
		byWord, err := f.awaitHosts(ctx, run.ID, pending, hooksEnded)
		if err != nil {
			return nil, false, err
		}
		confirmed = confirmed || byWord

		// Revoke again, to find the hosts that have become writers during the wait.
		writers, err := f.revoke(ctx, task, run)
		if err != nil {
			return nil, false, err
		}
		all := union(revoked, writers)
		if len(all) == len(revoked) { //mutant:late-writer-gets-no-wait
			break
		}

		pending = slices.DeleteFunc(writers, func(host string) bool { return slices.Contains(revoked, host) })
		revoked = all
	}
	return revoked, confirmed, nil
}

// awaitHosts waits until the leases of some revoked hosts have run out, or the hooks have ended and an
// operator has declared all those hosts off.
// The timer stands still while this machine is suspended, which only lengthens the wait.
func (f Fence) awaitHosts(ctx context.Context, runID string, hosts []string, hooksEnded <-chan struct{}) (confirmed bool, _ error) {
	waiting, end := context.WithCancel(ctx)
	defer end()
	var watcher sync.WaitGroup
	watcher.Go(func() {
		defer end()
		select {
		case <-waiting.Done():
		case <-hooksEnded:
			confirmed = f.awaitConfirmation(waiting, runID, hosts)
		}
	})
	err := ticks.Sleep(waiting, lease.FenceWait) //mutant:guard-fence-does-not-wait
	end()
	watcher.Wait()
	if confirmed {
		return true, ctx.Err()
	}
	return false, err
}

// runHooks returns the hosts that the fence hooks have stopped, if those include all writers.
func (f Fence) runHooks(ctx context.Context, task fsm.StepTask, run *fsm.Run) ([]string, error) {
	hooks := f.Log.Applied().Fences(run.Cluster)
	if len(hooks) == 0 {
		return nil, errors.New("the cluster has no fence hook")
	}
	var hosts []string
	for _, hook := range hooks {
		task.Name = hook.Name
		result, err := f.Hook(ctx, task)
		if err != nil {
			f.Logger.Warn("fence hook has not succeeded", "run", run.ID, "step", hook.Name, "reason", result.Message, "error", err)
			return nil, fmt.Errorf("fence hook %s has failed: %w", hook.Name, err)
		}
		hosts = union(hosts, result.Fenced)
	}
	hosts = hosts[:min(len(hosts), maxFenced)]
	if !f.Log.Applied().GuardCoverageOf(run).AllStopped(hosts) { //mutant:partial-hook-ends-the-wait
		return nil, errors.New("the fence hooks have not named every host")
	}
	return hosts, nil
}

func union(a, b []string) []string {
	return slices.Compact(slices.Sorted(slices.Values(slices.Concat(a, b))))
}
