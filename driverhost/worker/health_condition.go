package worker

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
	isRefused := c.refused != nil && *c.refused != ""
	if isRefused || c.problem == nil {
		return c.refused
	}
	return c.problem
}

// conditionReporter keeps the [condition] of a member's driver, and makes the state agree with it. The other
// parts note what they learn, and never wait for the commit.
type conditionReporter struct {
	*member

	// Guarded by mu.
	condition condition
	opened    uint64        // number of drivers opened so far
	noted     chan struct{} // closed and replaced when condition changes
}

func newConditionReporter(m *member) *conditionReporter {
	return &conditionReporter{member: m, condition: condition{locks: map[uint64]string{}}, noted: make(chan struct{})}
}

func (cr *conditionReporter) driverHealth() DriverHealth {
	cr.mu.Lock()
	defer cr.mu.Unlock()
	return DriverHealth{Opened: cr.opened, Stuck: cr.condition.stuck != nil && *cr.condition.stuck}
}

// noteOpened records that a driver is open, which implies that no process of the previous
// one is left.
func (cr *conditionReporter) noteOpened() {
	cr.mu.Lock()
	cr.opened++
	cr.mu.Unlock()
	cr.noteStuck(false)
	cr.noteProblem("")
}

// noteStuck records whether processes of a driver survive SIGKILL.
func (cr *conditionReporter) noteStuck(stuck bool) {
	cr.update(func(c *condition) {
		c.stuck = &stuck
		c.alone = c.alone || !stuck
	})
}

// noteProblem records why no driver of the service works; empty means that one does.
func (cr *conditionReporter) noteProblem(problem string) {
	problem = sanitizeText(problem)
	cr.update(func(c *condition) { c.problem = &problem })
}

// noteRefused records why the log rejects the service's registration; empty means that it
// does not.
func (cr *conditionReporter) noteRefused(why string) {
	why = sanitizeText(why)
	cr.mu.Lock()
	last := cr.condition.refused
	same := (last != nil && *last == why) || (last == nil && why == "")
	cr.mu.Unlock()
	if !same {
		cr.update(func(c *condition) { c.refused = &why })
	}
}

// update changes the condition, and wakes [conditionReporter.run].
func (cr *conditionReporter) update(change func(*condition)) {
	cr.mu.Lock()
	defer cr.mu.Unlock()
	change(&cr.condition)
	close(cr.noted)
	cr.noted = make(chan struct{})
}

// problem returns the known reason why no driver of the service works, or nil.
func (cr *conditionReporter) problem() error {
	cr.mu.Lock()
	defer cr.mu.Unlock()
	if p := cr.condition.trouble(); p != nil && *p != "" {
		return errors.New(*p)
	}
	return nil
}

// checkOwnership returns why this member must not use its storage, or nil. The service may be
// registered in another cluster, or the storage may belong to one.
func (cr *conditionReporter) checkOwnership() error {
	var problem string
	cr.state.View(func(s *fsm.State) {
		problem = explain.Refusal(cmp.Or(s.Misplaced(cr.svc.Host, cr.svc.Cluster), s.Foreign(cr.svc.Host))) //mutant:misplaced-service-not-shown
	})
	if problem != "" { //mutant:lease-before-the-storage-is-known
		cr.noteProblem(problem)
		return fmt.Errorf("%w: %s", errForeign, problem)
	}
	return nil
}

// run reports the condition and the locks of this service's driver whenever the
// state differs. It needs no lease, and must not wait for the worker, which may itself
// wait for processes that never end. For a stuck driver, the pause between attempts does
// not grow: the sooner a returning leader knows, the fewer promotions begin in vain.
func (cr *conditionReporter) run(ctx context.Context) {
	pause := newBackoff(cr.cfg.Retry)
	for ctx.Err() == nil {
		report, changed, noted := cr.owedReport()

		if report == nil {
			pause.reset()
			select {
			case <-changed:
			case <-noted:
			case <-ctx.Done():
			}
			continue
		}

		if err := cr.report(ctx, report); err != nil {
			cr.logger.Debug("driver state not reported yet", "report", fmt.Sprintf("%T", report), "error", err)
			if _, urgent := report.(fsm.ReportStuck); urgent {
				pause.reset()
			}
			pause.wait(ctx)
		}
	}
}

// owedReport returns a report if the state differs from the driver's condition, or nil.
// One of the channels is closed when that may have changed.
func (cr *conditionReporter) owedReport() (report fsm.Command, changed, noted <-chan struct{}) {
	cr.mu.Lock()
	now := cr.condition
	noted = cr.noted
	now.locks = maps.Clone(now.locks)
	cr.mu.Unlock()

	trouble := now.trouble()
	changed = cr.state.View(func(s *fsm.State) {
		svc, ok := s.Service(cr.svc.Host)
		switch {
		case !ok || svc.Node != cr.svc.Node:
		case now.stuck != nil && svc.Stuck != *now.stuck:
			report = fsm.ReportStuck{Host: cr.svc.Host, Stuck: *now.stuck}
		case trouble != nil && svc.Error != *trouble:
			report = fsm.ReportServiceError{Host: cr.svc.Host, Error: *trouble}
		default:
			report = now.nextLockCommand(s, &svc)
			if report == nil {
				report = now.owedAbilities(&svc)
			}
			if report == nil {
				report = now.owedSpace(s, &svc)
			}
		}
	})
	return report, changed, noted
}
