package servers

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/lockstep-storage/lockstep/fsm"
)

const (
	// placementPatience is how long a move waits for Placement and the server groups, before it does without.
	placementPatience = 20 * time.Second
	// twinPatience is how long servers without room wait for a drill to delete its twins.
	twinPatience = 2 * time.Minute
)

// Log is the replicated log.
type Log interface {
	// Applied returns a state that never changes.
	Applied() *fsm.State
	// Propose returns once this node has applied the command.
	Propose(ctx context.Context, request string, cmd fsm.Command) (uint64, error)
}

// Mover runs the steps that list, stop, move and start servers.
type Mover struct {
	Compute Compute
	Log     Log
	// Disconnect makes the driver end the connection of an attachment. It may be nil.
	Disconnect func(ctx context.Context, cluster string, a fsm.Attachment) error
}

// Do runs a claimed attempt, and may run several at once. The context must end with the member's
// lease. A server that fails is no error: its record says why, and the log then fails the step.
func (m *Mover) Do(ctx context.Context, task fsm.StepTask) error {
	run, ok := m.Log.Applied().Run(task.Run)
	if !ok {
		return fmt.Errorf("run %s: %w", task.Run, fsm.ErrStale)
	}
	w := &work{Mover: m, task: task, run: run, began: time.Now(), since: declared(&run, task)}
	w.early = run.Kind == fsm.RunFailover && time.Since(run.RequestedAt.Time()) < companyDue
	w.Survey = &Survey{nova: m.Compute}
	w.Question = Question{
		Cluster: run.Cluster, Forced: run.Mode == fsm.Forced, LostHosts: run.DeadHosts(), Leave: run.Options.Leave,
		HostsOff: run.Options.HostsOff, With: run.Options.With,
	}
	if task.Kind == fsm.StepList || task.Kind == fsm.StepStop {
		w.Target = run.Target
	}
	if task.Kind == fsm.StepStart {
		w.With, w.HostsOff = nil, false // the site was not left
	}
	if err := w.insist(ctx, w.list); err != nil {
		return err
	}
	if task.Kind == fsm.StepStart {
		w.keep(func(t *trip) bool { return t.Sent != "" && t.Running && !t.State.Settled() })
		return w.pursue(ctx, fsm.ServerStopped, w.restart)
	}
	if err := w.save(ctx); err != nil {
		return err
	}
	// At the first attempt, a server that has failed has just had its tries in another run.
	w.keep(func(t *trip) bool {
		return t.State != fsm.ServerFollowed && (t.State != fsm.ServerFailed || task.Attempt > 1)
	})
	if task.Kind == fsm.StepMove {
		return w.moveAll(ctx)
	}
	if err := w.listed.Refusal(); err != nil && !w.Forced {
		return err
	}
	if task.Kind == fsm.StepList {
		return nil
	}
	return w.stopAll(ctx)
}

func (w *work) stopAll(ctx context.Context) error {
	if err := w.muster(ctx); err != nil {
		return err
	}
	slices.Reverse(w.trips) // the most important run longest
	return w.pursue(ctx, fsm.ServerStopping, w.stop)
}

// declared returns the time from which the lost hosts are said to be off.
func declared(run *fsm.Run, task fsm.StepTask) time.Time {
	at := run.RequestedAt
	for i, st := range run.Steps {
		if st.Kind == fsm.StepFence || i == task.Step && st.Tries < st.Attempt { // an operator has retried it
			at = max(at, st.ChangedAt)
		}
	}
	return at.Time()
}

// list finds the servers. Each step does so, because tenants attach volumes during a run. A move
// also borrows those of the other clusters that leave the site, so that all go by one order.
func (w *work) list(ctx context.Context) error {
	if err := w.read(ctx, w.since); err != nil {
		return err
	}
	missing := cmp.Or(w.noCapacity, w.noGroups)
	if missing != nil && w.task.Kind == fsm.StepMove && !errors.Is(missing, ErrRefused) && time.Since(w.began) < placementPatience {
		return missing
	}
	w.refresh()
	listed, all, err := w.plan(ctx, w.recorded)
	if err != nil {
		return err
	}
	w.listed, w.byID, w.trips = listed, map[string]*trip{}, nil
	for _, id := range listed.Others {
		if _, recorded := w.run.Server(id); recorded {
			w.add(w.servers[id])
		}
	}
	for _, c := range all {
		if c.borrowed && w.task.Kind != fsm.StepMove {
			continue
		}
		t := w.add(c.server)
		if t.borrowed = c.borrowed; t.ID == "" || w.task.Kind == fsm.StepList { // no verdict is final before the fence and the switch
			t.ID, t.Name, t.Project, t.Host, t.Priority, t.State = c.ID, c.Name, c.Project, c.origin(), c.Priority, fsm.ServerWaiting
			t.note(c)
		}
	}
	return nil
}

func (w *work) recorded(cluster string) []fsm.RunServer {
	if cluster == w.Cluster {
		return w.run.Servers
	}
	other, _ := w.state.OpenRun(cluster)
	return other.Servers
}

func (w *work) add(s *Server) *trip {
	record, _ := w.run.Server(s.ID)
	t := &trip{RunServer: record, saved: record, tries: map[Action]int{}}
	t.see(*s)
	w.trips, w.byID[s.ID] = append(w.trips, t), t
	return t
}

func (w *work) keep(wanted func(*trip) bool) {
	for _, t := range w.trips {
		t.done = !wanted(t)
	}
	w.trips = slices.DeleteFunc(w.trips, func(t *trip) bool { return t.done })
}

func (w *work) moveAll(ctx context.Context) error {
	if err := w.insist(ctx, w.forceDown); err != nil {
		return err
	}
	if err := w.pursue(ctx, fsm.ServerMoving, w.move); err != nil {
		return err
	}
	if err := w.succeedTwins(ctx); err != nil {
		return err
	}
	// A fence may also name machines that are not compute hosts.
	return Plan{UnknownHosts: w.hosts.unknown(w.run.Options.LostHosts), UnknownLeave: w.listed.UnknownLeave, NoSite: w.listed.NoSite}.Mistake()
}

// succeedTwins gives the room of a drill's twins to the servers that have found none. The failover
// has ended that drill, but no other server has waited for its clean-up.
func (w *work) succeedTwins(ctx context.Context) error {
	if len(w.twins) == 0 {
		return nil
	}
	exists := func(id string) bool {
		s, err := w.Compute.Server(ctx, id)
		return err != nil || s.State != Deleted
	}
	for began := time.Now(); time.Since(began) < twinPatience && slices.ContainsFunc(w.twins, exists); {
		if err := pause(ctx, time.Second); err != nil {
			return err
		}
	}
	w.run, _ = w.state.Run(w.run.ID)
	if err := w.insist(ctx, w.list); err != nil {
		return err
	}
	w.keep(func(t *trip) bool { return t.borrowed || t.State == fsm.ServerBlocked })
	return w.pursue(ctx, fsm.ServerMoving, w.move)
}

// forceDown lets Nova evacuate the lost hosts that have missed a heartbeat, and keeps its scheduler
// from them. Nova itself would wait a minute.
func (w *work) forceDown(ctx context.Context) error {
	for _, name := range w.dead.sorted() {
		if host := w.hosts.byName[name]; host.Up && w.hosts.missed[name] && !w.hosts.alive[name] {
			if err := w.Compute.ForceDown(ctx, host); err != nil {
				return fmt.Errorf("force host %s down: %w", name, err)
			}
			host.Up = false
			w.hosts.byName[name] = host
		}
	}
	return nil
}
