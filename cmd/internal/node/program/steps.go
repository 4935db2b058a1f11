package program

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"

	"github.com/hashicorp/go-hclog"

	"github.com/lockstep-storage/lockstep/api/instances"
	"github.com/lockstep-storage/lockstep/cmd/internal/config"
	"github.com/lockstep-storage/lockstep/cmd/internal/node/drills"
	"github.com/lockstep-storage/lockstep/cmd/internal/node/steps"
	"github.com/lockstep-storage/lockstep/fsm"
)

// Steps are the programs that a node runs for one cluster.
type Steps struct {
	Deployment, Node string
	List             []config.Step
	State            func() *fsm.State
	Compute          instances.Compute // nil without Nova
}

// Check returns an error for each step whose program this process cannot execute.
func Check(list []config.Step) error {
	var errs []error
	for i, step := range list {
		if err := Startable(step.Exec); err != nil {
			errs = append(errs, fmt.Errorf("hooks[%d].exec: hook %s cannot start: %w", i, step.Name, err))
		}
	}
	return errors.Join(errs...)
}

// Offers returns a function for one goroutine, which checks the steps and returns them as the log may
// know them. It logs each new fault, because an operator's shell may not see what the agent sees.
func (s Steps) Offers(logger hclog.Logger) func() []fsm.StepOffer {
	last := make([]string, len(s.List))
	return func() (offers []fsm.StepOffer) {
		for i, step := range s.List {
			err := Startable(step.Exec)
			if err != nil && err.Error() != last[i] {
				logger.Warn("this node cannot run all steps", "step", step.Name, "error", err)
			}
			last[i] = fmt.Sprint(err)
			offers = append(offers, fsm.StepOffer{
				Name: step.Name, Kind: fsm.StepKind(step.When), Missing: err != nil, Repeatable: step.Repeatable,
			})
		}
		return offers
	}
}

// Run runs the program that the configuration has for a task.
func (s Steps) Run(ctx context.Context, task fsm.StepTask) (steps.Result, error) {
	return s.RunOn(ctx, task, nil)
}

// RunOn is like [Steps.Run], and tells the program of the copies of a drill.
func (s Steps) RunOn(ctx context.Context, task fsm.StepTask, copies []drills.Copy) (steps.Result, error) {
	i := slices.IndexFunc(s.List, func(step config.Step) bool { return step.Name == task.Name && step.When == string(task.Kind) })
	if i < 0 {
		return steps.Result{}, fmt.Errorf("%s no longer has this step: give all nodes the same steps", s.Node)
	}
	in := s.input(task, copies)
	in.fenceScope = s.scopeOfFence(ctx, task)
	line, err := json.Marshal(in)
	if err != nil {
		return steps.Result{}, fmt.Errorf("encode the program's input: %w", err)
	}
	var out output
	err = Command{Path: s.List[i].Exec, Input: append(line, '\n'), Output: &out, Timeout: s.List[i].EndsAfter()}.Run(ctx)
	out.endLine()
	if task.Kind == fsm.StepFence {
		out.reportUnclear()
	}
	return out.result, cmp.Or(err, out.err)
}
