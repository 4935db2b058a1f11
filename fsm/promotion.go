package fsm

import (
	"cmp"
	"slices"
)

// overtaken rejects a command that the leader decided on outdated state. Either the
// entry's term is not the one in which the leader looked, or the executor has claimed
// since.
func overtaken() error { return refuse(ErrStale, DecisionOvertaken) }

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
	if !s.oldRules() {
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

// FailoverCompleted commits the switch in one change: status, active backend of the
// cluster or group, epoch and every staged result (G2, G6). Results is the number of
// volumes with a result. The state rejects the command unless exactly that many are
// staged. The members do not know the new site yet: each then tells its driver, with a
// call that has the same name because Cinder calls it so.
type FailoverCompleted struct {
	Failover   string `cbor:"1,keyasint"`
	Attempt    uint64 `cbor:"2,keyasint"`
	ClaimIndex uint64 `cbor:"3,keyasint"`
	Results    uint64 `cbor:"4,keyasint,omitempty"`

	// OldSite is the state of the site that the cluster leaves. It is empty if the storage
	// closes and resynchronises its sites by itself.
	OldSite OldSiteState `cbor:"5,keyasint,omitempty"`
}

func (c FailoverCompleted) attempt() (failover string, attempt uint64) { return c.Failover, c.Attempt }

func (c FailoverCompleted) apply(s *State, m Meta) error {
	f, err := s.claimed(c.Failover, c.Attempt, c.ClaimIndex)
	if err != nil {
		return err
	}
	if err := s.checkStaged(f.Cluster, c.Results); err != nil {
		return err
	}
	s.stageMissed(f, m)
	next, cl := s.copies(f)
	next.Phase, next.StepAt, next.SwitchedAt, next.Error = Switching, m.At, m.At, nil
	next.nextEpoch(cl)
	s.commitStaged(next)
	next.end(AttemptSwitched, nil, m)
	if f.Group == "" {
		next.leave(s)
	}
	s.leaveSites(next, cl, c.OldSite, m)
	s.switchTo(next, cl, m)
	s.putCluster(cl, m)
	s.putFailover(next, m)
	return nil
}

// copies returns copies of f and its cluster, for the caller to edit and put back.
func (s *State) copies(f *Failover) (*Failover, *Cluster) {
	cl, _ := s.clusters.Get(f.Cluster)
	return new(*f), new(*cl)
}

// nextEpoch moves cl to the next epoch, and records the claim of f that led to it.
func (f *Failover) nextEpoch(cl *Cluster) {
	cl.Epoch, cl.Claim, cl.Claims = cl.Epoch+1, f.ClaimIndex, "" //mutant:epoch-stays
	f.Epoch = cl.Epoch
}

// mayHavePromoted reports whether any attempt of f may have promoted something: its
// outcome is unknown, or it is claimed and has not ended.
func (f *Failover) mayHavePromoted() bool { return f.Unknown || f.ClaimIndex != 0 && !f.Ended } //mutant:replaced-attempt-counts-as-not-begun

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
	f, err := s.claimed(c.Failover, c.Attempt, c.ClaimIndex)
	if err != nil {
		return err
	}
	if allowed := []string{string(InvalidReplicationTarget), string(UnableToFailOver), string(NotBegun)}; !slices.Contains(allowed, string(c.Refusal)) {
		return refuseField(ErrInvalid, DriverRefusalInvalid, "refusal", c.Refusal).allowing(allowed...)
	}
	unopened := c.Reopened && c.Results > 0
	if err := s.checkStaged(f.Cluster, c.Results); unopened && err != nil {
		return err
	}
	next, cl := s.copies(f)
	if c.Reopened { //mutant:reopened-under-the-same-epoch
		next.nextEpoch(cl)
	}
	if unopened { //mutant:unopened-volume-looks-whole
		s.commitStaged(next)
	}
	next.Error = driverError(c.Error)
	next.end(AttemptRefused, next.Error, m)
	s.fail(next, cl, c.Refusal, m)
	if c.Reopened && f.Unknown && f.Group == "" && f.From != f.Target { // an earlier attempt may have promoted the target
		s.leaveSite(next, f.Target, c.OldSite, m)
	}
	return nil
}

