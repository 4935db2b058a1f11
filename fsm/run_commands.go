package fsm

import (
	"cmp"
	"slices"
)

// editStoppedRun returns a copy of a run that waits for an operator, or that retries a step.
func (s *State) editStoppedRun(id string) (*Run, error) {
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
	return slices.ContainsFunc(r.Steps, func(st Step) bool { return st.Retrying() && r.needsStep(&st) })
}

// FailedSteps returns the positions of the steps that wait for a retry or a skip.
func (r *Run) FailedSteps() (failed []int) {
	for i := range r.Steps {
		if st := &r.Steps[i]; st.State == StepFailed && r.needsStep(st) {
			failed = append(failed, i)
		}
	}
	return failed
}

// unsuccessfulSteps is like [Run.FailedSteps], and includes the steps whose automatic retry is under way.
func (r *Run) unsuccessfulSteps() (positions []int) {
	for i := range r.Steps {
		if st := &r.Steps[i]; (st.State == StepFailed || st.Retrying()) && r.needsStep(st) {
			positions = append(positions, i)
		}
	}
	return positions
}

// RetryRun repeats all failed steps of a stopped run, in their order. Servers that have failed or
// were blocked get another try with their step. It also ends the backoff of an automatic retry.
// A move that only waits for boot tiers keeps its attempt, which takes up those servers again.
type RetryRun struct {
	ID string `cbor:"1,keyasint,omitempty"`
	By string `cbor:"2,keyasint,omitempty"`
}

func (c RetryRun) apply(s *State, m Meta) error {
	if running, _ := s.Run(c.ID); s.mayRetryDuringMove(&running) {
		r := running.edit()
		r.firstStep(StepMove).RetriedBy = c.By
		r.resetServersForRetry()
		c.retry(s, r, m)
		return nil
	}

	r, err := s.editStoppedRun(c.ID)
	if err != nil {
		return err
	}

	// Retry the partner runs too. One run alone would stop again, because the others are not ready.
	for _, other := range s.partnerRuns(r) {
		stoppedBeforeFailover := other.State == RunStopped && other.Failover == ""
		bothContinue := other.Outcome == "" && r.Outcome == ""
		if stoppedBeforeFailover && bothContinue && slices.Contains(other.Options.With, r.Cluster) {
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
			st.setState(StepWaiting, nil, m)
			st.Tries = 0
		}
		st.RetriedBy = c.By
		if st.Kind.needsNova() {
			r.resetServersForRetry()
		}
	}
	s.renewRequest(r, m)
	s.putRun(r, m)
}

// SkipStep lets a run continue without its first failed step. Without a list no server
// moves. A planned failover cannot do without one, because its servers would lose writes.
type SkipStep struct {
	ID string `cbor:"1,keyasint,omitempty"` // of the run
	By string `cbor:"2,keyasint,omitempty"`
}

func (c SkipStep) apply(s *State, m Meta) error {
	r, err := s.editStoppedRun(c.ID)
	if err != nil {
		return err
	}
	failed := r.unsuccessfulSteps()
	if len(failed) == 0 {
		return refuseField(ErrConflict, RunNotStopped, "run", c.ID, r.State)
	}
	first := failed[0]
	if r.Steps[first].Kind == StepFailover {
		return refuseField(ErrConflict, FailoverNeeded, "run", c.ID)
	}
	skipsList := r.Steps[first].Kind == StepList
	if skipsList && r.Mode == Planned {
		return refuseField(ErrConflict, ListNeeded, "run", c.ID)
	}

	for i := range r.Steps {
		st := &r.Steps[i]
		if i == first || (skipsList && st.Kind == StepMove) {
			c.skip(s, st, m)
		}
	}
	s.renewRequest(r, m)
	s.putRun(r, m)
	return nil
}

// skip marks a step as skipped. A member must first interrupt a retry that is running.
func (c SkipStep) skip(s *State, st *Step, m Meta) {
	s.markBegun(st, m)
	if st.runsOnMember() {
		st.SkippedBy = cmp.Or(c.By, "unknown")
		return
	}
	st.setState(StepSkipped, st.Error, m)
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
	if !ok {
		return refuseField(ErrNotFound, RunNotFound, "run", c.ID)
	}
	if r.Drill != nil && !r.State.Terminal() {
		r.CancelledBy = cmp.Or(r.CancelledBy, c.By)
		s.putRun(r.interruptedDrill(RunCancelled, nil), m)
		return nil
	}

	alreadyEnding := r.State == RunRunning && r.Outcome != ""
	if r.State == RunCancelled || alreadyEnding {
		return nil
	}
	if r.State.Terminal() {
		return refuseField(ErrConflict, RunEnded, "run", c.ID, r.State)
	}
	if f, unfinished := s.unfinished(r.Cluster); unfinished {
		isOwnRetry := f.ID == r.Failover && r.RetriesFailover()
		if f.ID == r.ID || isOwnRetry {
			return failingOver(f)
		}
	}

	if r.Outcome == "" {
		r.Outcome = RunCancelled
	} else {
		r.Halted = false // the run has stopped because it could not restart its servers: give them up
	}
	r.CancelledBy = c.By
	s.putRun(&r, m)
	return nil
}
