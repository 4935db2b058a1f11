package servers

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/lockstep-storage/lockstep/fsm"
)

// batch bounds the servers in one entry of the log.
const batch = 64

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
	w := &work{Mover: m, task: task, run: run, since: declared(&run, task)}
	w.Question = Question{Cluster: run.Cluster, Forced: run.Mode == fsm.Forced, LostHosts: run.DeadHosts(), Leave: run.Options.Leave}
	if task.Kind == fsm.StepList || task.Kind == fsm.StepStop {
		w.Target = run.Target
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
	w.keep(func(t *trip) bool { return t.State != fsm.ServerFollowed })
	if task.Kind == fsm.StepMove {
		return w.moveAll(ctx)
	}
	if err := w.listed.Refusal(); err != nil && !w.Forced {
		return err
	}
	if task.Kind == fsm.StepList {
		return nil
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

func byID(records []fsm.RunServer) map[string]fsm.RunServer {
	all := make(map[string]fsm.RunServer, len(records))
	for _, r := range records {
		all[r.ID] = r
	}
	return all
}

// list finds the servers. Each step does so, because tenants attach volumes during a run.
func (w *work) list(ctx context.Context) error {
	if err := w.hosts.read(ctx, w.Compute, w.since); err != nil {
		return err
	}
	records := byID(w.run.Servers)
	found, at, err := find(ctx, w.Compute, consumers(w.Log.Applied(), w.Cluster, records))
	if err != nil {
		return err
	}
	w.refresh()
	w.cursor, w.listed, w.byID = at, w.plan(found, records), map[string]*trip{}
	for _, s := range found {
		t := &trip{RunServer: records[s.ID], saved: records[s.ID], tries: map[Action]int{}}
		t.see(s)
		if w.byID[s.ID] = t; s.State == Deleted && t.ID != "" {
			w.trips = append(w.trips, t)
		}
	}
	for _, v := range w.listed.Servers {
		t := w.byID[v.ID]
		if t.ID == "" || w.task.Kind == fsm.StepList { // no verdict is final before the fence and the switch
			t.ID, t.Name, t.Project, t.Host, t.Priority, t.State = v.ID, v.Name, v.Project, v.Host, v.Priority, fsm.ServerWaiting
			t.note(&v)
		}
		w.trips = append(w.trips, t)
	}
	return nil
}

func (w *work) keep(wanted func(*trip) bool) {
	w.trips = slices.DeleteFunc(w.trips, func(t *trip) bool { return !wanted(t) })
}

func (w *work) moveAll(ctx context.Context) error {
	if err := w.insist(ctx, w.forceDown); err != nil {
		return err
	}
	if err := w.pursue(ctx, fsm.ServerMoving, w.move); err != nil {
		return err
	}
	// A fence may also name machines that are not compute hosts.
	return Plan{UnknownHosts: w.hosts.unknown(w.run.Options.LostHosts), UnknownLeave: w.listed.UnknownLeave}.Mistake()
}

// forceDown lets Nova evacuate the lost hosts that have missed a heartbeat, and keeps its scheduler
// from them. Nova itself would wait a minute.
func (w *work) forceDown(ctx context.Context) error {
	for _, name := range w.LostHosts {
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

// contested returns an error while another cluster of a server's volumes switches, or has an older
// run that may act on the server.
func (w *work) contested(t *trip) error {
	for _, id := range t.server.Volumes {
		v, _ := w.state.Volume(id)
		if f, switching := w.state.Unfinished(clusterOf(&v)); switching {
			return fmt.Errorf("failover %s of cluster %s has not ended", f.ID, f.Cluster)
		}
		other, open := w.state.OpenRun(clusterOf(&v))
		if !open || !other.Options.Servers || other.RequestedIn >= w.run.RequestedIn {
			continue
		}
		if !slices.ContainsFunc(other.Servers, func(s fsm.RunServer) bool { return s.ID == t.ID && s.State.Settled() }) {
			return fmt.Errorf("run %s of cluster %s has not finished with it", other.ID, other.Cluster)
		}
	}
	return nil
}

func (w *work) refresh() { w.state = w.Log.Applied() }

// save commits the records that have changed.
func (w *work) save(ctx context.Context) error {
	var changed []fsm.RunServer
	for _, t := range w.trips {
		if t.RunServer != t.saved {
			changed, t.saved = append(changed, t.RunServer), t.RunServer
		}
	}
	for some := range slices.Chunk(changed, batch) {
		if err := w.propose(ctx, fsm.ReportServers{Task: w.task, Servers: some}); err != nil {
			return fmt.Errorf("record servers: %w", err)
		}
	}
	w.refresh()
	return ctx.Err()
}

// propose repeats a command under one request id, so that a late copy cannot undo a newer report.
func (w *work) propose(ctx context.Context, cmd fsm.Command) error {
	request := fmt.Sprintf("servers/%d/%d/%d/%d", w.run.RequestedIn, w.task.Step, w.task.Attempt, w.requests.Add(1))
	ctx, cancel := context.WithTimeout(ctx, patience)
	defer cancel()
	for {
		_, err := w.Log.Propose(ctx, request, cmd)
		_, refused := errors.AsType[*fsm.Refusal](err)
		if err == nil || refused && !errors.Is(err, fsm.ErrNoLeader) || pause(ctx, minPause) != nil {
			return err
		}
	}
}
