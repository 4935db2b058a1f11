package fsm

import (
	"slices"
	"time"
)

const (
	// stepPatience is the least time that a step waits for a member that can run it, and for that
	// member's claim. With the default limits it waits longer, see [Limits.memberReturnTimeout].
	stepPatience = 30 * time.Second
	// longestStepPause bounds the pause before the next attempt at a step that is repeated.
	longestStepPause = 5 * time.Minute
)

// AssignStep ends the attempt that the leader saw, and gives the step to a member. Without one the
// step is due again, or fails with Error. It loses against a claim that the leader has not seen.
// For a failed step, it starts or ends the backoff before an automatic retry.
type AssignStep struct {
	Task  StepTask  `cbor:"1,keyasint,omitempty"` // as the leader saw it
	State StepState `cbor:"2,keyasint,omitempty"` // as the leader saw it
	Term  uint64    `cbor:"3,keyasint,omitempty"`
	To    string    `cbor:"4,keyasint,omitempty"`
	Error *Refusal  `cbor:"5,keyasint,omitempty"`
	Now   Time      `cbor:"6,keyasint,omitempty"` // see [Observation.Now]
}

func (c AssignStep) apply(s *State, m Meta) error {
	if c.State == StepFailed && s.has(retriesSteps) {
		return c.applyRetry(s, m)
	}
	r, st, err := s.editStep(c.Task, c.State)
	if err != nil {
		return err
	}
	if c.Term != m.Term || !c.State.active() || s.awaitsTurn(r, st) {
		return overtaken()
	}
	st.enter(StepDue, nil, m)
	switch {
	case c.Error != nil:
		s.failStep(r, st, c.Error, m)
	case c.To != "":
		st.enter(StepAssigned, nil, m)
		st.Attempt, st.Tries, st.Host = st.Attempt+1, st.Tries+1, c.To
		kept := st.Attempts[max(len(st.Attempts)+1-maxStepAttempts, 0):]
		st.Attempts = append(slices.Clip(kept), StepAttempt{Number: st.Attempt, Host: c.To, AssignedAt: m.At})
	}
	st.SeenTerm, st.SeenAt = c.Term, c.Now
	r.AskedTerm = 0 //mutant:run-at-work-expires
	s.putRun(r, m)
	return nil
}

// planRuns returns the next decision about a step of a cluster's runs.
func (s *State) planRuns(cl *Cluster, o Observation) Command {
	for r := range values(s.liveRuns) {
		for i := 0; r.Cluster == cl.Name && i < len(r.Steps); i++ {
			if cmd := s.planStep(&r, i, o); cmd != nil {
				return cmd
			}
		}
	}
	return nil
}

func (s *State) planStep(r *Run, i int, o Observation) Command {
	st := &r.Steps[i]
	if st.inBackoff() {
		return r.planRetry(i, o)
	}
	if st.State == StepDue && r.fenceApprovalRevoked() {
		return nil // a member would repeat its claim in vain for as long as the site works
	}
	timed, late := st.SeenTerm == o.Term, st.late(o)
	if !st.State.active() || st.Kind == StepFailover || s.hasItsMember(st, o) || s.awaitsTurn(r, st) {
		return nil
	}
	cmd := AssignStep{Task: r.task(i), State: st.State, Term: o.Term, Now: o.Now}
	offering := slices.DeleteFunc(slices.Collect(s.Members(r.Cluster)), func(v Service) bool { return !s.runsStep(&v, r, st) })
	awaited := len(offering) > 0 || r.Drill != nil // a closed gate may open
	switch to := s.runner(offering, r.Target, st, o); {
	case !r.wants(st):
	case st.repeats() && st.Error != nil: // the command starts the pause
	case st.repeats() && (to == "" || st.pauses(o)):
		return nil
	case st.Tries >= maxStepAttempts && !st.Kind.patient():
		cmd.Error = r.cannotRun(st, refuse(ErrConflict, StepAttemptsLost, st.Tries, r.ID))
	case to != "" || st.State != StepDue:
		cmd.To = to
	case awaited && !timed: // the command starts the wait
	case awaited && !late:
		return nil // a member may return
	default:
		cmd.Error = r.cannotRun(st, refuse(ErrConflict, StepWithoutMember, st.Name, r.ID))
	}
	return cmd
}

// late reports whether the leader has waited long enough for a step, or does not know since when.
func (st *Step) late(o Observation) bool {
	return st.SeenTerm != o.Term || o.Now.Sub(st.SeenAt) >= max(stepPatience, o.Limits.memberReturnTimeout())
}

// hasItsMember reports whether a member works on a step, or may still claim it.
func (s *State) hasItsMember(st *Step, o Observation) bool {
	_, member := s.services.Get(st.Host)
	gone := !member || o.LeaseExpired[st.Host]
	return !gone && (st.State == StepRunning || st.State == StepAssigned && !st.late(o))
}

// repeats reports whether a step waits for its next attempt, however long that takes.
func (st *Step) repeats() bool { return st.Kind.patient() && st.State == StepDue }

// pauses reports whether the last attempt at a step has failed too recently for the next.
func (st *Step) pauses(o Observation) bool {
	failed := len(st.Attempts) > 0 && st.Attempts[len(st.Attempts)-1].End == StepEndFailed
	return failed && st.SeenTerm == o.Term && o.Now.Sub(st.SeenAt) < min(time.Second<<min(st.Tries, 9), longestStepPause)
}

// cannotRun returns why no member has run a step. The usual reasons advise a retry, which drills lack.
func (r *Run) cannotRun(st *Step, usual *Refusal) *Refusal {
	if r.Drill != nil {
		return refuse(ErrConflict, DrillWithoutMember, st.Name)
	}
	return usual
}

// runner picks a live member for a step: one of those that have had the fewest turns, at the
// target if possible.
func (s *State) runner(offering []Service, target string, st *Step, o Observation) (host string) {
	turns := map[string]int{}
	for _, a := range st.Attempts {
		turns[a.Host]++
	}
	best := 0
	for _, svc := range offering {
		rank := 4 * turns[svc.Host]
		node, _ := s.Node(svc.Node)
		if node.Vote == VoteNever && st.Kind.needsNova() { // it may not delete leftover attachments
			rank += 2
		}
		if node.Site != target {
			rank++
		}
		if o.Live[svc.Host] && (host == "" || rank < best) {
			host, best = svc.Host, rank
		}
	}
	return host
}
