package fsm

import (
	"cmp"
	"slices"
	"strings"
	"time"
)

func (s *State) planFailover(cl *Cluster, f *Failover, o Observation) Command {
	if cmd, decided := s.planAhead(f, o); decided { //mutant:ahead-waits
		return cmd
	}
	if cmd, decided := s.planStuck(f, o); decided {
		return cmd
	}
	switch f.Phase {
	case Draining:
		if !f.draining(o) {
			return s.planAssign(cl, f, o)
		}
	case Promoting:
		if !f.promoting(o) || s.passesOn(cl, f, o) { //mutant:unclaimed-attempt-waits
			return s.planAssign(cl, f, o)
		}
	case Switching:
		return s.planFinish(cl, f, o)
	case Done, Failed, Aborted:
	}
	return nil
}

// draining reports whether f still waits for a member to drain. It does not wait for a
// member that has lost its lease for certain.
func (f *Failover) draining(o Observation) bool {
	return slices.ContainsFunc(f.Members, func(v Member) bool {
		return v.State == MemberStateWaiting && !o.LeaseExpired[v.Host] //mutant:silent-member-counts-as-drained
	})
}

// promoting reports whether the current attempt needs no successor yet: its executor is
// at work, or the backoff after its end has not passed. After attempts that changed
// nothing, and after a lost lease, the next member starts at once.
func (f *Failover) promoting(o Observation) bool {
	switch {
	case f.Ended && (!f.Unknown || f.LeaseLost):
		return false
	case f.Ended:
		lasted := o.lasted(f)
		return lasted >= 0 && lasted < o.Limits.backoff(f.Attempt-f.Lapsed)
	}
	return !o.LeaseExpired[f.Executor] //mutant:silent-executor-replaced
}

// lapsesPerAttempt times [Limits.Attempts] is how many lost leases a failover forgives. Later ones
// count as failed attempts, so that a member that keeps losing its lease cannot prevent the end (G5).
const lapsesPerAttempt = 8

// interrupted reports whether the executor has claimed this attempt, and no result of its driver has
// ended it.
func (f *Failover) interrupted() bool { return f.ClaimIndex != 0 && (!f.Ended || f.LeaseLost) }

// forgives reports whether the attempt that the leader is about to replace lost only its lease. A call
// that has used up its time also loses its lease, see [State.Overdue], and that is a failure.
func (s *State) forgives(f *Failover, o Observation) bool {
	inTime := o.lasted(f) < o.Limits.Promote                                                                   //mutant:hung-promotion-is-forgiven
	return s.has(forgivesLapses) && f.interrupted() && inTime && f.Lapsed/lapsesPerAttempt < o.Limits.Attempts //mutant:lapses-without-end
}

// awaitsMember reports whether a failover without an able member still waits for one. An interrupted
// attempt first keeps the time of its call, because the leader does not know when its executor left.
func (f *Failover) awaitsMember(o Observation) bool {
	wait := o.Limits.absence()
	if f.interrupted() {
		wait += o.Limits.Promote
	}
	return o.lasted(f) < wait
}

