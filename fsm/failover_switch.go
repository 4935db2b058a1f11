package fsm

import (
	"cmp"
	"slices"
)

// This is the fourth of the five files of a failover: the switch and the end. failover_todo.go continues.
// The guarantees G1 to G27 and the defects D1 to D8 are defined in docs/design.md, under "Guarantees".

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
	// Only the open claim may switch, and only with all its results staged. Nothing below can fail.
	f, err := s.claimedFailover(c.Failover, c.Attempt, c.ClaimIndex)
	if err != nil {
		return err
	}
	if err := s.checkStaged(f.Cluster, c.Results); err != nil {
		return err
	}

	// A planned failover has repaired the replicas that were found faulty, see checkSuspects.
	if f.Mode == Planned {
		s.clearSuspects(s.Suspects(f.Cluster, f.Group, f.Target))
	}

	// These steps need the volumes at their former sites, so they precede the new epoch.
	s.switchPoints(f, m)
	doubtful := s.doubtfulVolumes(f.Cluster, f.Target)

	// Enter the last phase, in which the members tell their drivers the new site.
	next, cl := s.editFailover(f)
	next.Phase = Switching
	next.StepAt = m.At
	next.SwitchedAt = m.At
	next.Error = nil
	next.Recovery = c.Recovery

	// Record what the switch may cost: damaged replicas, attached clients and changed snapshots.
	s.recordDamageRisk(next)
	next.AttachedClients = s.countWriters(f)
	next.noteChangedSnapshots(s.promoteChangedSnapshots(f.Cluster, f.Group, f.Target, m))
	uncompared := s.uncomparedAtTarget(f)
	next.endAttempt(AttemptSwitched, nil, m)

	// The results of all volumes become visible together with the new epoch (G6).
	s.stageMissed(f, m)
	next.advanceEpoch(cl)
	s.commitStaged(next)

	// Record what stays behind. That reads the cluster's former sites, so it precedes switchTo.
	switch {
	case f.Completes:
		s.recordCompletedSites(next, cl, c.OldSite, m)
	case f.Group == "":
		next.recordUnreplicated(s)
		s.recordOldSites(next, cl, c.OldSite, m)
	}

	// The switch itself: the target becomes the active site.
	s.switchTo(next, cl, m)
	s.surveyOwnersAgain(cl, f.From, m)
	s.putCluster(cl, m)

	// Block the volumes whose data may be wrong at the new site (G26), and close unverified snapshots.
	blocked := s.blockMovedVolumes(doubtful, f.Mode, m)
	next.noteBlocked(s.leaveToRollbacks(f, blocked))
	s.closeUncomparedSnapshots(next, uncompared, m)
	s.noteRecoveredDisks(f, m)
	s.putFailover(next, m)
	return nil
}

// maxNamedSnapshots is how many changed snapshots the record of a failover names.
const maxNamedSnapshots = 20

func (f *Failover) noteChangedSnapshots(ids []string) {
	f.ChangedSnapshotCount = uint64(len(ids))
	f.ChangedSnapshots = slices.Clone(ids[:min(len(ids), maxNamedSnapshots)])
}

// advanceEpoch moves cl to the next epoch, and records the claim of f that led to it.
func (f *Failover) advanceEpoch(cl *Cluster) {
	cl.Epoch++ //mutant:epoch-stays
	cl.Claim = f.ClaimIndex
	cl.Claims = ""
	f.Epoch = cl.Epoch
}

