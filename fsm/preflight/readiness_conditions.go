package preflight

import (
	"errors"
	"slices"

	"github.com/lockstep-storage/lockstep/fsm"
)

// The codes of the conditions that clients treat specially. A new condition needs no constant.
const (
	CodeHeld           = "held"
	CodeNotReprotected = "not_reprotected"
	CodeNotReplicating = "not_replicating"

	CodeNoSurvivingQuorum = "no_surviving_quorum"
)

// readinessConditions answers "can this cluster fail over to that site?" for every part of Lockstep.
// Where only one reason is shown, it is that of the first row which has the effect in question.
//
// To add a condition, add a row with a code, a predicate and its effects, like "stuck_member". Then
// add a scenario to api/readiness_test.go, which takes the row through every surface, and a line
// to the table in docs/reference/failover.md. A row that stalls or refuses a forced failover also needs
// [BlocksPromotion] and [Unprotected], or a policy would fence a site that it cannot leave.
//
//nolint:gochecknoglobals // a table of constants, which Go cannot have
var readinessConditions = []ReadinessCondition{
	// An operator is working on the cluster, or has to. Where that rules out a manual failover,
	// "request_refused" holds too.
	{
		Code:        "frozen",
		find:        when(subject.isFrozen, "the cluster is frozen"),
		Auto:        BlocksFence, //mutant:policy-moves-a-frozen-cluster
		policyCheck: policyCheckArmed,
		policyFault: ClusterFrozen,
	},
	{
		Code:        "failover_running",
		find:        when(subject.isFailingOver, "the cluster is failing over"),
		Auto:        BlocksPromotion,
		policyCheck: policyCheckArmed,
		policyFault: ClusterMoves,
	},
	{
		Code:        CodeHeld, // a manual failover is the way to end it
		find:        when(subject.isHeld, ErrHeld),
		Auto:        BlocksPromotion,
		Protection:  Unprotected,
		policyCheck: policyCheckArmed,
		policyFault: ClusterHeld,
	},
	{
		Code:        "run_open",
		find:        when(subject.hasOtherRun, "the cluster has an open run"),
		Auto:        BlocksPromotion,
		policyCheck: policyCheckArmed,
		policyFault: RunOpen,
	},
	{
		Code:        CodeNotReprotected,
		find:        when(subject.awaitsReprotect, "the site has not been reprotected since the failover"),
		Auto:        BlocksFence,
		Protection:  Unprotected,
		policyCheck: policyCheckArmed,
		policyFault: TargetOld,
		cause:       NotReprotected,
	},

	// The deployment cannot carry out the failover.
	{
		Code:       "no_leader",
		find:       when(subject.lacksLeader, ErrNoLeader),
		Forced:     Stalls,
		Planned:    Stalls,
		Auto:       BlocksPromotion,
		Protection: Unprotected,
		cause:      NoLeader,
	},
	{
		Code:        "request_refused", // any rule of the state machine, such as storage ahead of the Raft log
		find:        func(s subject) error { return s.Refused },
		Forced:      Refuses,
		Planned:     Refuses,
		Auto:        BlocksPromotion,
		Protection:  Unprotected,
		planCheck:   "request",
		policyFault: LogRefuses,
	},
	{
		Code:        "wrong_storage",
		find:        subject.findWrongStorage,
		Forced:      Refuses, //mutant:forced-without-any-member
		Planned:     Refuses,
		Auto:        BlocksPromotion,
		Protection:  Unprotected,
		planCheck:   "reach",
		policyCheck: policyCheckTarget,
		policyFault: TargetUnreached,
	},
	{
		Code:        "no_live_member",
		find:        when(subject.lacksLiveExecutor, ErrNoLiveMember),
		Forced:      Stalls,
		Planned:     Stalls,
		Auto:        BlocksPromotion,
		Protection:  Unprotected,
		policyCheck: policyCheckTarget,
		policyFault: TargetUnreached,
	},
	{
		Code:       "stuck_member", // its driver may still write, so the state machine allows no promotion
		find:       when(subject.hasStuckMember, ErrStuckMember),
		Forced:     Refuses,
		Planned:    Refuses,
		Auto:       BlocksPromotion, //mutant:fence-despite-a-stuck-member
		Protection: Unprotected,
	},

	// What the members see of the storage. Replication always stops when a site is lost, so a policy
	// uses its checks "target" and "loss" instead of these rows.
	{
		Code:       "target_full", // a promotion has to write
		find:       when(subject.isTargetFull, ErrTargetFull),
		Forced:     Stalls,
		Planned:    Refuses,
		Protection: Unprotected,
		planCheck:  "setup",
	},
	{
		Code:       CodeNotReplicating,
		find:       when(subject.isLinkBroken, ErrNotFollowing),
		Forced:     Warns,
		Planned:    Warns,
		Protection: Degraded,
		planCheck:  "replication",
	},
	{
		Code:       "target_unreachable",
		find:       subject.findTargetUnreachable,
		Forced:     Stalls,
		Planned:    Refuses,
		Protection: Unprotected,
		planCheck:  "reach",
		cause:      TargetLost,
	},
	{
		Code:      "active_site_unreachable",
		find:      subject.findActiveSiteUnreachable,
		Planned:   Refuses,
		planCheck: "reach",
	},
	{
		Code:      "active_site_full", // a demotion has to write
		find:      when(subject.isSourceFull, ErrSourceFull),
		Forced:    Warns,
		Planned:   Refuses,
		planCheck: "setup",
	},
	{
		Code:      "manual_promotion", // both sites may have writes of their own; other volumes stay protected
		find:      when(subject.movesStray, ErrSwitched),
		Forced:    Warns,
		Planned:   Refuses,
		planCheck: "copies",
	},
	{
		Code:       "not_measured",
		find:       when(subject.lacksMeasurement, ErrStale),
		Forced:     Warns,
		Planned:    Warns,
		Protection: Degraded,
		planCheck:  "replication",
		cause:      NotMeasured,
	},
	{
		Code:       "broken_replicas",
		find:       when(subject.hasBrokenReplicas, ErrBrokenReplicas),
		Forced:     Warns,
		Planned:    Warns,
		Protection: Degraded,
		planCheck:  "replicas",
	},

	// A policy may have a fence hook instead, so its check "fence" decides.
	{
		Code:   "unguarded_hosts",
		find:   subject.findUnguardedHosts,
		Forced: Warns,
	},

	// The volumes can move, but these hosts would start none of their instances.
	{
		Code:    "fenced_hosts",
		find:    when(subject.hasFencedTargetHost, "compute hosts at the target are fenced: run lockstep guard readmit --all"),
		Forced:  Warns,
		Planned: Warns,
	},

	// The failover works now, and would not after the loss of the whole site.
	{
		Code:       "no_surviving_member",
		find:       subject.findNoSurvivor,
		Forced:     Warns,
		Protection: Unprotected,
	},
	{
		Code:       CodeNoSurvivingQuorum,
		find:       subject.findNoSurvivingQuorum,
		Forced:     Warns,
		Protection: Unprotected,
		planCheck:  "quorum",
	},
}

