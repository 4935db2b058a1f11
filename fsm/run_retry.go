package fsm

import (
	"crypto/sha256"
	"fmt"
	"slices"
	"time"
)

// No operator watches the run of an auto-failover policy, so the leader retries its failed steps. During
// the backoff the step is [StepFailed], and holds up other steps like any failed step, but its run stays
// [RunRunning]. An operator can still retry at once, skip the step, or cancel the run.

const (
	// The backoff doubles with each failure. Its limit bounds how long a recovery idles after a fault has ended.
	firstRetryBackoff = 2 * time.Second
	maxRetryBackoff   = 30 * time.Second
)

// Retrying reports whether the step has failed before, and is retried without an operator.
func (st *Step) Retrying() bool { return st.Retries > 0 && st.unfinished() }

func (st *Step) unfinished() bool { return !st.State.passed() && st.State != StepCancelled }

func (st *Step) inBackoff() bool { return st.Retries > 0 && st.State == StepFailed }

// backoffOver reports whether the leader of a term has waited for the whole backoff, by its own clock.
func (st *Step) backoffOver(term uint64, now Time) bool {
	backoff := min(firstRetryBackoff<<min(st.Retries-1, 4), maxRetryBackoff)
	return st.SeenTerm == term && now.Sub(st.SeenAt) >= backoff
}

// WaitingStep returns the first step that waits for a fault to end. [Step.Fault] names the fault.
func (r *Run) WaitingStep() (Step, bool) {
	for _, st := range r.Steps {
		if st.Fault != nil && r.wants(&st) {
			return st, true
		}
	}
	return Step{}, false
}

// failStep records a failure, and schedules a retry if that is safe and may help.
func (s *State) failStep(r *Run, st *Step, why *Refusal, m Meta) {
	st.enter(StepFailed, why, m)
	if !s.has(retriesSteps) || !r.wants(st) || !r.mayRetry(st, why) {
		st.Retries = 0
		st.Fault = nil
		return
	}
	st.Retries++
	st.Fault = why
	r.AskedTerm = 0 // the request has had an effect, so it cannot expire
}

func (r *Run) mayRetry(st *Step, why *Refusal) bool {
	switch {
	case st.Repeatable:
		return true
	case r.Auto == nil:
		return false
	case st.Kind == StepAfter: // running it for the first time is not a repetition
		return st.BegunTerm == 0
	case st.Kind == StepMove && why.Reason == ServersBehind: // blocked servers need an operator
		return slices.ContainsFunc(r.Servers, func(v RunServer) bool { return !v.State.Settled() && v.State != ServerBlocked })
	}
	return true
}

// markBegun records the leader's time together with its term, which identifies the clock.
func (s *State) markBegun(st *Step, m Meta) {
	if s.has(retriesSteps) {
		st.BegunAt = m.At
		st.BegunTerm = m.Term
	}
}

// planRetry returns the command that starts or ends the backoff of a step, if one is due.
func (r *Run) planRetry(i int, o Observation) Command {
	st := &r.Steps[i]
	stillWaiting := st.SeenTerm == o.Term && !st.backoffOver(o.Term, o.Now)
	if stillWaiting || !r.wants(st) {
		return nil
	}
	return AssignStep{Task: r.task(i), State: StepFailed, Term: o.Term, Now: o.Now}
}

// applyRetry starts the backoff of a failed step on this leader's clock, or ends it.
func (c AssignStep) applyRetry(s *State, m Meta) error {
	r, ok := s.runs.Get(c.Task.Run)
	if !ok || c.Task.Step < 0 || c.Task.Step >= len(r.Steps) || r.task(c.Task.Step) != c.Task {
		return c.Task.stale()
	}
	r = r.edit()
	st := &r.Steps[c.Task.Step]
	switch {
	case c.Term != m.Term || !st.inBackoff() || !r.wants(st):
		return overtaken()
	case st.backoffOver(c.Term, c.Now):
		r.restartStep(st, m)
	default:
		st.SeenTerm = c.Term
		st.SeenAt = c.Now
	}
	s.putRun(r, m)
	return nil
}

// restartStep makes a step wait for its turn again. Failed servers keep their problem, which still applies.
func (r *Run) restartStep(st *Step, m Meta) {
	st.enter(StepWaiting, nil, m)
	st.Tries = 0
	if st.Kind == StepFence {
		r.revokeFenceApproval()
	}
	if st.Kind != StepMove {
		return
	}
	r.Servers = slices.Clone(r.Servers)
	for i := range r.Servers {
		if v := &r.Servers[i]; v.State == ServerFailed {
			v.State = ServerWaiting
			v.EndedAt = 0
		}
	}
}

// reportFault records what a running step waits for. A retried step keeps its last fault until it succeeds.
func (st *Step) reportFault(fault string) {
	switch {
	case fault != "":
		st.Fault = refuse(ErrConflict, StepError, fault)
	case st.Retries == 0:
		st.Fault = nil
	}
}

// nextFailoverID returns the id for the failover of a step. A failover that has ended never changes, so
// each retry is a new one. The API promises a UUID, and every replica must derive the same.
func (r *Run) nextFailoverID(st *Step) string {
	if st.Retries == 0 {
		return r.ID
	}
	id := sha256.Sum256(fmt.Appendf(nil, "%s/%d", r.ID, st.Retries))
	id[6] = id[6]&0x0f | 0x40 // the version
	id[8] = id[8]&0x3f | 0x80 // the variant
	return fmt.Sprintf("%x-%x-%x-%x-%x", id[:4], id[4:6], id[6:8], id[8:10], id[10:16])
}

// RunOfFailover returns the run whose first or latest failover has an id.
func (s *State) RunOfFailover(id string) (Run, bool) {
	if r, ok := s.Run(id); ok {
		return r, true
	}
	for r := range values(s.runs) {
		if r.Auto != nil && r.Failover == id {
			return r, true
		}
	}
	return Run{}, false
}

// RetriesFailover reports whether the run's failover has failed, and the run has not given it up.
func (r *Run) RetriesFailover() bool {
	st := r.step(StepFailover)
	return st != nil && st.Retrying() && r.wants(st)
}
