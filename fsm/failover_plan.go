package fsm

import (
	"cmp"
	"slices"
	"strings"
	"time"
)

// This is the second of the five files of a failover: the leader's decisions. failover_promotion.go continues.
// The guarantees G1 to G27 are defined in docs/design.md, under "Guarantees".

// planFailover returns the command that advances an unfinished failover, or nil if the leader must wait.
func (s *State) planFailover(cl *Cluster, f *Failover, o Observation) Command {
	// Two conditions rule out any promotion, whichever member would execute it.
	if cmd, decided := s.planStorageAhead(f, o); decided { //mutant:ahead-waits
		return cmd
	}
	if cmd, decided := s.planStuckMember(f, o); decided {
		return cmd
	}

	switch f.Phase {
	case Draining:
		// The promotion may begin once no member can have a driver call in flight.
		if !f.awaitsDrain(o) {
			return s.planAssign(cl, f, o)
		}
	case Promoting:
		// A successful executor commits the switch itself. The leader only replaces attempts.
		if !f.awaitsAttempt(o) || s.shouldReassignUnclaimed(cl, f, o) { //mutant:unclaimed-attempt-waits
			return s.planAssign(cl, f, o)
		}
	case Switching:
		// The switch is committed. Only the reports of the members are missing.
		return s.planFinish(cl, f, o)
	case Done, Failed, Aborted:
	}
	return nil
}

// awaitsDrain reports whether f still waits for a member to drain. It does not wait for a
// member that has lost its lease for certain.
func (f *Failover) awaitsDrain(o Observation) bool {
	return slices.ContainsFunc(f.Members, func(v Member) bool {
		return v.State == MemberStateWaiting && !o.LeaseExpired[v.Host] //mutant:silent-member-counts-as-drained
	})
}

// awaitsAttempt reports whether it is too early to replace the current attempt: its executor may
// still be working, or the backoff after its end has not passed.
func (f *Failover) awaitsAttempt(o Observation) bool {
	if !f.Ended {
		return !o.LeaseExpired[f.Executor] //mutant:silent-executor-replaced
	}
	if !f.Unknown || f.LeaseLost {
		return false // no backoff follows attempts that changed nothing, or a lost lease
	}

	// The outcome is unknown, so a backoff follows. Attempts that only lost their lease do not lengthen it.
	age := o.stepAge(f)
	return age >= 0 && age < o.Limits.backoff(f.Attempt-f.Lapsed)
}

// leaseLossesPerAttempt times [Limits.Attempts] is how many lost leases a failover tolerates. Later ones
// count as failed attempts, so that a member that keeps losing its lease cannot prevent the end (G5).
const leaseLossesPerAttempt = 8

// attemptInterrupted reports whether the executor has claimed this attempt, and no result of its driver has
// ended it.
func (f *Failover) attemptInterrupted() bool { return f.ClaimIndex != 0 && (!f.Ended || f.LeaseLost) }

// isExemptLeaseLoss reports whether the attempt that the leader is about to replace lost only its
// lease, and therefore does not count as failed.
func (s *State) isExemptLeaseLoss(f *Failover, o Observation) bool {
	// A call that times out also loses its lease, see [State.Overdue], and that is a failure.
	inTime := o.stepAge(f) < o.Limits.Promote                         //mutant:hung-promotion-is-forgiven
	withinLimit := f.Lapsed/leaseLossesPerAttempt < o.Limits.Attempts //mutant:lapses-without-end
	return s.has(forgivesLapses) && f.attemptInterrupted() && inTime && withinLimit
}

// awaitsMember reports whether a failover without an eligible executor still waits for one. An interrupted
// attempt adds the timeout of its call, because the leader does not know when its executor left.
func (f *Failover) awaitsMember(o Observation) bool {
	wait := o.Limits.memberReturnTimeout()
	if f.attemptInterrupted() {
		wait += o.Limits.Promote
	}
	return o.stepAge(f) < wait
}

// planAssign assigns a failover to its next executor, or gives the failover up. Attempts rotate
// among the members, because one member may reach storage that another cannot.
func (s *State) planAssign(cl *Cluster, f *Failover, o Observation) Command {
	// The previous failover's results must reach the volumes first, because a cluster has only one stage.
	if s.hasUnsettledResults(cl.Name) {
		return nil
	}

	// Failed attempts and unclaimed attempts are limited separately (G5). Lapsed attempts only lost their lease.
	leaseLost := s.isExemptLeaseLoss(f, o)
	claimed := f.Attempt - f.Unclaimed
	if !leaseLost && claimed-f.Lapsed >= o.Limits.Attempts { //mutant:attempts-without-end
		return f.giveUpCommand(o, refuse(ErrConflict, AttemptsFailed, claimed).because(f.Error))
	}
	if f.Unclaimed >= o.Limits.Attempts {
		return f.giveUpCommand(o, refuse(ErrConflict, AttemptsUnclaimed, f.Unclaimed))
	}

	// Without an eligible member, wait for one to return, unless waiting cannot help.
	eligible := s.eligibleExecutors(cl, f, o)
	if len(eligible) == 0 {
		permanent := s.NoExecutor(cl.Name, f.Target)
		if permanent == nil && f.awaitsMember(o) { //mutant:foreign-members-are-awaited
			return nil
		}
		return f.giveUpCommand(o, cmp.Or(permanent, s.whyNoExecutor(f, o)))
	}

	// Skip the members that have already tried in vain.
	eligible = slices.DeleteFunc(eligible, func(svc Service) bool { return !f.mayAttempt(svc.Host) })
	if len(eligible) == 0 {
		if s.hasUntriedMember(f, o) && f.awaitsMember(o) {
			return nil
		}
		return f.giveUpCommand(o, refuse(ErrConflict, NoMemberBegan, strings.Join(f.NotBegun, ", ")).because(f.Error))
	}

	return Assign{
		Failover:   f.ID,
		Attempt:    f.Attempt,
		ClaimIndex: f.ClaimIndex,
		Term:       o.Term,
		Executor:   f.nextExecutor(eligible, o),
		LeaseLost:  leaseLost,
	}
}

