package fsm

import (
	"crypto/sha256"
	"fmt"
	"slices"
	"time"

	"github.com/lockstep-storage/lockstep/fsm/internal/tree"
)

// A step that its run still needs is tried again in four cases:
//
//  1. Its attempt is lost: the member was interrupted, lost its lease, or did not claim the step in time.
//     The leader assigns the step again at once, see [stepTransitions]. The step fails after
//     [maxStepAttempts] attempts, or if no member can run it.
//  2. It keeps or cleans up the copies of a drill. Such a step never fails: it repeats until it is done,
//     with a backoff of up to [maxRepeatBackoff].
//  3. It has failed, and [Run.mayRetry] allows an automatic retry. Such retries have no limit. During the
//     backoff the step is [StepFailed], and blocks other steps like any failed step, but its run stays
//     [RunRunning]. An operator can still retry at once, skip the step, or cancel the run.
//  4. It has failed, its run has stopped, and an operator sends [RetryRun].
//
// Case 4 does not apply to drills, which never stop, or to the failover step. If that step fails
// without an automatic retry, the whole run fails.

const (
	// The backoff doubles with each failure. Its limit bounds how long a recovery idles after a fault has ended.
	firstRetryBackoff = 2 * time.Second
	maxRetryBackoff   = 30 * time.Second
)

// Retrying reports whether the step has failed before, and is retried without an operator.
func (st *Step) Retrying() bool { return st.Retries > 0 && st.unfinished() }

func (st *Step) unfinished() bool { return !st.State.passed() && st.State != StepCancelled }

// inBackoff reports whether the step has failed, and waits for an automatic retry.
func (st *Step) inBackoff() bool { return st.Retries > 0 && st.State == StepFailed }

// backoffOver reports whether the leader of a term has waited for the whole backoff, by its own clock.
func (st *Step) backoffOver(term uint64, now Time) bool {
	backoff := min(firstRetryBackoff<<min(st.Retries-1, 4), maxRetryBackoff)
	return st.SeenTerm == term && now.Sub(st.SeenAt) >= backoff
}

// WaitingStep returns the first step that waits for a fault to end. [Step.Fault] names the fault.
func (r *Run) WaitingStep() (Step, bool) {
	for _, st := range r.Steps {
		if st.Fault != nil && r.needsStep(&st) {
			return st, true
		}
	}
	return Step{}, false
}

// failStep records a failure, and schedules a retry if that is safe and may help.
func (s *State) failStep(r *Run, st *Step, why *Refusal, m Meta) {
	st.setState(StepFailed, why, m)
	if !s.has(retriesSteps) || !r.needsStep(st) || !r.mayRetry(st, why) {
		st.Retries = 0
		st.Fault = nil
		return
	}
	st.Retries++
	st.Fault = why
	r.AskedTerm = 0 // the request has had an effect, so it cannot expire
}

// mayRetry reports whether a failed step is retried without an operator.
func (r *Run) mayRetry(st *Step, why *Refusal) bool {
	if st.Repeatable { // an "after" hook that is configured as safe to repeat, in any run
		return true
	}
	if r.Auto == nil { // an operator has opened the run and decides, or it is a drill
		return false
	}

	// No operator watches the run of an auto-failover policy. It retries every step, with two exceptions.
	switch {
	case st.Kind == StepAfter: // the hook may not be safe to repeat
		neverClaimed := st.BegunTerm == 0
		return neverClaimed
	case st.Kind == StepMove && why.Reason == ServersBehind: // blocked servers need an operator
		mayStillMove := func(v RunServer) bool { return !v.State.Settled() && v.State != ServerBlocked }
		return slices.ContainsFunc(r.Servers, mayStillMove)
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

// applyRetry starts the backoff of a failed step on this leader's clock, or ends it.
func (c AssignStep) applyRetry(s *State, m Meta) error {
	r, ok := s.runs.Get(c.Task.Run)
	if !ok || c.Task.Step < 0 || c.Task.Step >= len(r.Steps) || r.stepTask(c.Task.Step) != c.Task {
		return c.Task.staleError()
	}
	r = r.edit()
	st := &r.Steps[c.Task.Step]
	switch {
	case c.Term != m.Term || !st.inBackoff() || !r.needsStep(st):
		return overtaken()
	case st.backoffOver(c.Term, c.Now):
		r.restartStep(st, m)
	default:
		st.startTimer(c.Term, c.Now)
	}
	s.putRun(r, m)
	return nil
}

// restartStep makes a step wait for its turn again. Failed servers keep their problem, which still applies.
func (r *Run) restartStep(st *Step, m Meta) {
	st.setState(StepWaiting, nil, m)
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
	for r := range tree.Values(s.runs) {
		if r.Auto != nil && r.Failover == id {
			return r, true
		}
	}
	return Run{}, false
}

// RetriesFailover reports whether the run's failover has failed, and the run has not given it up.
func (r *Run) RetriesFailover() bool {
	st := r.firstStep(StepFailover)
	return st != nil && st.Retrying() && r.needsStep(st)
}
