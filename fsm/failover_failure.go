package fsm

import "slices"

// AbortFailover ends a failover before anything was promoted. The state rejects it if an
// executor has claimed any attempt, unless each such executor reported that it changed
// nothing. Otherwise something may be promoted (G9).
type AbortFailover struct {
	ID string `cbor:"1,keyasint"`
}

func (c AbortFailover) apply(s *State, m Meta) error {
	f, ok := s.failovers.Get(c.ID)
	switch {
	case !ok:
		return c.cancelRun(s, m)
	case f.Phase == Aborted:
		return nil
	case f.Phase.Terminal():
		return refuseField(ErrConflict, FailoverEnded, "failover", c.ID, f.Phase)
	case !f.abortable():
		return refuseField(ErrConflict, FailoverMayHavePromoted, "failover", c.ID, f.Phase, f.Target)
	}
	s.abortFailover(f, f.Error, m)
	return nil
}

// abortFailover ends f, which must be abortable, and opens the gates again.
func (s *State) abortFailover(f *Failover, reason *Refusal, m Meta) {
	next, cl := s.editFailover(f)
	next.endUnreportedAttempt(nil, m)
	next.Phase = Aborted
	next.FinishedAt = m.At
	next.Error = reason

	// The gates open as soon as the failover has ended. The site and the epoch stay.
	cl.ReplicationStatus = f.PreviousStatus
	s.putCluster(cl, m)
	s.putFailover(next, m)
}

// abortable reports whether f can be aborted: it is under way, and no attempt can have
// promoted anything (G9).
func (f *Failover) abortable() bool {
	return !f.Phase.Terminal() && !f.mayHavePromoted() //mutant:abort-after-an-earlier-claim
}

// DriverRefusal is a driver's reason to refuse a failover. Each one promises that nothing
// is promoted, or that the driver has undone all of it.
type DriverRefusal string

// The refusals. The first two are named after Cinder's exceptions.
const (
	InvalidReplicationTarget DriverRefusal = "InvalidReplicationTarget"
	UnableToFailOver         DriverRefusal = "UnableToFailOver"
	NotBegun                 DriverRefusal = "NotBegun" // the promotion did not begin, and the active site is open again
)

// FailoverRefused reports that the driver refused the failover. If no earlier call of
// this failover may have promoted something, members keep serving at the active site.
// Otherwise the gates stay closed (G9).
//
// Reopened says that the driver raised the fencing token of the active site and opened it
// again. Members must then tell their drivers the site anew.
type FailoverRefused struct {
	Failover   string        `cbor:"1,keyasint"`
	Attempt    uint64        `cbor:"2,keyasint"`
	ClaimIndex uint64        `cbor:"3,keyasint"`
	Refusal    DriverRefusal `cbor:"4,keyasint"`
	Error      string        `cbor:"5,keyasint,omitempty" chars:"4096"`
	Reopened   bool          `cbor:"6,keyasint,omitempty"`
	OldSite    OldSiteState  `cbor:"7,keyasint,omitempty"` // with Reopened: state of the target; empty as in FailoverCompleted

	// Results is the number of staged results: the volumes that the driver could not open again.
	Results uint64 `cbor:"8,keyasint,omitempty" since:"3"`
}

func (c FailoverRefused) attempt() (failover string, attempt uint64) { return c.Failover, c.Attempt }

func (c FailoverRefused) apply(s *State, m Meta) error {
	// Check the claim, the refusal and the staged results before the first change.
	f, err := s.claimedFailover(c.Failover, c.Attempt, c.ClaimIndex)
	if err != nil {
		return err
	}
	allowed := []string{string(InvalidReplicationTarget), string(UnableToFailOver), string(NotBegun)}
	if !slices.Contains(allowed, string(c.Refusal)) {
		return refuseField(ErrInvalid, DriverRefusalInvalid, "refusal", c.Refusal).allowing(allowed...)
	}
	hasUnopenedVolumes := c.Reopened && c.Results > 0
	if hasUnopenedVolumes {
		if err := s.checkStaged(f.Cluster, c.Results); err != nil {
			return err
		}
	}

	// Reopening has raised the fencing token of the active site, which now rejects the old epoch.
	next, cl := s.editFailover(f)
	if c.Reopened { //mutant:reopened-under-the-same-epoch
		next.advanceEpoch(cl)
	}
	if hasUnopenedVolumes { //mutant:unopened-volume-looks-whole
		s.commitStaged(next)
	}

	// A refusal ends the whole failover. No other member gets an attempt.
	next.Error = driverError(c.Error)
	next.endAttempt(AttemptRefused, next.Error, m)
	s.failFailover(next, cl, c.Refusal, m)

	// An earlier attempt may have promoted the target, which must then be demoted like a former primary.
	if c.Reopened && f.Unknown && f.Group == "" && f.From != f.Target {
		s.recordReportedOldSite(next, f.Target, c.OldSite, m)
	}
	return nil
}

