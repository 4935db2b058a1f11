package sim

import (
	"context"
	"errors"
	"slices"
	"time"

	"github.com/lockstep-storage/lockstep/api/instances"
	"github.com/lockstep-storage/lockstep/fsm"
)

// lateRequest is how long a request may be on its way to Nova: until a successor is at work.
const lateRequest = 6 * time.Second

var errNoAnswer = errors.New("no answer")

// novaLink is the connection of a process to Nova. It also works while the process is cut off from
// the other nodes.
type novaLink struct {
	r *runStory
	p *process
}

func over[T any](ctx context.Context, l novaLink, call func() (T, error)) (none T, _ error) {
	if !l.p.runs() || ctx.Err() != nil {
		return none, errNoAnswer
	}
	answer, err := call()
	if l.r.unlucky(20) || !l.p.runs() {
		l.r.stats.Add("nova: answer lost", 1)
		return none, errNoAnswer
	}
	return answer, err
}

func (l novaLink) Servers(ctx context.Context, since time.Time) (all []instances.Server, at time.Time, err error) {
	all, err = over(ctx, l, func() ([]instances.Server, error) {
		all, at, err = l.r.nova.Servers(ctx, since)
		return all, err
	})
	return all, at, err
}

func (l novaLink) Server(ctx context.Context, id string) (instances.Server, error) {
	return over(ctx, l, func() (instances.Server, error) { return l.r.nova.Server(ctx, id) })
}

func (l novaLink) Attachments(ctx context.Context, id string) (map[string]string, error) {
	return over(ctx, l, func() (map[string]string, error) { return l.r.nova.Attachments(ctx, id) })
}

func (l novaLink) Evacuation(ctx context.Context, id string) (instances.Evacuation, error) {
	return over(ctx, l, func() (instances.Evacuation, error) { return l.r.nova.Evacuation(ctx, id) })
}

func (l novaLink) Hosts(ctx context.Context) ([]instances.Host, error) {
	return over(ctx, l, func() ([]instances.Host, error) { return l.r.nova.Hosts(ctx) })
}

func (l novaLink) ForceDown(ctx context.Context, host instances.Host) error {
	if !slices.Contains(l.r.lostHosts(), host.Name) {
		l.r.t.Errorf("runs: %s forces %s down, which lives", l.p.node, host.Name)
	}
	_, err := over(ctx, l, func() (bool, error) { return true, l.r.nova.ForceDown(ctx, host) })
	return err
}

func (l novaLink) Act(ctx context.Context, id string, action instances.Action) error {
	_, err := over(ctx, l, func() (bool, error) { return true, l.send(context.WithoutCancel(ctx), id, action) })
	return err
}

// send checks the intent, and delivers a request now, late or never.
func (l novaLink) send(ctx context.Context, id string, action instances.Action) error {
	r, recorded := l.r, false
	for run := range l.p.peer.Applied().Runs(0) {
		recorded = recorded || slices.ContainsFunc(run.Servers, func(v fsm.RunServer) bool { return v.ID == id && v.Sent == string(action) })
	}
	if !recorded {
		r.t.Errorf("runs: %s sends %s for %s without a committed intent", l.p.node, action, id)
	}
	if late, _ := r.late.Load(id); action == instances.Evacuate && late == action {
		r.t.Errorf("runs: %s evacuates %s while an earlier request for that is on its way", l.p.node, id)
	}
	deliver := func() error {
		err := r.nova.Act(ctx, id, action)
		r.note("nova: %s of %s from %s: %v", action, id, l.p.node, err)
		r.stats.Add("nova: "+string(action), 1)
		return err
	}
	switch {
	case r.unlucky(60):
		r.note("nova: %s of %s is lost", action, id)
		r.stats.Add("nova: request lost", 1)
	case r.unlucky(20), action == instances.Evacuate && r.unlucky(2):
		r.note("nova: %s of %s is late", action, id)
		r.stats.Add("nova: request late", 1)
		r.late.Store(id, action)
		r.c.ending.Go(func() {
			<-time.After(lateRequest)
			r.late.Delete(id)
			_ = deliver() // no member waits for the answer
		})
	default:
		return deliver()
	}
	return errNoAnswer
}

// forNova commits a change of an attachment at a node that works. Nova asks once.
func (r *runStory) forNova(cmd fsm.Command) error {
	for _, m := range r.c.Live() {
		if p := r.c.process(m); p.awake() && p.leads() {
			answer := make(chan error, 1)
			r.c.ending.Go(func() { answer <- r.c.Ask(m, time.Second, cmd) })
			select {
			case err := <-answer:
				return err
			case <-time.After(time.Second): // the process was stopped meanwhile
				return errNoAnswer
			}
		}
	}
	return errNoAnswer
}
