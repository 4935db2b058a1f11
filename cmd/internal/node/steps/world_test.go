package steps_test

import (
	"context"
	"errors"
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/go-hclog"

	"github.com/lockstep-storage/lockstep/cmd/internal/node/steps"
	"github.com/lockstep-storage/lockstep/fsm"
)

const (
	host  = "n1@aa"
	runID = "00000000-0000-4000-8000-000000000001"
)

// world is the log, the lease and the program of one member.
type world struct {
	*testing.T

	stop context.CancelFunc
	exit chan error // ends the program

	mu      sync.Mutex
	state   *fsm.State
	index   uint64
	changed chan struct{}
	held    context.Context
	expire  context.CancelFunc
	carry   func(commit func() error) error
	missing bool
	starts  int
}

// assigned tests a member that has no lease yet, and is to run a fence.
func assigned(t *testing.T, test func(*world)) {
	t.Helper()
	synctest.Test(t, func(t *testing.T) {
		ctx, stop := context.WithCancel(t.Context())
		w := &world{T: t, stop: stop, exit: make(chan error), state: fsm.NewState(), changed: make(chan struct{})}
		member := steps.Member{Host: host, Log: w, Lease: w, Offer: w.offer, Program: w.program, Logger: hclog.NewNullLogger()}
		go member.Run(ctx)
		w.do(fsm.RegisterService{Host: host, Node: "n1", Cluster: "c@aa", Targets: []string{"b"}})
		w.do(fsm.FinalizeFormat{Format: fsm.Format})
		w.do(fsm.RequestFailover{ID: runID, Cluster: "c@aa", Target: "b", Mode: fsm.Forced})
		task := fsm.StepTask{Run: runID, Step: fence(w.expect(fsm.StepDue, 0)), Kind: fsm.StepFence, Name: "power"}
		w.do(fsm.AssignStep{Task: task, State: fsm.StepDue, Term: 1, To: host})
		test(w)
	})
}

func fence(run fsm.Run) int {
	return slices.IndexFunc(run.Steps, func(st fsm.Step) bool { return st.Kind == fsm.StepFence })
}

// expect checks the state in which the step comes to rest, and how often its program has started.
func (w *world) expect(state fsm.StepState, starts int) fsm.Run {
	w.Helper()
	time.Sleep(time.Minute)
	w.mu.Lock()
	defer w.mu.Unlock()
	run, _ := w.state.Run(runID)
	if i := fence(run); i < 0 || run.Steps[i].State != state || w.starts != starts {
		w.Fatalf("got %+v after %d starts, want %s after %d", run.Steps, w.starts, state, starts)
	}
	return run
}

func (w *world) locked(fn func()) <-chan struct{} {
	w.mu.Lock()
	defer w.mu.Unlock()
	fn()
	return w.changed
}

func (w *world) change(fn func()) {
	w.locked(func() {
		fn()
		close(w.changed)
		w.changed = make(chan struct{})
	})
}

func (w *world) grant() {
	held, expire := context.WithCancel(w.Context())
	w.change(func() { w.held, w.expire = held, expire })
}

func (w *world) lapse() { w.change(func() { w.expire(); w.held = nil }) }

// network puts a function between the member and the log.
func (w *world) network(carry func(commit func() error) error) { w.locked(func() { w.carry = carry }) }

func (w *world) do(cmd fsm.Command) {
	w.Helper()
	if err := w.apply(cmd); err != nil {
		w.Fatal(err)
	}
	synctest.Wait()
}

func (w *world) apply(cmd fsm.Command) (err error) {
	w.change(func() {
		w.index++
		meta := fsm.Meta{Index: w.index, Term: 1, At: fsm.TimeOf(time.Now())}
		if _, err = fsm.Encode(meta, cmd); err == nil {
			err = w.state.Apply(meta, cmd)
		}
	})
	return err
}

func (w *world) Propose(ctx context.Context, _ string, cmd fsm.Command) (uint64, error) {
	var carry func(func() error) error
	w.locked(func() { carry = w.carry })
	switch {
	case ctx.Err() != nil:
		return 0, fsm.ErrNoLeader
	case carry != nil:
		return 0, errors.Join(carry(func() error { return w.apply(cmd) }), ctx.Err())
	}
	return 0, w.apply(cmd)
}

func (w *world) ViewFor(_ string, fn func(*fsm.State)) <-chan struct{} {
	return w.locked(func() { fn(w.state) })
}

func (w *world) Current() (context.Context, <-chan struct{}) {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.held, w.changed
}

func (w *world) offer() (o fsm.Offer) {
	w.locked(func() { o.Steps = []fsm.StepOffer{{Name: "power", Kind: fsm.StepFence, Missing: w.missing}} })
	return o
}

func (w *world) program(ctx context.Context, _ fsm.StepTask) (steps.Result, error) {
	w.locked(func() { w.starts++ })
	select {
	case err := <-w.exit:
		return steps.Result{Fenced: []string{"compute1"}}, err
	case <-ctx.Done():
		return steps.Result{}, ctx.Err()
	}
}