// switchTo makes the target of f the active site of its group or cluster. It edits cl, which must
// be a copy and must already have the new epoch.
func (s *State) switchTo(f *Failover, cl *Cluster, m Meta) {
	// A completion promotes pending volumes at the site that is already active.
	if f.Completes {
		cl.ReplicationStatus = f.PreviousStatus
		return
	}

	// The active site is certain again, so the risk of split brain is over.
	wasHeld := cl.Held
	cl.Held = false
	cl.HeldGroup = ""
	cl.Uncertain = ""

	g, err := s.editGroup(f.Group)
	if f.Group == "" || err != nil {
		// The whole cluster switches, including groups that had failed over separately.
		cl.ActiveBackendID = f.Target
		cl.SiteEpoch = cl.Epoch
		cl.SwitchedAt = m.At
		s.followSite(cl, m)
		s.resetGroupSites(cl.Name)
		return
	}

	// Only the group switches. The cluster keeps its site.
	g.Switch = GroupSwitch{BackendID: intern(f.Target), Epoch: cl.Epoch, At: m.At, Own: s.has(recordsSites)}
	s.putGroup(g, m)
	cl.ReplicationStatus = f.PreviousStatus
	if wasHeld {
		s.followSite(cl, m) // the previous status was the error of the failed failover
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

	// A report on an earlier epoch is stale. The member then finds a new task in [State.Todo].
	cl, ok := s.clusters.Get(old.ClusterName())
	if !ok || cl.Epoch != c.Epoch || cl.ActiveBackendID != c.ActiveBackendID {
		return refuse(ErrStale, EpochNotCommitted, c.Epoch)
	}

	svc := new(*old)
	svc.Reported = c.newReport(old.Reported, m)

	// A driver error disables the member until the driver recovers. An operator's reason is never replaced.
	disabledByOperator := svc.Disabled && !ownReason(svc.DisabledReason)
	switch {
	case c.Error != "" && !disabledByOperator:
		svc.Disabled = true
		svc.DisabledReason = ReasonDriverError
	case c.Error == "" && svc.DisabledReason == ReasonDriverError:
		svc.Disabled, svc.DisabledReason = cl.disablesMembers()
	}
	s.putService(svc, m)

	c.recordInFailover(s, cl, m)
	return nil
}

// newReport returns the member's report. After an error, the driver's capabilities stay as last reported.
func (c MemberSwitched) newReport(previous Report, m Meta) Report {
	report := previous
	if c.Error == "" {
		report = Report{
			Connects:    c.Connects,
			ForcedOnly:  c.ForcedOnly,
			WholeOnly:   c.WholeOnly,
			KeepsGroups: c.KeepsGroups,
			Vendor:      intern(c.Vendor),
			Protocol:    intern(c.Protocol),
		}
	}

	report.Epoch = c.Epoch
	report.ActiveBackendID = intern(c.ActiveBackendID)
	report.At = m.At
	report.Error = c.Error
	report.Serving = c.Serving && c.Error != ""
	return report
}

// recordInFailover updates the member's state in the failover that began the current epoch, even if
// that failover is done (D8).
func (c MemberSwitched) recordInFailover(s *State, cl *Cluster, m Meta) {
	f, ok := s.failovers.Get(cl.Failover)
	if !ok || f.Epoch != cl.Epoch || f.Phase == Failed {
		return
	}

	state := MemberStateSwitched
	if c.Error != "" {
		state = MemberStateError
	}

	next := new(*f)
	if !s.has(closesMemberList) {
		// An older log format also adds new members to an ended failover, which setMember would refuse.
		next.Phase = Switching
	}
	next.setMember(c.Host, state, driverError(c.Error), m)
	next.Phase = f.Phase
	s.putFailover(next, m)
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
	f, err := s.currentFailover(c.Failover, c.Attempt, Switching)
	if err != nil {
		return err
	}
	if c.Term != m.Term {
		return overtaken()
	}
	s.finishFailover(f, c.Silent, refuse(ErrConflict, NoAnswer), m)
	return nil
}

// finishFailover ends a failover whose switch is committed. It records problem for each of the
// given hosts that has not reported the epoch of the switch.
func (s *State) finishFailover(f *Failover, hosts []string, problem *Refusal, m Meta) {
	next := new(*f)
	for _, host := range hosts {
		svc, ok := s.services.Get(host)
		if !ok || svc.ClusterName() != f.Cluster || svc.Reported.Epoch == f.Epoch {
			continue // the member has left or reported since the leader looked
		}
		if svc.IsStandby() {
			continue // it has no driver to tell
		}

		// That the member has no driver explains more than that it did not report.
		reason := problem
		if s.has(namesBrokenDriver) {
			reason = cmp.Or(svc.Broken(), problem)
		}
		next.setMember(host, MemberStateError, reason, m)
	}

	next.Phase = Done
	next.FinishedAt = m.At
	s.putFailover(next, m)
}
