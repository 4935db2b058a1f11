package fsm

import (
	"slices"
	"time"

	"github.com/lockstep-storage/lockstep/fsm/internal/tree"
)

// This file decides what the leader does next about a step. A step passes through these states:
//
//	waiting  -> due             no earlier step blocks it any more    run_advance.go
//	due      -> assigned        the leader chooses a member           stepTransitions
//	assigned -> running         the member claims the attempt         ClaimStep
//	running  -> done or failed  the member reports the result         EndStep
//
// The leader also takes a step away from a lost member, and times the backoff before a retry.
// run_retry.go lists all cases in which a step is retried.
//
// The leader measures each wait on its own clock. It first commits the start of the wait, see
// [Step.SeenAt]. A new leader cannot read that timer, and starts it again.

const (
	// minStepWait is the least time that a step waits for a member that can run it, and for that
	// member's claim. With the default limits it waits longer, see [Limits.memberReturnTimeout].
	minStepWait = 30 * time.Second
	// maxRepeatBackoff bounds the pause before the next attempt at a step that repeats until it is done.
	maxRepeatBackoff = 5 * time.Minute
)

// stepTransition is a row of the state table.
type stepTransition struct {
	state StepState
	when  func(*plannedStep) bool
	then  func(*plannedStep) Command
}

// anyActiveState matches [StepDue], [StepAssigned] and [StepRunning] in the state table. No step has this state.
const anyActiveState = "*"

// stepTransitions is the leader's state table. The first row that matches decides. If none does, the step waits.
//
//nolint:gochecknoglobals // a table of constants, which Go cannot have
var stepTransitions = [...]stepTransition{
	// A failed step waits for an operator, unless [State.failStep] has scheduled an automatic retry.
	{StepFailed, hasNoRetryScheduled, leaveStep},
	{StepFailed, isNoLongerNeeded, leaveStep},
	{StepFailed, hasNoTimer, startStepTimer},
	{StepFailed, retryBackoffIsOver, retryStep},

	// Leave a step that makes progress, or that must not begin yet.
	{anyActiveState, isFailoverStep, leaveStep}, // see failover_plan.go
	{StepRunning, hasItsMember, leaveStep},
	{StepAssigned, mayStillBeClaimed, leaveStep},
	{StepDue, lacksFenceApproval, leaveStep}, // a member would repeat its claim in vain while the site works
	{StepDue, waitsForOtherDrill, leaveStep},

	// From here on, no member works on the step. It is due, or its attempt is lost.
	{anyActiveState, isNoLongerNeeded, unassignStep}, // [State.advanceRuns] then cancels the step

	// A step that repeats until it is done never fails. It pauses after a failure, and waits for a member for ever.
	{StepDue, repeatsAfterNewFailure, startStepTimer},
	{StepDue, isInRepeatBackoff, leaveStep},
	{StepDue, repeatsWithoutMember, leaveStep},

	// Begin the next attempt.
	{anyActiveState, hasNoAttemptsLeft, failForLostAttempts},
	{anyActiveState, hasLiveCandidate, assignToBestCandidate},

	// No live member can run the step. Wait for a limited time, if waiting can help.
	{StepAssigned, anyStep, unassignStep},
	{StepRunning, anyStep, unassignStep},
	{StepDue, noMemberCanReturn, failForLackOfMember},
	{StepDue, hasNoTimer, startStepTimer},
	{StepDue, waitIsOver, failForLackOfMember},
}

// plannedStep is a step, with all that the leader needs to decide about it.
type plannedStep struct {
	*Step

	position int // in [Run.Steps]
	run      *Run
	state    *State
	observed Observation
}

// planRuns returns the next decision about a step of a cluster's runs.
func (s *State) planRuns(cl *Cluster, o Observation) Command {
	for r := range tree.Values(s.liveRuns) {
		if r.Cluster != cl.Name {
			continue
		}
		for i := range r.Steps {
			if cmd := s.planStep(&r, i, o); cmd != nil {
				return cmd
			}
		}
	}
	return nil
}

