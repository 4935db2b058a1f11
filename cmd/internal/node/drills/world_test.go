package drills_test

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"strconv"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/lockstep-storage/lockstep/cmd/internal/node/drills"
	"github.com/lockstep-storage/lockstep/cmd/internal/node/steps"
	"github.com/lockstep-storage/lockstep/driverhost"
	"github.com/lockstep-storage/lockstep/driverhost/worker"
	"github.com/lockstep-storage/lockstep/fsm"
)

const cluster, member = "east@files", "n1@files"

var errCrash = errors.New("the member has crashed")

// world is the log and the storage of one member, with a clock of its own.
type world struct {
	*testing.T

	interrupt func() // ends the attempt that runs

	mu     sync.Mutex
	state  *fsm.State
	runner drills.Runner
	before func(context.Context) error // may fail a call that copies
	spoil  map[string]func(*driverhost.DrillCopy)
	asked  []string // volumes
	copies []string
	given  []drills.Copy // to the program
}

// inWorld begins with the replicated volumes v0, v1 and so on.
func inWorld(t *testing.T, volumes int, test func(*world)) {
	t.Helper()
	synctest.Test(t, func(t *testing.T) {
		w := &world{T: t, state: fsm.NewState(), spoil: map[string]func(*driverhost.DrillCopy){}}
		w.runner = drills.Runner{Log: w, Storage: w, Program: func(_ context.Context, _ fsm.StepTask, all []drills.Copy) (steps.Result, error) {
			w.given = all
			return steps.Result{}, nil
		}}
		w.do(fsm.FinalizeFormat{Format: fsm.Format},
			fsm.RegisterService{Host: member, Node: "n1", Cluster: cluster, Targets: []string{"site-b"}},
			fsm.MemberSwitched{Host: member, Epoch: 1, ActiveBackendID: "default"},
			fsm.ReportAbilities{Host: member, Abilities: fsm.Abilities{Drill: true}})
		for i := range volumes {
			w.volume(fmt.Sprint("v", i), true)
		}
		test(w)
	})
}

func (w *world) Applied() *fsm.State {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.state.Clone()
}

func (w *world) Propose(_ context.Context, request string, cmd fsm.Command) (uint64, error) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if err := w.state.Supports(cmd); err != nil {
		return 0, err
	}
	m := fsm.Meta{Index: w.state.Index() + 1, Term: 1, At: fsm.TimeOf(time.Now()), Request: request}
	return m.Index, errors.Join(fsm.Check(m, cmd), w.state.Apply(m, cmd))
}

func (w *world) do(cmds ...fsm.Command) {
	w.Helper()
	for _, cmd := range cmds {
		if _, err := w.Propose(w.Context(), "", cmd); err != nil {
			w.Fatalf("%T: %v", cmd, err)
		}
	}
}

func (w *world) volume(id string, replicated bool) {
	w.do(fsm.CreateVolume{Volume: fsm.Volume{ID: id, Name: "name-" + id, Host: member, ProjectID: id, Size: 1, Replicated: replicated}})
	w.do(fsm.EndOperation{Operation: w.state.Owed(member, 1)[0].ID, Host: member, Epoch: 1})
}

func (w *world) drill(o fsm.DrillOptions) fsm.Run {
	w.do(fsm.RequestDrill{ID: fmt.Sprint("d", w.state.Index()), Cluster: cluster, Options: o})
	return w.finish()
}

// finish plays the leader and the member until the open drill has ended.
func (w *world) finish() fsm.Run {
	r, _ := w.state.OpenDrill(cluster)
	for i := 0; i < 20 && !r.State.Terminal(); i++ {
		w.do(w.state.Plan(fsm.Observation{Term: 1, Now: fsm.Time(i) * fsm.Time(time.Hour), Live: map[string]bool{member: true}, Limits: fsm.DefaultLimits()})...)
		for _, owed := range w.state.StepsOf(member) {
			w.do(fsm.ClaimStep{Task: owed.Task})
			ctx, cancel := context.WithCancel(w.Context())
			w.interrupt = cancel
			result, err := w.runner.Do(ctx, owed.Task)
			if err != nil {
				result.Message = err.Error()
			}
			w.do(fsm.EndStep{Task: owed.Task, Failed: err != nil, Interrupted: errors.Is(err, errCrash) || ctx.Err() != nil, Message: result.Message})
			cancel()
		}
		r, _ = w.state.Run(r.ID)
	}
	return r
}

func (w *world) BeginDrill(ctx context.Context, d worker.Drill) (all []driverhost.DrillCopy, err error) {
	if w.before != nil {
		if err := w.before(ctx); err != nil {
			return nil, err
		}
	}
	w.asked, w.copies = append(w.asked, d.Volumes...), append(w.copies, d.Volumes...)
	for _, id := range d.Volumes {
		c := driverhost.DrillCopy{Follows: true, Location: "copy-" + id, Writable: true, Equal: true}
		if spoil := w.spoil[id]; spoil != nil {
			spoil(&c)
		}
		all = append(all, c)
	}
	return all, nil
}

func (*world) ConnectDrill(_ context.Context, d worker.Drill) (all []json.RawMessage, err error) {
	for _, id := range d.Volumes {
		all = append(all, json.RawMessage(strconv.Quote(id)))
	}
	return all, nil
}

func (w *world) EndDrill(context.Context, worker.Drill) error {
	w.copies = nil
	return nil
}