// when makes the predicate of a condition whose reason is always the same.
func when(holds func(subject) bool, reason Blocker) func(subject) error {
	return func(s subject) error {
		if holds(s) {
			return reason
		}
		return nil
	}
}

func (s subject) isFrozen() bool { return s.cluster().Frozen }

func (s subject) isFailingOver() bool {
	_, running := s.state.Unfinished(s.Cluster)
	return running
}

// isHeld does not keep a policy from retrying the promotion that has caused the hold.
func (s subject) isHeld() bool {
	policyRetries := s.ownRun != "" && s.state.HeldByPolicy(s.Cluster)
	return s.cluster().Held && !policyRetries
}

func (s subject) hasOtherRun() bool {
	run, open := s.state.OpenRun(s.Cluster)
	return open && run.ID != s.ownRun
}

func (s subject) awaitsReprotect() bool { return isFormerPrimary(s.state, s.Cluster, s.To) }

func (s subject) lacksLeader() bool { return s.Live == nil }

// findWrongStorage holds if every member that knows the target has found another cluster's storage.
func (s subject) findWrongStorage() error {
	if refusal := s.state.NoExecutor(s.Cluster, s.To); refusal != nil {
		return refusal
	}
	return nil
}

// findUnguardedHosts holds only in a deployment with guards. The failover of a group runs no fence.
func (s subject) findUnguardedHosts() error {
	if s.Group != "" {
		return nil
	}
	return s.state.GuardCoverage([]string{s.Cluster}, s.cluster().ActiveBackendID).Err()
}

func (s subject) hasFencedTargetHost() bool {
	var fencedSites []string
	for g := range s.state.Guards() {
		if g.Mode == fsm.GuardFenced {
			fencedSites = append(fencedSites, g.Site)
		}
	}
	return len(fencedSites) > 0 && slices.Contains(fencedSites, s.state.PhysicalSite(s.Cluster, s.To))
}

func (s subject) lacksLiveExecutor() bool {
	return !s.lacksLeader() && !s.state.CanExecute(s.Cluster, s.To, s.Live)
}

func (s subject) hasStuckMember() bool {
	for svc := range s.state.Members(s.Cluster) {
		if svc.Stuck {
			return true
		}
	}
	return false
}

// findTargetUnreachable also holds if the members could not be asked.
func (s subject) findTargetUnreachable() error {
	if s.cannotDemote() {
		return nil
	}
	return s.Unreached
}

func (s subject) findActiveSiteUnreachable() error {
	if s.cannotDemote() {
		return s.Unreached
	}
	return nil
}

func (s subject) cannotDemote() bool {
	unreached, ok := errors.AsType[*ReachError](s.Unreached)
	return ok && unreached.Gap == CannotClose
}

func (s subject) isTargetFull() bool { return s.IsFull(s.To) }

func (s subject) isSourceFull() bool { return s.IsFull(s.From) }

func (s subject) movesStray() bool {
	strays, _ := s.Strays(s.state)
	for _, stray := range strays {
		if s.moves(stray.VolumeID) {
			return true
		}
	}
	return false
}

func (s subject) isLinkBroken() bool { return s.sourceLink().Health == Broken }

func (s subject) lacksMeasurement() bool { return !s.sourceLink().isRecent() }

func (s subject) hasBrokenReplicas() bool {
	report := s.sourceLink().Replicas
	if s.Group == "" || report == nil {
		return report.anyBroken()
	}
	for _, replica := range report.Worst {
		if replica.Problem == fsm.RecoveryBroken && s.moves(replica.VolumeID) {
			return true
		}
	}
	return false
}

// sourceLink returns the replication to the target from the site that the failover leaves.
func (s subject) sourceLink() Replication {
	if s.Group != "" {
		return s.targetReplication()
	}
	return s.replicationTo(s.To)
}

// moves reports whether a volume of the cluster is part of the failover.
func (s subject) moves(volumeID string) bool {
	if s.Group == "" {
		return true
	}
	v, _ := s.state.Volume(volumeID)
	return v.ReplicaGroup == s.Group
}
