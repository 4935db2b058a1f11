package fsm

import (
	"cmp"
	"slices"
)

// editStopped returns a copy of a run that waits for an operator, or that retries a step.
func (s *State) editStopped(id string) (*Run, error) {
	r, ok := s.runs.Get(id)
	switch {
	case !ok:
		return nil, refuseField(ErrNotFound, RunNotFound, "run", id)
	case r.State != RunStopped && !r.retriesStep():
		return nil, refuseField(ErrConflict, RunNotStopped, "run", id, r.State)
	}
	return r.edit(), nil
}

func (r *Run) retriesStep() bool {
	return slices.ContainsFunc(r.Steps, func(st Step) bool { return st.Retrying() && r.wants(&st) })
}

// FailedSteps returns the positions of the steps that wait for a retry or a skip.
func (r *Run) FailedSteps() (failed []int) {
	for i := range r.Steps {
		if st := &r.Steps[i]; st.State == StepFailed && r.wants(st) {
			failed = append(failed, i)
		}
	}
	return failed
}

// unsuccessfulSteps is like [Run.FailedSteps], and includes the steps whose automatic retry is under way.
func (r *Run) unsuccessfulSteps() (positions []int) {
	for i := range r.Steps {
		if st := &r.Steps[i]; (st.State == StepFailed || st.Retrying()) && r.wants(st) {
			positions = append(positions, i)
		}
	}
	return positions
}

// RetryRun repeats all failed steps of a stopped run, in their order. Servers that have failed or
// were blocked get another try with their step. It also ends the backoff of an automatic retry.
type RetryRun struct {
	ID string `cbor:"1,keyasint,omitempty"`
	By string `cbor:"2,keyasint,omitempty"`
}

func (c RetryRun) apply(s *State, m Meta) error {
	r, err := s.editStopped(c.ID)
	if err != nil {
		return err
	}
	for _, other := range s.partners(r) { // one alone would stop again, because the others are not ready
		if other.State == RunStopped && other.Outcome == "" && r.Outcome == "" && other.Failover == "" && slices.Contains(other.Options.With, r.Cluster) {
			c.retry(s, other.edit(), m)
		}
	}
	c.retry(s, r, m)
	return nil
}

func (c RetryRun) retry(s *State, r *Run, m Meta) {
	for _, i := range r.unsuccessfulSteps() {
		st := &r.Steps[i]
		if st.State == StepFailed {
			st.enter(StepWaiting, nil, m)
			st.Tries = 0
		}
		st.RetriedBy = c.By
		if st.Kind.needsNova() {
			r.Servers = slices.Clone(r.Servers)
			for j, v := range r.Servers {
				r.Servers[j] = v.again()
			}
		}
	}
	s.askAgain(r, m)
	s.putRun(r, m)
}

// SkipStep lets a run continue without its first failed step. Without a list no server
// moves. A planned failover cannot do without one, because its servers would lose writes.
type SkipStep struct {
	ID string `cbor:"1,keyasint,omitempty"` // of the run
	By string `cbor:"2,keyasint,omitempty"`
}

func (c SkipStep) apply(s *State, m Meta) error {
	r, err := s.editStopped(c.ID)
	if err != nil {
		return err
	}
	failed := r.unsuccessfulSteps()
	if len(failed) == 0 {
		return refuseField(ErrConflict, RunNotStopped, "run", c.ID, r.State)
	}
	if r.Steps[failed[0]].Kind == StepFailover {
		return refuseField(ErrConflict, FailoverNeeded, "run", c.ID)
	}
	unlisted := r.Steps[failed[0]].Kind == StepList
	if unlisted && r.Mode == Planned {
		return refuseField(ErrConflict, ListNeeded, "run", c.ID)
	}
	for i := range r.Steps {
		if st := &r.Steps[i]; i == failed[0] || unlisted && st.Kind == StepMove {
			c.skip(s, st, m)
		}
	}
	s.askAgain(r, m)
	s.putRun(r, m)
	return nil
}

// skip marks a step as skipped. A member must first interrupt a retry that is running.
func (c SkipStep) skip(s *State, st *Step, m Meta) {
	s.markBegun(st, m)
	if st.busy() {
		st.SkippedBy = cmp.Or(c.By, "unknown")
		return
	}
	st.enter(StepSkipped, st.Error, m)
	st.SkippedBy = c.By
}

// CancelRun ends a run without its remaining steps. Before the failover, it first starts the servers
// that the run has stopped; if that has failed, it gives them up. Repeating it is otherwise
// harmless. The state rejects it during the run's failover: see [AbortFailover]. A drill still cleans up.
type CancelRun struct {
	ID string `cbor:"1,keyasint,omitempty"`
	By string `cbor:"2,keyasint,omitempty"`
}

func (c CancelRun) apply(s *State, m Meta) error {
	r, ok := s.Run(c.ID)
	switch f, unfinished := s.unfinished(r.Cluster); {
	case !ok:
		return refuseField(ErrNotFound, RunNotFound, "run", c.ID)
	case r.Drill != nil && !r.State.Terminal():
		r.CancelledBy = cmp.Or(r.CancelledBy, c.By)
		s.putRun(r.cut(RunCancelled, nil), m)
		return nil
	case r.State == RunCancelled, r.State == RunRunning && r.Outcome != "":
		return nil
	case r.State.Terminal():
		return refuseField(ErrConflict, RunEnded, "run", c.ID, r.State)
	case unfinished && f.ID == r.ID, unfinished && f.ID == r.Failover && r.RetriesFailover():
		return failingOver(f)
	}
	r.Halted = r.Halted && r.Outcome == ""
	r.Outcome, r.CancelledBy = cmp.Or(r.Outcome, RunCancelled), c.By
	s.putRun(&r, m)
	return nil
}