// giveUpCommand returns the command that fails f, provided that f is still as the leader saw it.
func (f *Failover) giveUpCommand(o Observation, reason *Refusal) GiveUp {
	return GiveUp{Failover: f.ID, Attempt: f.Attempt, ClaimIndex: f.ClaimIndex, Term: o.Term, Error: reason}
}

// planFinish ends a failover once every reachable member has reported, cannot report, or
// is late.
func (s *State) planFinish(cl *Cluster, f *Failover, o Observation) Command {
	timedOut := o.stepAge(f) >= o.Limits.Switch
	var unresponsive []string
	for svc := range s.Members(cl.Name) {
		if svc.Reported.Epoch == cl.Epoch || o.LeaseExpired[svc.Host] {
			continue // it has reported, or is unreachable and switches when it returns
		}
		if !timedOut && svc.Broken() == nil {
			return nil // it may still report
		}
		unresponsive = append(unresponsive, svc.Host)
	}

	return FinishFailover{Failover: f.ID, Attempt: f.Attempt, Term: o.Term, Silent: unresponsive}
}

// Overdue reports whether a member has exceeded its time in a failover: it has not
// drained, or its promotion call has neither returned nor advanced. The leader refuses
// such a member its next lease, so the step ends when the current lease expires (G5).
// Overdue reads only the times and the limits of o.
func (s *State) Overdue(host string, o Observation) bool {
	phase, left := s.Awaits(host, o)
	return (phase == Draining || phase == Promoting) && left <= 0
}

// Awaits returns the phase in which a failover waits for a member, and how much of its time
// the member has left. The phase is empty if no failover waits for it. Awaits reads only the
// times and the limits of o.
func (s *State) Awaits(host string, o Observation) (phase Phase, left time.Duration) {
	svc, ok := s.services.Get(host)
	if !ok {
		return "", 0
	}
	f, ok := s.unfinished(svc.ClusterName())
	if !ok {
		return "", 0
	}

	// Each phase waits for other members, and has its own timeout.
	waits := false
	switch f.Phase {
	case Draining:
		waits = f.awaitsDrainOf(host)
		left = o.Limits.Drain - o.stepAge(f) //mutant:no-deadline-for-a-drain
	case Promoting:
		waits = f.Executor == host && !f.Ended
		left = o.Limits.Promote - o.stepAge(f)
	case Switching:
		cl, _ := s.clusters.Get(f.Cluster)
		waits = svc.Reported.Epoch != cl.Epoch && svc.Broken() == nil
		left = o.Limits.Switch - o.stepAge(f)
	case Done, Failed, Aborted:
	}

	if !waits {
		return "", 0
	}
	return f.Phase, left
}

// planStorageAhead gives up a failover at once if the storage has seen a newer fencing token than
// the log, because the storage would reject every attempt. Decided is false if that does not apply.
func (s *State) planStorageAhead(f *Failover, o Observation) (cmd Command, decided bool) {
	reason := s.AheadReason(f.Cluster)
	if reason == nil || !f.canGiveUp(o) {
		return nil, false
	}
	return f.giveUpCommand(o, reason), true
}

// planStuckMember blocks a failover while a member has driver processes that it cannot end. They may
// still end, so the leader waits for the drain timeout before it gives up (G5). Decided is false if
// that does not apply.
func (s *State) planStuckMember(f *Failover, o Observation) (cmd Command, decided bool) {
	svc, stuck := s.stuck(f.Cluster)
	if !stuck || !f.canGiveUp(o) {
		return nil, false
	}
	if o.stepAge(f) < o.Limits.Drain {
		return nil, true
	}
	return f.giveUpCommand(o, svc.StuckReason()), true
}

// canGiveUp reports whether f is before its switch, and no promotion call can be running.
func (f *Failover) canGiveUp(o Observation) bool {
	callMayRun := f.hasOpenClaim() && !o.LeaseExpired[f.Executor]
	return f.Phase == Draining || (f.Phase == Promoting && !callMayRun)
}
