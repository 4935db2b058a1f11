package fsm

import (
	"cmp"
	"slices"
)

// MemberDrained reports that a member's gate is closed and that no driver call is
// running.
type MemberDrained struct {
	Failover string `cbor:"1,keyasint"`
	Attempt  uint64 `cbor:"2,keyasint,omitempty"`
	Host     string `cbor:"3,keyasint"`
}

func (c MemberDrained) service() string { return c.Host }

func (c MemberDrained) apply(s *State, m Meta) error {
	f, err := s.current(c.Failover, c.Attempt, Draining)
	if err != nil {
		return err
	}
	if !slices.ContainsFunc(f.Members, func(v Member) bool { return v.Host == c.Host && v.State == MemberStateWaiting }) {
		return refuse(ErrStale, DrainNotOwed, c.Host, c.Failover)
	}
	next := new(*f)
	next.setMember(c.Host, MemberStateDrained, nil, m)
	next.noteDrain(m)
	s.putFailover(next, m)
	return nil
}

// noteDrain records whether a member's report proves that the request of f was committed in time.
// A report in the term of the request does so whatever the clocks say.
func (f *Failover) noteDrain(m Meta) {
	if f.AskedTerm != 0 && (m.Term == f.AskedTerm || m.At.Sub(f.RequestedAt).Abs() < RequestLifetime) { //mutant:late-drain-saves-a-request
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
	f, err := s.current(c.Failover, c.Attempt, Draining, Promoting)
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
	if st, ok := s.staged.Get(f.Cluster); ok && st.Epoch != 0 {
		return refuse(ErrStale, ResultsNotSettled)
	}
	s.dropStaged(f.Cluster) // results that an earlier attempt staged are void
	next := new(*f)
	next.replaced(s.broken(f.Executor), m)
	next.PromotingAt = cmp.Or(f.PromotingAt, m.At)
	next.Phase, next.Attempt, next.Executor, next.StepAt = Promoting, f.Attempt+1, c.Executor, m.At
	next.Unknown = f.mayHavePromoted() //mutant:replaced-attempt-forgotten
	if f.Phase == Promoting && f.ClaimIndex == 0 && !f.Ended {
		next.Unclaimed++ //mutant:unclaimed-attempts-use-up-the-tries
	} else if c.LeaseLost && f.Phase == Promoting {
		next.Lapsed++ //mutant:lapses-use-up-the-tries
	}
	next.ClaimIndex, next.Ended, next.LeaseLost = 0, false, false
	next.ProgressClaims = 0
	next.begin(m)
	s.putFailover(next, m)
	return nil
}

// Claim announces that the executor is about to call the driver. It goes through the log
// because only the log can tell whether the executor was replaced while it was
// unreachable. The log index of the claim is the second half of the call's fencing token.
type Claim struct {
	Failover string `cbor:"1,keyasint"`
	Attempt  uint64 `cbor:"2,keyasint"`
	Host     string `cbor:"3,keyasint"`
}

func (c Claim) service() string { return c.Host }

func (c Claim) apply(s *State, m Meta) error {
	f, err := s.current(c.Failover, c.Attempt, Promoting)
	if err != nil {
		return err
	}
	if f.Executor != c.Host || f.Ended { //mutant:executor-not-compared
		return refuse(ErrStale, ExecutorReplaced, c.Host, c.Failover)
	}
	if err := s.refuseStuck(f.Cluster); err != nil {
		return err
	}
	if err := s.refuseAhead(f.Cluster); err != nil { //mutant:ahead-claims
		return err
	}
	if problem := s.Foreign(c.Host); problem != nil { //mutant:foreign-claims
		return problem
	}
	next := new(*f)
	if f.ClaimIndex == 0 {
		next.StepAt = m.At
	} else {
		// An earlier claim of this attempt led to a call whose outcome is unknown: the
		// lease expired, or the member restarted. The executor gets no extra time.
		// Otherwise a member that comes and goes would never be replaced (G5).
		next.Unknown = true
	}
	next.ClaimIndex = m.Index
	next.editAttempt(func(a *Attempt) { a.ClaimedAt, a.ClaimIndex = cmp.Or(a.ClaimedAt, m.At), m.Index })
	s.dropStaged(f.Cluster)
	old, _ := s.clusters.Get(f.Cluster)
	cl := new(*old)
	cl.noteClaim(m.Index) //mutant:claims-not-remembered
	if s.has(remembersClaims) {
		s.putCluster(cl, m)
	}
	s.putFailover(next, m)
	return nil
}

// claimed returns a failover if claim is its latest one. It rejects the result of a
// replaced executor, or of a claim that a newer one superseded.
func (s *State) claimed(id string, attempt, claim uint64) (*Failover, error) {
	f, err := s.current(id, attempt, Promoting)
	if err == nil && (f.ClaimIndex != claim || claim == 0 || f.Ended) { //mutant:report-of-an-old-claim
		return nil, refuse(ErrStale, ClaimSuperseded, claim, id)
	}
	return f, err
}

// copies returns copies of f and its cluster, for the caller to edit and put back.
func (s *State) copies(f *Failover) (*Failover, *Cluster) {
	cl, _ := s.clusters.Get(f.Cluster)
	return new(*f), new(*cl)
}
