package fsm

import (
	"cmp"
	"slices"
	"time"
)

// This is the first of the five files of a failover: the request. failover_plan.go continues.
// The guarantees G1 to G27 and the defects D1 to D8 are defined in docs/design.md, under "Guarantees".

// RequestFailover requests the switch of a cluster, or of a service outside clusters, to
// another site. Repeating it with the same id is harmless. The state rejects any other
// request until the switch of the previous failover is committed (G1). From then on, a
// new request ends the previous failover in the same entry. A member that does not answer
// therefore cannot delay the response to a second site loss.
//
// A request for the site that is already active is done at once, unless the gates are held, or
// it is forced and a volume there could not be opened or is pending. It at most clears the error of an earlier
// failover. If Group is set, only that group switches, but the phases are the same and all
// members of the cluster follow.
type RequestFailover struct {
	ID          string `cbor:"1,keyasint"`
	Cluster     string `cbor:"2,keyasint"`
	Target      string `cbor:"3,keyasint"` // empty selects the only replication target
	Mode        Mode   `cbor:"4,keyasint"`
	Reason      string `cbor:"5,keyasint,omitempty"`
	RequestedBy string `cbor:"6,keyasint,omitempty"`
	Group       string `cbor:"7,keyasint,omitempty"` // switch only this group of the cluster
	Attached    bool   `cbor:"8,keyasint,omitempty"` // switch even if a group is in use, or a planned failover has [Writers]

	Contact Contact `cbor:"9,keyasint,omitzero" since:"3"` // as the node that was asked knows it

	// Run asks for more than the switch. With it, or if members have announced steps, the request
	// opens a [Run] with the same id. A planned failover then begins when the run reaches that step.
	Run *RunOptions `cbor:"10,keyasint,omitempty" json:",omitempty" since:"3"`

	// OnlyCompletes makes the state reject the request unless it is for pending volumes at the active site.
	OnlyCompletes bool `cbor:"15,keyasint,omitempty" json:",omitempty" since:"6"`

	Moment RecoveryMoment `cbor:"25,keyasint,omitzero" json:",omitzero" since:"7"` // only for a forced failover

	// Epoch is the one in which the user has consented. Zero accepts any.
	Epoch uint64 `cbor:"26,keyasint,omitempty" json:",omitempty" since:"7"`
}

func (c RequestFailover) apply(s *State, m Meta) error {
	cl, ok := s.clusters.Get(c.Cluster)
	if !ok {
		return refuseField(ErrNotFound, ClusterOrHostNotFound, "cluster", c.Cluster)
	}

	// A repeated request changes nothing. Until a run reaches its failover, only the run has the id.
	if existing, ok := s.failovers.Get(c.ID); ok {
		if c.isRetryOf(existing) {
			return nil
		}
		return refuseField(ErrConflict, FailoverDiffers, "id", c.ID)
	}
	if exists, err := c.matchExistingRun(s); exists {
		return err
	}

	// Check everything before the first change: the failover itself, and then the options of its run.
	if err := cmp.Or(cl.checkEpoch(c.Epoch), c.admit(s, cl)); err != nil {
		return err
	}
	if err := cmp.Or(c.admitRunOptions(s), c.checkPoints(s, cl)); err != nil {
		return err
	}
	if s.has(asksAboutWriters) {
		if err := c.checkWriters(s, c.MeansToStop); err != nil {
			return err
		}
	}

	// A request with hooks or with options gets a run. If steps must precede a planned failover, the run
	// calls admit and begin after them. Every other failover begins now.
	run, beginsNow := c.prepareRun(s, cl, m)
	if beginsNow {
		c.begin(s, cl, m) //mutant:switching-failover-ended-by-a-refused-request
	}
	if run != nil {
		s.openPreparedRun(run, m)
	}
	return nil
}

// isRetryOf reports whether the request asks for the same switch as an existing failover.
func (c RequestFailover) isRetryOf(f *Failover) bool {
	sameTarget := c.Target == "" || c.Target == f.Target
	return sameTarget && c.Cluster == f.Cluster && c.Group == f.Group && c.Mode == f.Mode
}