// planStep applies the first row of [stepTransitions] that matches a step.
func (s *State) planStep(r *Run, position int, o Observation) Command {
	p := &plannedStep{Step: &r.Steps[position], position: position, run: r, state: s, observed: o}
	for _, row := range stepTransitions {
		stateMatches := row.state == p.State || (row.state == anyActiveState && p.State.active())
		if stateMatches && row.when(p) {
			return row.then(p)
		}
	}
	return nil
}

// The values of the "when" column follow.

func anyStep(*plannedStep) bool { return true }

func hasNoRetryScheduled(p *plannedStep) bool { return !p.inBackoff() }

func isNoLongerNeeded(p *plannedStep) bool { return !p.run.needsStep(p.Step) }

// hasNoTimer holds unless the present leader has committed the start of a wait.
func hasNoTimer(p *plannedStep) bool { return p.SeenTerm != p.observed.Term }

func retryBackoffIsOver(p *plannedStep) bool { return p.backoffOver(p.observed.Term, p.observed.Now) }

func isFailoverStep(p *plannedStep) bool { return p.Kind == StepFailover }

// hasItsMember holds while the member of the attempt exists, and may have its lease.
func hasItsMember(p *plannedStep) bool {
	_, exists := p.state.services.Get(p.Host)
	return exists && !p.observed.LeaseExpired[p.Host]
}

// mayStillBeClaimed does not hold after an election: a new leader replaces an unclaimed attempt at once.
func mayStillBeClaimed(p *plannedStep) bool {
	return hasItsMember(p) && !hasNoTimer(p) && !waitIsOver(p)
}

// waitIsOver holds once the leader has waited long enough for a member, or for its claim.
func waitIsOver(p *plannedStep) bool {
	return p.waited() >= max(minStepWait, p.observed.Limits.memberReturnTimeout())
}

// waited returns the reading of the leader's timer. It is meaningless if [hasNoTimer] holds.
func (p *plannedStep) waited() time.Duration { return p.observed.Now.Sub(p.SeenAt) }

func lacksFenceApproval(p *plannedStep) bool { return p.run.fenceApprovalRevoked() }

func waitsForOtherDrill(p *plannedStep) bool { return p.state.awaitsOtherDrill(p.run, p.Step) }

// repeatsAfterNewFailure holds between the report of a failure and the start of the backoff, which clears the error.
func repeatsAfterNewFailure(p *plannedStep) bool { return p.Kind.repeatsUntilDone() && p.Error != nil }

// isInRepeatBackoff holds while the last attempt has failed too recently for the next.
func isInRepeatBackoff(p *plannedStep) bool {
	lastAttemptFailed := len(p.Attempts) > 0 && p.Attempts[len(p.Attempts)-1].End == StepEndFailed
	backoff := min(time.Second<<min(p.Tries, 9), maxRepeatBackoff)
	return p.Kind.repeatsUntilDone() && lastAttemptFailed && !hasNoTimer(p) && p.waited() < backoff
}

func repeatsWithoutMember(p *plannedStep) bool {
	return p.Kind.repeatsUntilDone() && !hasLiveCandidate(p)
}

func hasNoAttemptsLeft(p *plannedStep) bool {
	return p.Tries >= maxStepAttempts && !p.Kind.repeatsUntilDone()
}

func hasLiveCandidate(p *plannedStep) bool { return p.bestLiveCandidate() != "" }

// noMemberCanReturn never holds for a drill. Its candidates need an open gate, and a closed gate may open.
func noMemberCanReturn(p *plannedStep) bool { return len(p.candidates()) == 0 && p.run.Drill == nil }

// The values of the "then" column follow. [AssignStep] without a member or an error has several effects,
// which depend on the state of the step.

func leaveStep(*plannedStep) Command { return nil }

func startStepTimer(p *plannedStep) Command { return p.command() }

// retryStep makes a failed step wait for its turn again, see [AssignStep.applyRetry].
func retryStep(p *plannedStep) Command { return p.command() }

