package driverhost

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"time"

	"github.com/lockstep-storage/lockstep/fsm"
	"github.com/lockstep-storage/lockstep/fsm/explain"
)

// DriverHealth describes the state of a service's driver.
type DriverHealth struct {
	Opened uint64 // number of drivers opened since this process started
	Stuck  bool   // processes of a driver survive SIGKILL
}

// condition is what the worker knows about its driver. A nil field is unknown and not
// reported.
type condition struct {
	stuck   *bool   // whether processes of a driver survive SIGKILL
	problem *string // why no driver works; empty if one is open
	refused *string // why the log rejects the service's configuration; empty if it does not

	abilities *fsm.Abilities   // as last measured
	space     *fsm.ReportSpace // likewise
	measured  time.Time

	locks map[uint64]string // names of the locks that the driver wants or holds, by ticket
	alone bool              // no driver of an earlier agent is left
}

// trouble returns why the service cannot work: an empty string if it can, nil if that is
// unknown.
func (c condition) trouble() *string {
	if c.refused != nil && *c.refused != "" || c.problem == nil {
		return c.refused
	}
	return c.problem
}

func (w *worker) health() DriverHealth {
	w.mu.Lock()
	defer w.mu.Unlock()
	return DriverHealth{Opened: w.opened, Stuck: w.condition.stuck != nil && *w.condition.stuck}
}

// noteOpened records that a driver is open, which implies that no process of the previous
// one is left.
func (w *worker) noteOpened() {
	w.mu.Lock()
	w.opened++
	w.mu.Unlock()
	w.noteStuck(false)
	w.noteProblem("")
}

// noteStuck records whether processes of a driver survive SIGKILL.
func (w *worker) noteStuck(stuck bool) {
	w.note(func(c *condition) { c.stuck, c.alone = &stuck, c.alone || !stuck })
}

// noteProblem records why no driver of the service works; empty means that one does.
func (w *worker) noteProblem(problem string) {
	problem = sanitizeText(problem)
	w.note(func(c *condition) { c.problem = &problem })
}

// noteRefused records why the log rejects the service's registration; empty means that it
// does not.
func (w *worker) noteRefused(why string) {
	why = sanitizeText(why)
	w.mu.Lock()
	same := w.condition.refused != nil && *w.condition.refused == why || w.condition.refused == nil && why == ""
	w.mu.Unlock()
	if !same {
		w.note(func(c *condition) { c.refused = &why })
	}
}

func (w *worker) note(change func(*condition)) {
	w.mu.Lock()
	defer w.mu.Unlock()
	change(&w.condition)
	close(w.noted)
	w.noted = make(chan struct{})
}

// problem returns the known reason why no driver of the service works, or nil.
func (w *worker) problem() error {
	w.mu.Lock()
	defer w.mu.Unlock()
	if p := w.condition.trouble(); p != nil && *p != "" {
		return errors.New(*p)
	}
	return nil
}

// ready returns why the service does not work at the committed site, or has not reported
// that it does.
func (w *worker) ready() error {
	if err := cmp.Or(w.problem(), w.foreign()); err != nil {
		return err
	}
	var ahead, refused string
	var behind bool
	w.state.View(func(s *fsm.State) {
		svc, _ := s.Service(w.svc.Host)
		cl, _ := s.Cluster(svc.ClusterName())
		ahead = explain.Refusal(s.AheadReason(svc.ClusterName()))
		if behind = svc.Reported.Epoch != cl.Epoch; !behind {
			refused = svc.Reported.Error
		}
	})
	if ahead != "" {
		return fmt.Errorf("%w: %s", fsm.ErrAhead, ahead)
	}
	err := w.gate.admits(fsm.CallFreeze)
	switch {
	case errors.Is(err, fsm.ErrFailingOver), errors.Is(err, fsm.ErrHeld), errors.Is(err, fsm.ErrMoving):
		return nil
	case w.role() == fsm.RoleStandby && !errors.Is(err, errNoLease):
		return nil
	case refused != "" && (err == nil || errors.Is(err, fsm.ErrBehind)):
		return errors.New(refused)
	case err == nil && behind:
		return fsm.ErrBehind
	}
	return err
}

