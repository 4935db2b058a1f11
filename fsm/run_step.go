package fsm

import (
	"slices"

	"github.com/lockstep-storage/lockstep/fsm/internal/tree"
)

// StepKind says what a step does.
type StepKind string

// The kinds of steps. The first three are hooks: programs that operators have configured.
const (
	StepBefore   StepKind = "before"   // before a planned failover
	StepFence    StepKind = "fence"    // beside a forced failover, or before an automatic one
	StepAfter    StepKind = "after"    // after either
	StepList     StepKind = "list"     // commits the list of servers
	StepStop     StepKind = "stop"     // stops them before a planned failover
	StepMove     StepKind = "move"     // reconnects them to their volumes at the target
	StepStart    StepKind = "start"    // starts them where they were, if the failover did not happen
	StepFailover StepKind = "failover" // needs no member of its own
	StepEnable   StepKind = "enable"   // enables the cluster; needs no member

	// The steps of a drill, in their order.
	StepCopy     StepKind = "copy"     // makes copies at the target, and compares them
	StepForecast StepKind = "forecast" // lists what a failover would leave behind
	StepBoot     StepKind = "boot"     // starts test instances from the copies
	StepRestore  StepKind = "restore"  // reads backups to their end, and checks them
	StepDrill    StepKind = "drill"    // a hook, which gets the copies
	StepKeep     StepKind = "keep"     // waits for a manual test
	StepClean    StepKind = "clean"    // removes the test instances and the copies
)

// Program reports whether steps of this kind are hooks.
func (k StepKind) Program() bool {
	return k == StepBefore || k == StepFence || k == StepAfter || k == StepDrill
}

// OfDrill reports whether steps of this kind belong to drills.
func (k StepKind) OfDrill() bool { return k.isDrillTest() || k.repeatsUntilDone() || k == StepForecast }

// isDrillTest reports whether the failure of a step of this kind fails its drill.
func (k StepKind) isDrillTest() bool {
	return k == StepCopy || k == StepBoot || k == StepRestore || k == StepDrill
}

// repeatsUntilDone reports whether a step of this kind never fails, but is repeated until it succeeds.
func (k StepKind) repeatsUntilDone() bool { return k == StepKeep || k == StepClean }

func (k StepKind) needsNova() bool {
	return k == StepList || k == StepStop || k == StepMove || k == StepStart
}

// StepState is how far a step is.
type StepState string

// The states of a step.
const (
	StepWaiting   StepState = "waiting"  // for other steps
	StepDue       StepState = "due"      // the leader looks for a member
	StepAssigned  StepState = "assigned" // the member has not claimed it yet
	StepRunning   StepState = "running"
	StepDone      StepState = "done"
	StepFailed    StepState = "failed"
	StepSkipped   StepState = "skipped"
	StepCancelled StepState = "cancelled" // its run has ended without it
)

// active reports whether the step has begun and has not ended.
func (v StepState) active() bool { return v == StepDue || v == StepAssigned || v == StepRunning }

// passed reports whether the run may continue as if the step had succeeded.
func (v StepState) passed() bool { return v == StepDone || v == StepSkipped }

// Step is one step of a run.
type Step struct {
	Name       string        `cbor:"1,keyasint,omitempty" json:"name,omitempty"` // from the nodes' configuration; of a built-in step, its kind
	Kind       StepKind      `cbor:"2,keyasint,omitempty" json:"kind,omitempty"`
	State      StepState     `cbor:"3,keyasint,omitempty" json:"state,omitempty"`
	Attempt    uint64        `cbor:"4,keyasint,omitempty" json:"attempt,omitempty"`  // grows with every AssignStep that names a member
	Host       string        `cbor:"5,keyasint,omitempty" json:"host,omitempty"`     // the member of that attempt
	Tries      uint64        `cbor:"6,keyasint,omitempty" json:"tries,omitempty"`    // attempts since the step was last retried
	Attempts   []StepAttempt `cbor:"7,keyasint,omitempty" json:"attempts,omitempty"` // the last ones
	Message    string        `cbor:"8,keyasint,omitempty" json:"message,omitempty"`  // what it said when it succeeded
	Error      *Refusal      `cbor:"9,keyasint,omitempty" json:"error,omitempty"`    // why it has failed
	RetriedBy  string        `cbor:"10,keyasint,omitempty" json:"retried_by,omitempty"`
	SkippedBy  string        `cbor:"11,keyasint,omitempty" json:"skipped_by,omitempty"`
	StartedAt  Time          `cbor:"12,keyasint,omitempty" json:"started_at,omitempty"` // when it first became due
	ChangedAt  Time          `cbor:"13,keyasint,omitempty" json:"changed_at,omitempty"` // when it entered its state
	FinishedAt Time          `cbor:"14,keyasint,omitempty" json:"finished_at,omitempty"`

	// SeenAt is when the leader of SeenTerm began to wait for a member, for its claim, or for the end of a
	// backoff. It is on that leader's own clock, and cannot be compared with any other time.
	SeenAt   Time   `cbor:"15,keyasint,omitempty" json:"-"`
	SeenTerm uint64 `cbor:"16,keyasint,omitempty" json:"-"`

	// Repeatable is [StepOffer.Repeatable].
	Repeatable bool `cbor:"17,keyasint,omitempty" json:"repeatable,omitempty" since:"5"`
	// Retries counts the automatic retries, including one that is scheduled. A failure without a retry resets it.
	Retries uint64 `cbor:"18,keyasint,omitempty" json:"retries,omitempty" since:"5"`
	// Fault is a problem whose end the step awaits without an operator. It is nil once the step has ended for good.
	Fault *Refusal `cbor:"19,keyasint,omitempty" json:"fault,omitempty" since:"5"`

	// BegunAt is when the step was last claimed or skipped, on the clock of the leader of BegunTerm. For the
	// failover step, it is when the first failover began.
	BegunAt   Time   `cbor:"20,keyasint,omitempty" json:"-" since:"5"`
	BegunTerm uint64 `cbor:"21,keyasint,omitempty" json:"-" since:"5"`
}

