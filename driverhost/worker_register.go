package driverhost

import (
	"context"
	"errors"
	"slices"

	"github.com/google/uuid"

	"github.com/lockstep-storage/lockstep/fsm"
	"github.com/lockstep-storage/lockstep/fsm/explain"
)

// register registers this service whenever the state differs from its configuration: at
// the first start, after a change of targets, and after an operator deleted the running
// service. It changes nothing else (G11).
func (w *worker) register(ctx context.Context) {
	pause := newBackoff(w.cfg.Retry)
	want := fsm.RegisterService{
		Host:        w.svc.Host,
		Node:        w.svc.Node,
		Cluster:     w.svc.Cluster,
		Targets:     w.svc.Targets,
		Origin:      uuid.New().ID(),
		AwaitImport: w.cfg.AwaitImport,
	}
	var logged lastLogged
	for ctx.Err() == nil {
		var registered bool
		changed := w.state.View(func(s *fsm.State) { registered = w.isRegistered(s) })
		if registered {
			pause.reset()
			logged = ""
			w.noteRefused("")
			receive(ctx, changed)
			continue
		}

		attempt, cancel := context.WithTimeout(ctx, reportTimeout)
		_, err := w.cfg.Proposer.Propose(attempt, "", want)
		cancel()
		if err == nil {
			if want.AwaitImport && w.cfg.State.Applied().Move() == (fsm.Move{}) {
				w.logger.Warn("await_import has no effect, because the deployment began without it")
			}
			continue
		}
		if ctx.Err() == nil && logged.changes(err.Error()) {
			w.logger.Warn("service not registered yet", "error", err)
			w.noteRefused(permanentRefusal(err))
		}
		pause.wait(ctx)
	}
}

// isRegistered reports whether the state matches the configuration of this service.
func (w *worker) isRegistered(s *fsm.State) bool {
	targets := slices.Compact(slices.Sorted(slices.Values(w.svc.Targets)))
	svc, ok := s.Service(w.svc.Host)
	return ok && svc.Node == w.svc.Node && svc.Cluster == w.svc.Cluster && slices.Equal(svc.Targets, targets)
}

// permanentRefusal returns why a registration needs an operator, or "" if a retry may help.
func permanentRefusal(err error) string {
	refusal, ok := errors.AsType[*fsm.Refusal](err)
	if !ok || !slices.Contains([]fsm.Code{fsm.ErrConflict, fsm.ErrInvalid, fsm.ErrNotFinalized}, refusal.Code) {
		return ""
	}
	return explain.Refusal(refusal)
}