// planAssign gives a failover to its next executor, or gives it up. After a failed
// attempt another member takes its turn, because it may reach storage that the last one
// could not.
func (s *State) planAssign(cl *Cluster, f *Failover, o Observation) Command {
	if st, ok := s.staged.Get(cl.Name); ok && st.Epoch != 0 {
		return nil // the results of the previous switch are settled first
	}
	giveUp := GiveUp{Failover: f.ID, Attempt: f.Attempt, ClaimIndex: f.ClaimIndex, Term: o.Term}
	forgiven := s.forgives(f, o)
	switch {
	case !forgiven && f.Attempt-f.Unclaimed-f.Lapsed >= o.Limits.Attempts: //mutant:attempts-without-end
		giveUp.Error = refuse(ErrConflict, AttemptsFailed, f.Attempt-f.Unclaimed).because(f.Error)
		return giveUp
	case f.Unclaimed >= o.Limits.Attempts:
		giveUp.Error = refuse(ErrConflict, AttemptsUnclaimed, f.Unclaimed)
		return giveUp
	}
	able := s.able(cl, f, o)
	if len(able) == 0 {
		giveUp.Error = s.NoExecutor(cl.Name, f.Target)
		if giveUp.Error == nil && f.awaitsMember(o) { //mutant:foreign-members-are-awaited
			return nil // a member may return
		}
		giveUp.Error = cmp.Or(giveUp.Error, s.whyNoExecutor(f, o))
		return giveUp
	}
	if !f.mayHavePromoted() { // each member gets one turn
		able = slices.DeleteFunc(able, func(v Service) bool { return slices.Contains(f.NotBegun, v.Host) })
	}
	if len(able) == 0 && s.mayGetTurn(f, o) && f.awaitsMember(o) {
		return nil
	}
	if len(able) == 0 {
		giveUp.Error = refuse(ErrConflict, NoMemberBegan, strings.Join(f.NotBegun, ", ")).because(f.Error)
		return giveUp
	}
	return Assign{
		Failover: f.ID, Attempt: f.Attempt, ClaimIndex: f.ClaimIndex, Term: o.Term,
		Executor: f.executor(able, o), LeaseLost: forgiven,
	}
}

// planFinish ends a failover once every reachable member has reported, cannot report, or
// is late.
func (s *State) planFinish(cl *Cluster, f *Failover, o Observation) Command {
	late := o.lasted(f) >= o.Limits.Switch
	var silent []string
	for svc := range s.Members(cl.Name) {
		if svc.Reported.Epoch == cl.Epoch || o.LeaseExpired[svc.Host] {
			continue
		}
		if !late && svc.Broken() == nil {
			return nil
		}
		silent = append(silent, svc.Host)
	}
	return FinishFailover{Failover: f.ID, Attempt: f.Attempt, Term: o.Term, Silent: silent}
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
	waits := false
	switch f.Phase {
	case Draining:
		waits = slices.ContainsFunc(f.Members, func(v Member) bool { return v.Host == host && v.State == MemberStateWaiting })
		left = o.Limits.Drain - o.lasted(f) //mutant:no-deadline-for-a-drain
	case Promoting:
		waits = f.Executor == host && !f.Ended
		left = o.Limits.Promote - o.lasted(f)
	case Switching:
		cl, _ := s.clusters.Get(f.Cluster)
		waits = svc.Reported.Epoch != cl.Epoch && svc.Broken() == nil
		left = o.Limits.Switch - o.lasted(f)
	case Done, Failed, Aborted:
	}
	if !waits {
		return "", 0
	}
	return f.Phase, left
}

// planAhead gives up a failover at once if the storage is ahead of the log, because every
// attempt would be fenced. It waits for a call that is under way.
func (s *State) planAhead(f *Failover, o Observation) (cmd Command, decided bool) {
	reason := s.AheadReason(f.Cluster)
	atWork := f.Phase == Promoting && f.ClaimIndex != 0 && !f.Ended && !o.LeaseExpired[f.Executor]
	if reason == nil || atWork || f.Phase != Draining && f.Phase != Promoting {
		return nil, false
	}
	return GiveUp{Failover: f.ID, Attempt: f.Attempt, ClaimIndex: f.ClaimIndex, Term: o.Term, Error: reason}, true
}

// planStuck decides on a failover while a member is stuck. Decided is false if that does
// not matter now. The processes may still end, so planStuck waits as long as a member may
// take to drain. Then it gives up the failover (G5).
func (s *State) planStuck(f *Failover, o Observation) (cmd Command, decided bool) {
	svc, ok := s.stuck(f.Cluster)
	atWork := f.Phase == Promoting && f.ClaimIndex != 0 && !f.Ended && !o.LeaseExpired[f.Executor]
	if !ok || atWork || f.Phase == Switching {
		return nil, false
	}
	if o.lasted(f) < o.Limits.Drain {
		return nil, true
	}
	return GiveUp{Failover: f.ID, Attempt: f.Attempt, ClaimIndex: f.ClaimIndex, Term: o.Term, Error: svc.StuckReason()}, true
}
