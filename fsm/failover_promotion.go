package fsm

import (
	"cmp"
	"slices"
)

// This is the third of the five files of a failover: drain, assignment and claim. failover_switch.go continues.
// The guarantees G1 to G27 are defined in docs/design.md, under "Guarantees".

// MemberDrained reports that a member's gate is closed and that no driver call is
// running.
type MemberDrained struct {
	Failover string `cbor:"1,keyasint"`
	Attempt  uint64 `cbor:"2,keyasint,omitempty"`
	Host     string `cbor:"3,keyasint"`
}

func (c MemberDrained) service() string { return c.Host }

func (c MemberDrained) apply(s *State, m Meta) error {
	f, err := s.currentFailover(c.Failover, c.Attempt, Draining)
	if err != nil {
		return err
	}
	if !f.awaitsDrainOf(c.Host) {
		return refuse(ErrStale, DrainNotOwed, c.Host, c.Failover)
	}

	// The phase stays. The leader assigns an executor once it waits for no other member.
	next := new(*f)
	next.setMember(c.Host, MemberStateDrained, nil, m)
	next.confirmRequestInTime(m)
	s.putFailover(next, m)
	return nil
}

// awaitsDrainOf reports whether a member has yet to report that it has drained.
func (f *Failover) awaitsDrainOf(host string) bool {
	return slices.ContainsFunc(f.Members, func(v Member) bool { return v.Host == host && v.State == MemberStateWaiting })
}

// confirmRequestInTime records whether a member's report proves that the request of f was committed
// in time (G20). A report in the term of the request does so whatever the clocks say.
func (f *Failover) confirmRequestInTime(m Meta) {
	if f.AskedTerm == 0 {
		return // the log format of the request has no expiry
	}
	if m.Term == f.AskedTerm || m.At.Sub(f.RequestedAt).Abs() < RequestLifetime { //mutant:late-drain-saves-a-request
		f.InTime = true
	}
}

// Assign gives a failover to an executor and starts a new attempt. It names the latest
// claim that the leader saw. A newer claim means that the old executor has returned, and
// it keeps the attempt (G16).
type Assign struct {
	Failover   string `cbor:"1,keyasint"`
	Attempt    uint64 `cbor:"2,keyasint,omitempty"` // as the leader saw it
	ClaimIndex uint64 `cbor:"3,keyasint,omitempty"` // as the leader saw it
	Executor   string `cbor:"4,keyasint"`
	Term       uint64 `cbor:"5,keyasint"`

	// LeaseLost says that the replaced attempt lost only its lease, and does not count as failed.
	LeaseLost bool `cbor:"6,keyasint,omitempty" json:",omitempty" since:"4"`
}

func (c Assign) apply(s *State, m Meta) error {
	// The leader planned from an earlier state. Check that its decision still holds.
	f, err := s.currentFailover(c.Failover, c.Attempt, Draining, Promoting)
	if err != nil {
		return err
	}
	if c.Term != m.Term || c.ClaimIndex != f.ClaimIndex { //mutant:assign-without-claim-index,plan-of-another-term
		return overtaken()
	}
	if err := s.refuseStuck(f.Cluster); err != nil {
		return err
	}
	if svc, ok := s.services.Get(c.Executor); !ok || svc.ClusterName() != f.Cluster {
		return refuse(ErrStale, ExecutorNotMember, c.Executor, f.Cluster)
	}
	if s.hasUnsettledResults(f.Cluster) {
		return refuse(ErrStale, ResultsNotSettled)
	}

	// Close the previous attempt, if any. Its results are void, but it may have promoted something (G9).
	s.dropStaged(f.Cluster)
	next := new(*f)
	next.endUnreportedAttempt(s.driverProblem(f.Executor), m)
	next.Unknown = f.mayHavePromoted() //mutant:replaced-attempt-forgotten

	// An attempt that was never claimed, or that only lost its lease, does not count as failed (G5).
	if f.Phase == Promoting {
		if f.ClaimIndex == 0 && !f.Ended {
			next.Unclaimed++ //mutant:unclaimed-attempts-use-up-the-tries
		} else if c.LeaseLost {
			next.Lapsed++ //mutant:lapses-use-up-the-tries
		}
	}

	// Begin the new attempt. The executor learns of it from [State.Todo].
	next.Phase = Promoting
	next.PromotingAt = cmp.Or(f.PromotingAt, m.At)
	next.beginAttempt(c.Executor, m)
	s.putFailover(next, m)
	return nil
}

// Claim announces that the executor is about to call the driver. It goes through the log
// because only the log can tell whether the executor was replaced while it was
// unreachable. The call's fencing token consists of the next epoch and the log index of the claim.
//
// If the call succeeds, the executor commits [StageResults] and then [FailoverCompleted].
// Otherwise its report is one of the commands in failover_failure.go.
type Claim struct {
	Failover string `cbor:"1,keyasint"`
	Attempt  uint64 `cbor:"2,keyasint"`
	Host     string `cbor:"3,keyasint"`
}

func (c Claim) service() string { return c.Host }

func (c Claim) apply(s *State, m Meta) error {
	// Only the executor of the current attempt may claim it. The leader may have replaced this member.
	f, err := s.currentFailover(c.Failover, c.Attempt, Promoting)
	if err != nil {
		return err
	}
	if f.Executor != c.Host || f.Ended { //mutant:executor-not-compared
		return refuse(ErrStale, ExecutorReplaced, c.Host, c.Failover)
	}

	// This is the last check before the driver changes the storage.
	if err := s.refuseStuck(f.Cluster); err != nil {
		return err
	}
	if err := s.refuseAhead(f.Cluster); err != nil { //mutant:ahead-claims
		return err
	}
	if problem := s.Foreign(c.Host); problem != nil { //mutant:foreign-claims
		return problem
	}
	if svc, _ := s.Service(c.Host); svc.IsStandby() {
		return svc.standbyReason()
	}

	next, cl := s.editFailover(f)
	if f.ClaimIndex == 0 {
		next.StepAt = m.At // the promotion timeout starts now
	} else {
		// An earlier claim of this attempt led to a call whose outcome is unknown: the
		// lease expired, or the member restarted. The executor gets no extra time.
		// Otherwise a member that comes and goes would never be replaced (G5).
		next.Unknown = true
	}

	// The index of this entry becomes part of the fencing token. The results of an earlier claim are void.
	next.ClaimIndex = m.Index
	next.editAttempt(func(a *Attempt) {
		a.ClaimedAt = cmp.Or(a.ClaimedAt, m.At)
		a.ClaimIndex = m.Index
	})
	s.dropStaged(f.Cluster)

	// Remember the claim, so that its token at the storage is not mistaken for one that the log lacks.
	cl.noteClaim(m.Index) //mutant:claims-not-remembered
	if s.has(remembersClaims) {
		s.putCluster(cl, m)
	}
	s.putFailover(next, m)
	return nil
}

// claimedFailover returns a failover if claim is its open claim. It rejects the report of a
// replaced executor, or of a claim that a newer one superseded (G16).
func (s *State) claimedFailover(id string, attempt, claim uint64) (*Failover, error) {
	f, err := s.currentFailover(id, attempt, Promoting)
	if err != nil {
		return nil, err
	}
	if !f.hasOpenClaim() || f.ClaimIndex != claim { //mutant:report-of-an-old-claim
		return nil, refuse(ErrStale, ClaimSuperseded, claim, id)
	}
	return f, nil
}

// hasOpenClaim reports whether the executor has claimed the current attempt, and has not reported its end.
func (f *Failover) hasOpenClaim() bool { return f.ClaimIndex != 0 && !f.Ended }
