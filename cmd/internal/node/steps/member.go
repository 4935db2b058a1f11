// Package steps is a member's part in runs. It announces the steps that the member can run, and
// runs those that the leader assigns to it. It has no memory: after a restart it looks at the state.
package steps

import (
	"context"
	"slices"
	"sync"
	"time"

	"github.com/hashicorp/go-hclog"

	"github.com/lockstep-storage/lockstep/fsm"
)

const (
	// retryAfter is the pause after a command that was not committed.
	retryAfter = 250 * time.Millisecond
	// commitTimeout bounds one try to commit a command. It outlasts slow disks, because a claim that
	// commits after its timeout wastes the attempt.
	commitTimeout = time.Minute
	// stopTimeout is how long an agent that stops still waits for the commit of a report.
	stopTimeout = 3 * time.Second
)

// Log is the replicated log, as a node sees it.
type Log interface {
	// ViewFor calls fn with the state. The channel is closed at the next change that concerns host.
	ViewFor(host string, fn func(*fsm.State)) (changed <-chan struct{})
	// Propose returns nil once the local state includes cmd.
	Propose(ctx context.Context, request string, cmd fsm.Command) (index uint64, err error)
}

// Lease is a member's lease.
type Lease interface {
	// Current returns a context that ends with the lease, or nil if no lease is held. Two calls
	// return the same context only if the lease did not expire in between.
	Current() (held context.Context, changed <-chan struct{})
}

// Result is what a program has said.
type Result struct {
	Message string
	Fenced  []string // compute hosts that are off
}

// Member runs the steps of one service. Program, Servers and Drill may run at once. When their
// context ends, they must stop all work and return an error.
type Member struct {
	Host    string
	Log     Log
	Lease   Lease
	Offer   func() fsm.Offer // what the member can run now
	Program func(context.Context, fsm.StepTask) (Result, error)
	Servers func(context.Context, fsm.StepTask) error           // nil without Nova
	Drill   func(context.Context, fsm.StepTask) (Result, error) // runs every step of a drill, also its programs
	Logger  hclog.Logger
}

// Run works until ctx ends, and returns when no step runs any more.
func (m *Member) Run(ctx context.Context) {
	var all sync.WaitGroup
	defer all.Wait()
	all.Go(func() { m.announce(ctx) })

	// Each running attempt has a function that interrupts it. It stays in the map until it has reported its
	// end, so that it is not started twice.
	running := map[fsm.StepTask]context.CancelFunc{}
	ended := make(chan fsm.StepTask)
	start := func(step fsm.OwedStep) {
		wanted, interrupt := context.WithCancel(ctx)
		running[step.Task] = interrupt
		all.Go(func() {
			defer interrupt()
			m.attempt(ctx, wanted, step)
			select {
			case ended <- step.Task:
			case <-ctx.Done():
			}
		})
	}

	for ctx.Err() == nil {
		// Make the running attempts match the steps that the state assigns to this member.
		var owed []fsm.OwedStep
		changed := m.Log.ViewFor(m.Host, func(s *fsm.State) { owed = s.StepsOf(m.Host) })
		interruptUnwanted(running, owed)
		for _, step := range owed {
			if running[step.Task] == nil {
				start(step)
			}
		}

		select {
		case task := <-ended:
			delete(running, task)
		case <-changed:
		case <-ctx.Done():
		}
	}
}

func interruptUnwanted(running map[fsm.StepTask]context.CancelFunc, owed []fsm.OwedStep) {
	for task, interrupt := range running {
		if !slices.ContainsFunc(owed, func(o fsm.OwedStep) bool { return o.Task == task && !o.Unwanted }) {
			interrupt()
		}
	}
}

// commit needs no request id, because each command is a compare-and-set or can be repeated.
func (m *Member) commit(ctx context.Context, cmd fsm.Command) error {
	ctx, cancel := context.WithTimeout(ctx, commitTimeout)
	defer cancel()
	_, err := m.Log.Propose(ctx, "", cmd)
	return err
}