// admit returns why the failover cannot begin now, or nil.
func (c RequestFailover) admit(s *State, cl *Cluster) error {
	// A cluster has one failover at a time (G1). Once that one has switched, the next may replace it.
	if previous, ok := s.unfinished(c.Cluster); ok {
		if previous.Phase != Switching { //mutant:second-failover-accepted
			return failingOver(previous)
		}
		if !s.has(succeedsSwitch) { // an older log format waits for the end of the switching phase, too
			return failingOver(previous)
		}
	}

	// Storage that has seen a newer fencing token than the log would reject the promotion.
	if err := s.refuseAhead(cl.Name); err != nil { //mutant:ahead-fails-over
		return err
	}

	// These checks only read the state. The first one that fails gives the refusal.
	return cmp.Or(c.checkCompletes(s, cl), c.checkArguments(s, cl), c.checkGroup(s, cl), c.checkSuspects(s), c.checkMoment(), c.checkStranded(s, cl))
}

// newRecord returns the failover in its first phase, without storing it.
func (c RequestFailover) newRecord(s *State, cl *Cluster, m Meta) *Failover {
	return &Failover{
		ID:             c.ID,
		Cluster:        cl.Name,
		Group:          c.Group,
		From:           c.sourceSite(s, cl),
		Target:         c.targetSite(s),
		Mode:           c.Mode,
		Reason:         c.Reason,
		RequestedBy:    c.RequestedBy,
		Contact:        c.Contact,
		Phase:          Draining,
		PreviousStatus: cl.ReplicationStatus,
		RequestedAt:    m.At,
		RequestedIn:    m.Index,
		AskedTerm:      s.requestTerm(m),
		StepAt:         m.At,
		Completes:      c.isCompletion(s, cl),
		Moment:         c.Moment,
	}
}

// begin starts an admitted failover and adds it to the history.
func (c RequestFailover) begin(s *State, cl *Cluster, m Meta) {
	f := c.newRecord(s, cl, m)
	s.beginFailover(f, cl, m)
	s.putFailover(f, m)

	// The history is ordered by log index, and keeps only the newest failovers.
	s.failoverOrder.Set(m.Index, f.ID)
	s.trimFailovers()
}

// switchesNothing reports whether the target is already active, with nothing left to promote there.
func (s *State) switchesNothing(f *Failover, cl *Cluster) bool {
	return f.Target == f.From && !cl.Held && !f.Completes && !s.reopensMissed(f)
}

// beginFailover closes the gates of a cluster for a new failover. If there is nothing to
// switch, it ends f at once instead.
func (s *State) beginFailover(f *Failover, cl *Cluster, m Meta) {
	if s.switchesNothing(f, cl) {
		f.Phase = Done
		f.Epoch = cl.Epoch
		f.FinishedAt = m.At
		if f.Group == "" {
			s.clearFailoverError(cl, m)
		}
		return
	}

	s.finishPreviousFailover(cl, f.ID, m) //mutant:switching-failover-left-unfinished

	// Every member that may have a driver must drain. One that registers or takes over later finds its gate closed.
	for svc := range s.Members(cl.Name) {
		if !svc.IsStandby() {
			f.Members = append(f.Members, Member{Host: svc.Host, State: MemberStateWaiting, At: m.At})
		}
	}

	// Linking the failover to the cluster is what closes the gates, see [State.Admit].
	next := new(*cl)
	next.Failover = f.ID
	next.ReplicationStatus = ReplicationFailingOver
	s.putCluster(next, m)
}

// finishPreviousFailover ends a failover that is still in its switching phase, because its successor
// begins. Members that have not reported the committed epoch stay listed with an error.
func (s *State) finishPreviousFailover(cl *Cluster, successor string, m Meta) {
	previous, ok := s.unfinished(cl.Name)
	if !ok {
		return
	}

	var hosts []string
	for svc := range s.Members(cl.Name) {
		hosts = append(hosts, svc.Host)
	}
	s.finishFailover(previous, hosts, refuse(ErrConflict, NoAnswerBefore, successor), m)
}