// StepEnd is how an attempt at a step has ended.
type StepEnd string

// The ends of an attempt.
const (
	StepEndDone   StepEnd = "done"
	StepEndFailed StepEnd = "failed"
	StepEndLost   StepEnd = "lost" // it was interrupted, or never began
)

// StepAttempt is one member's turn at a step.
type StepAttempt struct {
	Number     uint64   `cbor:"1,keyasint,omitempty" json:"number,omitempty"`
	Host       string   `cbor:"2,keyasint,omitempty" json:"host,omitempty"`
	AssignedAt Time     `cbor:"3,keyasint,omitempty" json:"assigned_at,omitempty"`
	ClaimedAt  Time     `cbor:"4,keyasint,omitempty" json:"claimed_at,omitempty"`
	EndedAt    Time     `cbor:"5,keyasint,omitempty" json:"ended_at,omitempty"`
	End        StepEnd  `cbor:"6,keyasint,omitempty" json:"end,omitempty"`
	Error      *Refusal `cbor:"7,keyasint,omitempty" json:"error,omitempty"`
}

// maxStepAttempts is how many attempts a step remembers, and how many may be lost before it fails.
const maxStepAttempts = 16

func builtInStep(kind StepKind) Step { return Step{Name: string(kind), Kind: kind, State: StepWaiting} }

// setState changes the state of a step, clears the leader's timer, and updates the open attempt.
func (st *Step) setState(state StepState, why *Refusal, m Meta) {
	st.State = state
	st.Error = why
	st.SeenTerm = 0
	st.SeenAt = 0
	if !st.unfinished() {
		st.Fault = nil
	}

	st.ChangedAt = m.At
	if st.StartedAt == 0 && state.active() {
		st.StartedAt = m.At
	}
	st.FinishedAt = 0
	if state != StepWaiting && !state.active() {
		st.FinishedAt = m.At
	}

	st.updateOpenAttempt(m)
}

// updateOpenAttempt records the step's new state in its last attempt, unless that has ended.
func (st *Step) updateOpenAttempt(m Meta) {
	last := len(st.Attempts) - 1
	if last < 0 || st.Attempts[last].End != "" {
		return
	}
	st.Attempts = slices.Clone(st.Attempts) // copies of the state share the old list
	attempt := &st.Attempts[last]
	switch st.State {
	case StepRunning:
		attempt.ClaimedAt = m.At
	case StepDone, StepFailed:
		attempt.End = StepEnd(st.State)
		attempt.EndedAt = m.At
		attempt.Error = st.Error
	case StepWaiting, StepDue, StepAssigned, StepSkipped, StepCancelled:
		attempt.End = StepEndLost
		attempt.EndedAt = m.At
	}
}

// runsOnMember reports whether a member may be working on the step.
func (st *Step) runsOnMember() bool { return st.State == StepRunning && st.Kind != StepFailover }

// StepTask names one attempt at a step. It stays the same while the attempt lasts.
type StepTask struct {
	Run     string   `cbor:"1,keyasint,omitempty"`
	Step    int      `cbor:"2,keyasint,omitempty"` // position in [Run.Steps]
	Attempt uint64   `cbor:"3,keyasint,omitempty"`
	Host    string   `cbor:"4,keyasint,omitempty"`
	Kind    StepKind `cbor:"5,keyasint,omitempty"`
	Name    string   `cbor:"6,keyasint,omitempty"`
}