// fail ends a failover that did not switch. It edits f and cl, which must be copies, and
// stores them. If the promotion did not begin, or the target is invalid, the active site
// is healthy. The cluster then returns to its status from before the request, unless
// something may be promoted elsewhere.
func (s *State) fail(f *Failover, cl *Cluster, refusal DriverRefusal, m Meta) {
	f.Phase, f.FinishedAt = Failed, m.At
	cl.hold(f)
	if f.Unknown {
		s.doubtTarget(cl, f)
	}
	cl.ReplicationStatus = f.PreviousStatus
	alone := f.Group != "" && !cl.Held // the failure concerns only the group
	switch {
	case alone && refusal == UnableToFailOver:
		s.failGroup(f, cl, m)
	case cl.Held || !alone && refusal == UnableToFailOver:
		s.failGroup(f, cl, m)
		cl.ReplicationStatus = ReplicationFailoverError
		s.disable(cl, ReasonFailoverError, m)
	}
	s.dropStaged(f.Cluster)
	s.putCluster(cl, m)
	s.putFailover(f, m)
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
	f, err := s.claimed(c.Failover, c.Attempt, c.ClaimIndex)
	if err != nil {
		return err
	}
	next := new(*f)
	next.Ended, next.Error, next.LeaseLost = true, driverError(c.Error), c.LeaseLost
	if !c.LeaseLost { // otherwise the leader must still see whether the call had used up its time
		next.StepAt = m.At
	}
	if c.NotBegun && !c.LeaseLost {
		next.NotBegun = append(slices.Clip(f.NotBegun), f.Executor)
	}
	if c.NotBegun {
		next.end(AttemptNotBegun, next.Error, m)
	} else { //mutant:nothing-begun-counts-as-unknown
		next.Unknown = true
	}
	next.end(AttemptUnknown, next.Error, m) // unless it was not begun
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
	f, err := s.current(c.Failover, c.Attempt, Draining, Promoting)
	if err != nil {
		return err
	}
	if c.Term != m.Term || c.ClaimIndex != f.ClaimIndex {
		return overtaken()
	}
	next, cl := s.copies(f)
	next.replaced(s.broken(f.Executor), m)
	next.Unknown, next.Error = f.mayHavePromoted(), c.Error
	if svc, ok := s.stuck(f.Cluster); ok { // maybe only since the leader looked //mutant:giving-up-forgets-the-stuck
		next.Error = svc.StuckReason()
	}
	if s.oldRules() {
		next.Error = c.Error
	}
	refusal := NotBegun // unless an outcome is unknown, nothing was promoted
	if len(f.NotBegun) == 0 && s.format == 1 {
		refusal = UnableToFailOver
	}
	s.fail(next, cl, refusal, m)
	return nil
}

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

// MemberSwitched reports whether a member's driver accepted the committed site of Epoch.
// If the driver refuses, the member is disabled until a later report without an error.
type MemberSwitched struct {
	Host            string `cbor:"1,keyasint"`
	Epoch           uint64 `cbor:"2,keyasint"`
	ActiveBackendID string `cbor:"3,keyasint"`
	Error           string `cbor:"4,keyasint,omitempty" chars:"4096"`
	Serving         bool   `cbor:"5,keyasint,omitempty"` // with an Error: the gate is open nevertheless
	Connects        bool   `cbor:"6,keyasint,omitempty"` // without an Error: see Report, like the following
	ForcedOnly      bool   `cbor:"7,keyasint,omitempty"`
	Vendor          string `cbor:"8,keyasint,omitempty"`
	Protocol        string `cbor:"9,keyasint,omitempty"`
	WholeOnly       bool   `cbor:"10,keyasint,omitempty" since:"2"`
	KeepsGroups     bool   `cbor:"11,keyasint,omitempty" json:",omitempty" since:"3"`
}

func (c MemberSwitched) service() string { return c.Host }

func (c MemberSwitched) apply(s *State, m Meta) error {
	old, ok := s.services.Get(c.Host)
	if !ok {
		return serviceNotFound(c.Host)
	}
	cl, ok := s.clusters.Get(old.ClusterName())
	if !ok || cl.Epoch != c.Epoch || cl.ActiveBackendID != c.ActiveBackendID {
		return refuse(ErrStale, EpochNotCommitted, c.Epoch)
	}
	svc := new(*old)
	report := Report{
		Connects: c.Connects, ForcedOnly: c.ForcedOnly, WholeOnly: c.WholeOnly, KeepsGroups: c.KeepsGroups, Vendor: intern(c.Vendor), Protocol: intern(c.Protocol),
	}
	if c.Error != "" {
		report = old.Reported // what its driver can do does not change
	}
	report.Epoch, report.ActiveBackendID, report.At = c.Epoch, intern(c.ActiveBackendID), m.At
	report.Error, report.Serving = c.Error, c.Serving && c.Error != ""
	svc.Reported = report
	switch {
	case c.Error != "" && (!svc.Disabled || ownReason(svc.DisabledReason)):
		svc.Disabled, svc.DisabledReason = true, ReasonDriverError
	case c.Error == "" && svc.DisabledReason == ReasonDriverError:
		svc.Disabled, svc.DisabledReason = cl.disablesMembers()
	}
	s.putService(svc, m)
	f, ok := s.failovers.Get(cl.Failover)
	if !ok || f.Epoch != cl.Epoch || f.Phase == Failed {
		return nil
	}
	state := MemberStateSwitched
	if c.Error != "" {
		state = MemberStateError
	}
	next := new(*f)
	if s.oldRules() {
		next.Phase = Switching // df4a9ef also listed a member that joined after the end
	}
	next.setMember(c.Host, state, driverError(c.Error), m)
	next.Phase = f.Phase
	s.putFailover(next, m)
	return nil
}
