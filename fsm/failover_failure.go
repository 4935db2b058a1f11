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
	s.abort(f, f.Error, m)
	return nil
}

// abort ends f, which must be abortable, and opens the gates again.
func (s *State) abort(f *Failover, why *Refusal, m Meta) {
	next := new(*f)
	next.replaced(nil, m)
	next.Phase, next.FinishedAt, next.Error = Aborted, m.At, why
	old, _ := s.clusters.Get(f.Cluster)
	cl := new(*old)
	cl.ReplicationStatus = f.PreviousStatus
	s.putCluster(cl, m)
	s.putFailover(next, m)
}

// abortable reports whether f can be aborted: it is under way, and no attempt can have
// promoted anything (G9).
func (f *Failover) abortable() bool { return !f.Phase.Terminal() && !f.mayHavePromoted() } //mutant:abort-after-an-earlier-claim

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
	if !s.has(blamesStuckDriver) {
		next.Error = c.Error
	}
	refusal := NotBegun // unless an outcome is unknown, nothing was promoted
	if len(f.NotBegun) == 0 && !s.has(givesUpHarmlessly) {
		refusal = UnableToFailOver
	}
	s.fail(next, cl, refusal, m)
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

// hold closes the gates of a cluster after a failover that may have promoted something.
// Only a switch opens them again. If a single group is uncertain, a switch of that group
// is enough.
func (c *Cluster) hold(f *Failover) {
	switch {
	case !f.Unknown: //mutant:refusal-after-unknown-opens
	case !c.Held:
		c.Held, c.HeldGroup = true, f.Group
	case c.HeldGroup != f.Group:
		c.HeldGroup = ""
	}
}

// mayHavePromoted reports whether any attempt of f may have promoted something: its
// outcome is unknown, or it is claimed and has not ended.
func (f *Failover) mayHavePromoted() bool { return f.Unknown || f.ClaimIndex != 0 && !f.Ended } //mutant:replaced-attempt-counts-as-not-begun