// unassignStep ends an open attempt as lost, and makes the step due.
func unassignStep(p *plannedStep) Command { return p.command() }

func assignToBestCandidate(p *plannedStep) Command {
	cmd := p.command()
	cmd.To = p.bestLiveCandidate()
	return cmd
}

func failForLostAttempts(p *plannedStep) Command {
	return p.failCommand(refuse(ErrConflict, StepAttemptsLost, p.Tries, p.run.ID))
}

func failForLackOfMember(p *plannedStep) Command {
	return p.failCommand(refuse(ErrConflict, StepWithoutMember, p.Name, p.run.ID))
}

// failCommand fails the step. A drill gets a reason of its own, because the others advise `retry`, which drills lack.
func (p *plannedStep) failCommand(reason *Refusal) AssignStep {
	cmd := p.command()
	cmd.Error = reason
	if p.run.Drill != nil {
		cmd.Error = refuse(ErrConflict, DrillWithoutMember, p.Name)
	}
	return cmd
}

// command returns a command that applies only if the step is still as the leader sees it.
func (p *plannedStep) command() AssignStep {
	return AssignStep{Task: p.run.stepTask(p.position), State: p.State, Term: p.observed.Term, Now: p.observed.Now}
}

// candidates returns the members that could run the step, whether they are live or not.
func (p *plannedStep) candidates() (members []Service) {
	for svc := range p.state.Members(p.run.Cluster) {
		if p.state.canRunStep(&svc, p.run, p.Step) {
			members = append(members, svc)
		}
	}
	return members
}

// bestLiveCandidate returns the live candidate with the lowest cost, or "". Attempts rotate among the members.
func (p *plannedStep) bestLiveCandidate() (host string) {
	// Each cost outweighs all that follow it.
	const (
		costOfEachAttempt = 4
		costOfNonVoter    = 2 // it may not delete leftover attachments
		costOfOtherSite   = 1
	)

	attempts := map[string]int{}
	for _, a := range p.Attempts {
		attempts[a.Host]++
	}

	lowestCost := 0
	for _, svc := range p.candidates() {
		cost := costOfEachAttempt * attempts[svc.Host]
		node, _ := p.state.Node(svc.Node)
		if node.Vote == VoteNever && p.Kind.needsNova() {
			cost += costOfNonVoter
		}
		if node.Site != p.run.Target {
			cost += costOfOtherSite
		}

		if p.observed.Live[svc.Host] && (host == "" || cost < lowestCost) {
			host = svc.Host
			lowestCost = cost
		}
	}
	return host
}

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

	// The leader planned from an earlier state. Check that its decision still holds.
	r, st, err := s.editStep(c.Task, c.State)
	if err != nil {
		return err
	}
	if c.Term != m.Term || !c.State.active() || s.awaitsOtherDrill(r, st) {
		return overtaken()
	}

	st.setState(StepDue, nil, m) // ends an open attempt as lost
	switch {
	case c.Error != nil:
		s.failStep(r, st, c.Error, m)
	case c.To != "":
		st.beginAttempt(c.To, m)
	}
	st.startTimer(c.Term, c.Now)

	// A leader has acted on the request, so it cannot expire any more.
	r.AskedTerm = 0 //mutant:run-at-work-expires
	s.putRun(r, m)
	return nil
}

// beginAttempt assigns the step to a member. The step remembers its last [maxStepAttempts] attempts.
func (st *Step) beginAttempt(host string, m Meta) {
	st.setState(StepAssigned, nil, m)
	st.Attempt++
	st.Tries++
	st.Host = host
	kept := st.Attempts[max(len(st.Attempts)+1-maxStepAttempts, 0):]
	st.Attempts = append(slices.Clip(kept), StepAttempt{Number: st.Attempt, Host: host, AssignedAt: m.At})
}

// startTimer records the start of a wait, on the clock of the leader of a term.
func (st *Step) startTimer(term uint64, now Time) {
	st.SeenTerm = term
	st.SeenAt = now
}
