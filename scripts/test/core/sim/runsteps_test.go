package sim

import (
	"context"
	"errors"
	"slices"
	"time"

	"github.com/lockstep-storage/lockstep/api/instances"
	"github.com/lockstep-storage/lockstep/cmd/agenttest"
	"github.com/lockstep-storage/lockstep/fsm"
)

var offer = fsm.Offer{Nova: true, Steps: []fsm.StepOffer{
	{Name: "quiesce", Kind: fsm.StepBefore},
	{Name: "power", Kind: fsm.StepFence},
	{Name: "routes", Kind: fsm.StepAfter},
	{Name: "names", Kind: fsm.StepAfter},
	{Name: "boot", Kind: fsm.StepDrill},
}}

// attempt is a step at work in a process.
type attempt struct {
	fsm.StepTask

	works func() bool
}

// runSteps runs the product's loop and mover in a process.
func (r *runStory) runSteps(ctx context.Context, p *process) {
	mover := instances.Mover{Compute: novaLink{r, p}, Log: p.peer}
	member := agenttest.StepMember{
		Host: p.services[0].Host, Lease: p.services[0].Lease, Log: p.peer, Logger: r.logger.With("node", p.node),
		Offer: func() fsm.Offer { return offer },
		Drill: r.drillSteps(p),
		Program: func(ctx context.Context, task fsm.StepTask) (agenttest.StepResult, error) {
			defer r.alone(&attempt{task, p.lives})()
			return r.program(ctx, p, task)
		},
		Servers: func(ctx context.Context, task fsm.StepTask) error {
			// A stopped process cannot return, but it sends nothing once ctx has ended.
			defer r.alone(&attempt{task, func() bool { return p.lives() && ctx.Err() == nil }})()
			return mover.Do(ctx, task)
		},
	}
	member.Run(ctx)
}

// alone checks that one step works at a time, except that the list may run beside a program.
func (r *runStory) alone(a *attempt) (end func()) {
	r.note("step begins: %v", a.StepTask)
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, b := range r.working {
		beside := a.Run == b.Run && (a.Kind == fsm.StepList && b.Kind.Program() || b.Kind == fsm.StepList && a.Kind.Program())
		if !beside && a.works() && b.works() {
			r.t.Errorf("runs: %v begins while %v works", a.StepTask, b.StepTask)
		}
	}
	r.working = append(r.working, a)
	return func() {
		r.mu.Lock()
		defer r.mu.Unlock()
		r.working = slices.DeleteFunc(r.working, func(b *attempt) bool { return a == b })
	}
}

// program is an operator's program. It never ends during a failover, so one that waited for it
// would not end either.
func (r *runStory) program(ctx context.Context, p *process, task fsm.StepTask) (agenttest.StepResult, error) {
	takes := 200 * time.Millisecond
	if r.unlucky(8) {
		takes = 3 * lease().Grace
	}
	for waits := true; waits; _, waits = p.peer.Applied().Unfinished(ClusterName) {
		select {
		case <-time.After(takes):
		case <-ctx.Done():
			<-time.After(killAfter())
			return agenttest.StepResult{}, ctx.Err()
		}
	}
	if r.unlucky(8) {
		return agenttest.StepResult{Fenced: []string{"c2"}}, errors.New("exit status 1") // that host lives
	}
	if task.Kind == fsm.StepFence {
		return agenttest.StepResult{Fenced: r.lostHosts()}, nil
	}
	return agenttest.StepResult{}, nil
}

// unlucky reports true once in n times, until the faults are repaired. Any goroutine may call it.
func (r *runStory) unlucky(n int) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.luck != nil && r.luck.IntN(n) == 0
}