// checkArguments validates the id, the mode and the target of the request.
func (c RequestFailover) checkArguments(s *State, cl *Cluster) error {
	const maxIDBytes = 64
	if c.ID == "" || len(c.ID) > maxIDBytes {
		return refuseField(ErrInvalid, FailoverIDInvalid, "id", c.ID)
	}
	if c.Mode != Forced && c.Mode != Planned {
		return refuseField(ErrInvalid, ModeInvalid, "mode", c.Mode).allowing(string(Forced), string(Planned))
	}

	// A mistyped target must never reach a driver (D2).
	allowed := s.BackendIDs(cl.Name)
	target := c.targetSite(s)
	if target == "" {
		return refuseField(ErrInvalid, TargetNotNamed, "backend_id", c.Target, cl.Name, len(allowed)-1).allowing(allowed...)
	}
	if !slices.Contains(allowed, target) { //mutant:unknown-target-accepted
		return refuseField(ErrInvalid, TargetUnknown, "backend_id", target, cl.Name).allowing(allowed...)
	}

	// The driver must support the mode. A held cluster needs a promotion even at its active site.
	needsPromotion := target != c.sourceSite(s, cl) || cl.Held //mutant:held-gates-opened-as-planned
	forcedOnly := s.allReport(cl.Name, func(r *Report) bool { return r.ForcedOnly })
	if c.Mode == Planned && needsPromotion && forcedOnly {
		return refuseField(ErrInvalid, PlannedUnsupported, "mode", c.Mode, cl.Name).allowing(string(Forced))
	}
	return c.checkProtected(s, target)
}

// screen keeps a group failover out of the log if the driver can only fail over whole clusters.
func (c RequestFailover) screen(s *State) error {
	_, repeated := s.failovers.Get(c.ID)
	if !repeated && c.Group != "" && s.allReport(c.Cluster, func(r *Report) bool { return r.WholeOnly }) {
		return refuseField(ErrInvalid, GroupUnsupported, "group", c.Group, c.Cluster)
	}
	return nil
}

// targetSite returns the requested site, or the only replication target if the request names
// none. Cinder's drivers take the first of several targets, which is a guess.
func (c RequestFailover) targetSite(s *State) string {
	if c.Target != "" {
		return c.Target
	}
	if all := s.Targets(c.Cluster); len(all) == 1 {
		return all[0]
	}
	return ""
}

// clearFailoverError clears the error of a failover that promoted nothing. The new
// request confirms the site that is still active.
func (s *State) clearFailoverError(cl *Cluster, m Meta) {
	if cl.ReplicationStatus != ReplicationFailoverError {
		return
	}
	next := new(*cl)
	s.followSite(next, m)
	s.putCluster(next, m)
}

// RequestLifetime is how long a request for a failover or a run may take to commit. The leader ends
// one that took longer, see [ExpireRequest]. The time covers an election on slow disks.
const RequestLifetime = 90 * time.Second

// requestTerm returns the term that a record keeps of its request, or zero if the format has no such field.
func (s *State) requestTerm(m Meta) uint64 {
	if !s.has(expiresRequests) {
		return 0
	}
	return m.Term
}

// checkSuspects rejects a planned failover to replicas that are known to be faulty, unless the
// driver repairs them first.
func (c RequestFailover) checkSuspects(s *State) error {
	abilities, _ := s.Abilities(c.Cluster)
	if c.Mode != Planned || abilities.Ancestry { //mutant:suspect-promoted-by-plan
		return nil
	}

	// One faulty replica is enough. Either a verification has found a difference, or a drill has failed.
	for f := range s.Suspects(c.Cluster, c.Group, c.targetSite(s)) {
		if f.Differs {
			return refuseField(ErrConflict, ReplicaDiffers, "backend_id", f.Site, c.Cluster, f.VolumeID)
		}
		return refuseField(ErrConflict, ReplicaSuspect, "backend_id", f.Site, c.Cluster, f.VolumeID, f.Drill)
	}
	return nil
}
