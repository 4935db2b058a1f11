package worker

import (
	"context"
	"errors"
	"slices"

	"github.com/google/uuid"

	"github.com/lockstep-storage/lockstep/fsm"
	"github.com/lockstep-storage/lockstep/fsm/explain"
)

// registrar keeps the service's record in the state equal to its configuration.
type registrar struct {
	*member

	status *conditionReporter
}

// run registers this service whenever the state differs from its configuration: at
// the first start, after a change of targets, and after an operator deleted the running
// service. It changes nothing else (G11).
func (r *registrar) run(ctx context.Context) {
	pause := newBackoff(r.cfg.Retry)
	want := fsm.RegisterService{
		Host:        r.svc.Host,
		Node:        r.svc.Node,
		Cluster:     r.svc.Cluster,
		Targets:     r.svc.Targets,
		Origin:      uuid.New().ID(),
		AwaitImport: r.cfg.AwaitImport,
	}

	var logged lastLogged
	for ctx.Err() == nil {
		var registered bool
		changed := r.state.View(func(s *fsm.State) { registered = r.isRegistered(s) })
		if registered {
			pause.reset()
			logged = ""
			r.status.noteRefused("")
			receive(ctx, changed)
			continue
		}

		attempt, cancel := context.WithTimeout(ctx, reportTimeout)
		_, err := r.cfg.Proposer.Propose(attempt, "", want)
		cancel()
		if err == nil {
			if want.AwaitImport && r.cfg.State.Applied().Move() == (fsm.Move{}) {
				r.logger.Warn("await_import has no effect, because the deployment began without it")
			}
			continue
		}

		if ctx.Err() == nil && logged.changes(err.Error()) {
			r.logger.Warn("service not registered yet", "error", err)
			r.status.noteRefused(permanentRefusal(err))
		}
		pause.wait(ctx)
	}
}

// permanentRefusal returns why a registration needs an operator, or "" if a retry may help.
func permanentRefusal(err error) string {
	refusal, ok := errors.AsType[*fsm.Refusal](err)
	if !ok || !slices.Contains([]fsm.Code{fsm.ErrConflict, fsm.ErrInvalid, fsm.ErrNotFinalized}, refusal.Code) {
		return ""
	}
	return explain.Refusal(refusal)
}
