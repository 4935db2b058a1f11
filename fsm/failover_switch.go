package fsm

import "cmp"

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

	Recovery *FailoverRecovery `cbor:"6,keyasint,omitempty" json:",omitempty" since:"5"` // for the failover's record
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
	if f.Mode == Planned {
		s.acquit(s.Suspects(f.Cluster, f.Group, f.Target))
	}
	s.stageMissed(f, m)
	next, cl := s.copies(f)
	next.Phase, next.StepAt, next.SwitchedAt, next.Error = Switching, m.At, m.At, nil
	next.Recovery = c.Recovery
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

// nextEpoch moves cl to the next epoch, and records the claim of f that led to it.
func (f *Failover) nextEpoch(cl *Cluster) {
	cl.Epoch, cl.Claim, cl.Claims = cl.Epoch+1, f.ClaimIndex, "" //mutant:epoch-stays
	f.Epoch = cl.Epoch
}

// switchTo commits the site that a failover has led to, for the group or for the cluster.
// Both records must be copies, because switchTo edits them. The cluster must already have
// the new epoch.
func (s *State) switchTo(f *Failover, cl *Cluster, m Meta) {
	wasHeld := cl.Held
	cl.Held, cl.HeldGroup, cl.Uncertain = false, "", ""
	g, err := s.editGroup(f.Group)
	if f.Group == "" || err != nil {
		cl.ActiveBackendID, cl.SiteEpoch, cl.SwitchedAt = f.Target, cl.Epoch, m.At
		s.followSite(cl, m)
		s.gatherGroups(cl.Name)
		return
	}
	g.Switch = GroupSwitch{BackendID: intern(f.Target), Epoch: cl.Epoch, At: m.At, Own: s.has(recordsSites)}
	s.putGroup(g, m)
	cl.ReplicationStatus = f.PreviousStatus
	if wasHeld {
		s.followSite(cl, m)
	}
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
	if !s.has(closesMemberList) {
		next.Phase = Switching
	}
	next.setMember(c.Host, state, driverError(c.Error), m)
	next.Phase = f.Phase
	s.putFailover(next, m)
	return nil
}

// FinishFailover ends a failover once every reachable member has reported or is late. The
// other members stay listed, and switch when they return.
type FinishFailover struct {
	Failover string   `cbor:"1,keyasint"`
	Attempt  uint64   `cbor:"2,keyasint"`
	Term     uint64   `cbor:"3,keyasint"`
	Silent   []string `cbor:"4,keyasint,omitempty" items:"1000"` // members that did not report in time
}

func (c FinishFailover) apply(s *State, m Meta) error {
	f, err := s.current(c.Failover, c.Attempt, Switching)
	if err != nil {
		return err
	}
	if c.Term != m.Term {
		return overtaken()
	}
	s.finish(f, c.Silent, refuse(ErrConflict, NoAnswer), m)
	return nil
}

// finish ends a failover whose switch is committed. It records problem for each of the
// given hosts that has not reported the epoch of the switch. It checks each host again,
// because a member may have reported since the leader looked.
func (s *State) finish(f *Failover, hosts []string, problem *Refusal, m Meta) {
	next := new(*f)
	for _, host := range hosts {
		if svc, ok := s.services.Get(host); ok && svc.ClusterName() == f.Cluster && svc.Reported.Epoch != f.Epoch {
			why := problem
			if s.has(namesBrokenDriver) {
				why = cmp.Or(svc.Broken(), problem)
			}
			next.setMember(host, MemberStateError, why, m)
		}
	}
	next.Phase, next.FinishedAt = Done, m.At
	s.putFailover(next, m)
}