// AttemptEnded reports that the driver's call has ended and that its outcome is unknown.
// The leader then starts a new attempt or gives up. NotBegun says that the call changed
// nothing. The next member then gets its turn at once, and the failover fails after every
// member has had one.
type AttemptEnded struct {
	Failover   string `cbor:"1,keyasint"`
	Attempt    uint64 `cbor:"2,keyasint"`
	ClaimIndex uint64 `cbor:"3,keyasint"`
	Error      string `cbor:"4,keyasint,omitempty" chars:"4096"`
	NotBegun   bool   `cbor:"5,keyasint,omitempty"`

	// LeaseLost says that the call ended only because the executor's lease expired. The next attempt
	// then starts without a back-off, and the executor has not used its turn.
	LeaseLost bool `cbor:"6,keyasint,omitempty" json:",omitempty" since:"4"`
}

func (c AttemptEnded) attempt() (failover string, attempt uint64) { return c.Failover, c.Attempt }

func (c AttemptEnded) apply(s *State, m Meta) error {
	f, err := s.claimedFailover(c.Failover, c.Attempt, c.ClaimIndex)
	if err != nil {
		return err
	}

	// The phase stays. The leader decides what follows, see planAssign.
	next := new(*f)
	next.Ended = true
	next.Error = driverError(c.Error)
	next.LeaseLost = c.LeaseLost
	if !c.LeaseLost { // otherwise the leader must still see whether the call had used up its time
		next.StepAt = m.At
	}

	// A member that could not begin has used its turn.
	if c.NotBegun && !c.LeaseLost {
		next.NotBegun = append(slices.Clip(f.NotBegun), f.Executor)
	}

	// Any call that began may have promoted something, which rules out an abort (G9).
	if c.NotBegun {
		next.endAttempt(AttemptNotBegun, next.Error, m)
	} else { //mutant:nothing-begun-counts-as-unknown
		next.Unknown = true
	}
	next.endAttempt(AttemptUnknown, next.Error, m) // has no effect after AttemptNotBegun
	s.putFailover(next, m)
	return nil
}

// GiveUp fails a failover after too many attempts, or when no member can execute it. Like
// [Assign], it loses against a claim that the leader has not seen.
type GiveUp struct {
	Failover   string   `cbor:"1,keyasint"`
	Attempt    uint64   `cbor:"2,keyasint,omitempty"`
	ClaimIndex uint64   `cbor:"3,keyasint,omitempty"`
	Term       uint64   `cbor:"4,keyasint"`
	Error      *Refusal `cbor:"5,keyasint,omitempty"`
}

func (c GiveUp) apply(s *State, m Meta) error {
	// The leader planned from an earlier state. Check that its decision still holds.
	f, err := s.currentFailover(c.Failover, c.Attempt, Draining, Promoting)
	if err != nil {
		return err
	}
	if c.Term != m.Term || c.ClaimIndex != f.ClaimIndex {
		return overtaken()
	}

	// Close the last attempt. If it was claimed and not reported, its outcome is unknown.
	next, cl := s.editFailover(f)
	next.endUnreportedAttempt(s.driverProblem(f.Executor), m)
	next.Unknown = f.mayHavePromoted()
	next.Error = c.Error

	// A stuck member is the more urgent reason, and may have been reported since the leader looked.
	if svc, ok := s.stuck(f.Cluster); ok && s.has(blamesStuckDriver) { //mutant:giving-up-forgets-the-stuck
		next.Error = svc.StuckReason()
	}

	refusal := NotBegun // unless an outcome is unknown, nothing was promoted
	if len(f.NotBegun) == 0 && !s.has(givesUpHarmlessly) {
		refusal = UnableToFailOver
	}
	s.failFailover(next, cl, refusal, m)
	return nil
}

// failFailover ends a failover that did not switch. It edits f and cl, which must be copies, and
// stores them.
func (s *State) failFailover(f *Failover, cl *Cluster, refusal DriverRefusal, m Meta) {
	f.Phase = Failed
	f.FinishedAt = m.At
	if f.Completes {
		s.failCompletion(f, cl, m)
		return
	}

	// If the target may be promoted, serving either site would risk split brain (G9).
	if f.Unknown { //mutant:refusal-after-unknown-opens
		cl.holdGates(f.Group)
		s.markTargetUncertain(cl, f)
	}

	// If the promotion did not begin, or the target is invalid, the active site is healthy and the
	// status is as before the request. Any other failure shows as an error.
	cl.ReplicationStatus = f.PreviousStatus
	if cl.Held || refusal == UnableToFailOver {
		s.failGroup(f, cl, m)
		affectsCluster := cl.Held || f.Group == ""
		if affectsCluster {
			cl.ReplicationStatus = ReplicationFailoverError
			s.disable(cl, ReasonFailoverError, m)
		}
	}

	s.dropStaged(f.Cluster)
	s.putCluster(cl, m)
	s.putFailover(f, m)
}

// holdGates keeps the gates of a cluster closed until the next switch. Group is the only group whose
// site is uncertain, or empty. While only one group is uncertain, a switch of that group is enough.
func (c *Cluster) holdGates(group string) {
	if !c.Held {
		c.Held = true
		c.HeldGroup = group
	} else if c.HeldGroup != group {
		c.HeldGroup = ""
	}
}

// mayHavePromoted reports whether any attempt of f, past or current, may have promoted something.
func (f *Failover) mayHavePromoted() bool {
	return f.Unknown || f.hasOpenClaim() //mutant:replaced-attempt-counts-as-not-begun
}