func (t StepTask) staleError() error { return refuse(ErrStale, StepMovedOn, t.Name, t.Run) }

func (r *Run) stepTask(i int) StepTask {
	st := &r.Steps[i]
	return StepTask{Run: r.ID, Step: i, Attempt: st.Attempt, Host: st.Host, Kind: st.Kind, Name: st.Name}
}

// OwedStep is an attempt that a member must end with [EndStep].
type OwedStep struct {
	Task     StepTask
	Claimed  bool // if the member is not working on it, it was interrupted
	Unwanted bool // the member must interrupt it, because the run is cancelled or superseded
}

// StepsOf returns the attempts that a member owes.
func (s *State) StepsOf(host string) (owed []OwedStep) {
	for r := range tree.Values(s.liveRuns) {
		for i := range r.Steps {
			st := &r.Steps[i]
			claimed := st.runsOnMember()
			if st.Host == host && (st.State == StepAssigned || claimed) {
				owed = append(owed, OwedStep{Task: r.stepTask(i), Claimed: claimed, Unwanted: !r.needsStep(st)})
			}
		}
	}
	return owed
}

// editStep returns a copy of a run and its step, provided that the task is the step's latest attempt and the step
// is in one of the states. This makes every report and every decision a compare-and-set.
func (s *State) editStep(t StepTask, states ...StepState) (*Run, *Step, error) {
	r, ok := s.runs.Get(t.Run)
	if !ok || t.Step < 0 || t.Step >= len(r.Steps) || t.Kind == StepFailover {
		return nil, nil, t.staleError()
	}
	if r.stepTask(t.Step) != t || !slices.Contains(states, r.Steps[t.Step].State) { //mutant:step-report-of-an-old-attempt
		return nil, nil, t.staleError()
	}
	r = r.edit()
	return r, &r.Steps[t.Step], nil
}

// ClaimStep announces that a member is about to run a step. The claim and the work must belong to
// one unbroken lease. An attempt has only one claim: a second is [ErrStale].
type ClaimStep struct {
	Task StepTask `cbor:"1,keyasint,omitempty"`
}

func (c ClaimStep) service() string { return c.Task.Host }

func (c ClaimStep) apply(s *State, m Meta) error {
	r, st, err := s.editStep(c.Task, StepAssigned)
	if err != nil {
		return err
	}
	if r.awaitsFenceApproval(m) {
		return c.Task.staleError()
	}
	st.setState(StepRunning, nil, m)
	s.markBegun(st, m)
	if st.Kind == StepStop {
		r.Halted = true
	}
	s.putRun(r, m)
	return nil
}

// EndStep reports that nothing of a claimed attempt runs any more. A step that leaves servers
// behind, or whose copies have a problem, fails whatever the member says.
type EndStep struct {
	Task        StepTask `cbor:"1,keyasint,omitempty"`
	Failed      bool     `cbor:"2,keyasint,omitempty"`
	Interrupted bool     `cbor:"3,keyasint,omitempty"` // it has no result, and the leader assigns it again if it is wanted
	Message     string   `cbor:"4,keyasint,omitempty" chars:"1024"`
	Fenced      []string `cbor:"5,keyasint,omitempty" items:"1000"` // compute hosts that are off; counts only if a fence has succeeded
}

func (c EndStep) service() string { return c.Task.Host }

func (c EndStep) apply(s *State, m Meta) error {
	r, st, err := s.editStep(c.Task, StepRunning)
	if err != nil {
		return err
	}

	incomplete := r.incompleteStepError(st.Kind)
	failureIsIrrelevant := c.Failed && !r.needsStep(st)
	skippedMeanwhile := r.Drill == nil && st.SkippedBy != ""
	switch {
	case c.Interrupted, failureIsIrrelevant, skippedMeanwhile:
		// The attempt counts as lost. The step is assigned again, cancelled or skipped.
		st.setState(StepDue, nil, m)
	case c.Failed && st.Kind.repeatsUntilDone(): //mutant:failed-clean-up-is-final
		// Only the attempt fails. The step is due again, and the error makes the leader start a backoff.
		st.setState(StepFailed, refuse(ErrConflict, StepError, c.Message), m)
		st.setState(StepDue, st.Error, m)
	case c.Failed:
		s.failStep(r, st, refuse(ErrConflict, StepError, c.Message), m)
	case incomplete != nil:
		s.failStep(r, st, incomplete, m)
	default:
		st.setState(StepDone, nil, m)
		st.Message = c.Message
	}

	if st.Kind == StepFence && st.State == StepDone { //mutant:failed-fence-names-dead-hosts
		r.Fenced = union(r.Fenced, c.Fenced)
	}
	s.putRun(r, m)
	return nil
}