// waitWithoutDriver waits for d. Meanwhile it makes the reports that need no driver: that
// the member has drained, and that the outcome of its promotion is unknown. The caller
// must ensure that no process works on the storage, and that none starts before this
// function returns.
func (w *worker) waitWithoutDriver(ctx context.Context, d time.Duration) {
	ctx, cancel := context.WithTimeout(ctx, d)
	defer cancel()
	for ctx.Err() == nil {
		report, changed := w.owedWithoutDriver()
		if report != nil {
			if err := w.report(ctx, report); err != nil && ctx.Err() == nil {
				w.logger.Debug("report without a driver not committed", "report", fmt.Sprintf("%T", report), "error", err)
				<-ctx.Done()
			}
		}
		receive(ctx, changed)
	}
}

// owedWithoutDriver returns the report due from a member without a running driver, or nil.
func (w *worker) owedWithoutDriver() (report fsm.Command, changed <-chan struct{}) {
	changed = w.state.View(func(s *fsm.State) {
		task, _ := s.Todo(w.svc.Host, 0)
		f, _ := s.Failover(task.Failover)
		switch {
		case task.Kind == fsm.TaskDrain:
			report = fsm.MemberDrained{Failover: task.Failover, Attempt: task.Attempt, Host: w.svc.Host}
		case task.Kind == fsm.TaskPromote && f.ClaimIndex != 0:
			report = fsm.AttemptEnded{Failover: task.Failover, Attempt: task.Attempt, ClaimIndex: f.ClaimIndex, Error: ErrDriverLost.Error()}
		}
	})
	return report, changed
}

// reportCondition reports the condition and the locks of this service's driver whenever the
// state differs. It needs no lease, and must not wait for the worker, which may itself
// wait for processes that never end. For a stuck driver, the pause between attempts does
// not grow: the sooner a returning leader knows, the fewer promotions begin in vain.
func (w *worker) reportCondition(ctx context.Context) {
	pause := newBackoff(w.cfg.Retry)
	for ctx.Err() == nil {
		report, changed, noted := w.owedReport()
		if report == nil {
			pause.reset()
			select {
			case <-changed:
			case <-noted:
			case <-ctx.Done():
			}
			continue
		}
		if err := w.report(ctx, report); err != nil {
			w.logger.Debug("driver state not reported yet", "report", fmt.Sprintf("%T", report), "error", err)
			if _, urgent := report.(fsm.ReportStuck); urgent {
				pause.reset()
			}
			pause.wait(ctx)
		}
	}
}

// owedReport returns a report if the state differs from the driver's condition, or nil.
// One of the channels is closed when that may have changed.
func (w *worker) owedReport() (report fsm.Command, changed, noted <-chan struct{}) {
	w.mu.Lock()
	now, noted := w.condition, w.noted
	now.locks = maps.Clone(now.locks)
	w.mu.Unlock()
	trouble := now.trouble()
	changed = w.state.View(func(s *fsm.State) {
		svc, ok := s.Service(w.svc.Host)
		switch {
		case !ok || svc.Node != w.svc.Node:
		case now.stuck != nil && svc.Stuck != *now.stuck:
			report = fsm.ReportStuck{Host: w.svc.Host, Stuck: *now.stuck}
		case trouble != nil && svc.Error != *trouble:
			report = fsm.ReportServiceError{Host: w.svc.Host, Error: *trouble}
		default:
			report = now.nextLockCommand(s, &svc)
			if report == nil {
				report = now.owedAbilities(s, &svc)
			}
			if report == nil {
				report = now.owedSpace(s, &svc)
			}
		}
	})
	return report, changed, noted
}
