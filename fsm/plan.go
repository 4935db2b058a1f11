package fsm

import (
	"cmp"
	"slices"
	"strings"
	"time"
)

// Limits sets the timeouts and the number of attempts of a failover. They come from the
// leader's configuration.
type Limits struct {
	Drain    time.Duration // for a member to drain
	Promote  time.Duration // for the executor's driver call to return
	Switch   time.Duration // for a member to be told of the new site
	Backoff  time.Duration // before the second attempt; doubles with each attempt, up to 16 times
	Attempts uint64        // that may fail before the failover does; a lost lease is no failure
}

// DefaultLimits returns limits that are generous to drivers and still bound a failover
// (G5).
func DefaultLimits() Limits {
	return Limits{
		Drain: 30 * time.Second, Promote: 10 * time.Minute, Switch: time.Minute,
		Backoff: 500 * time.Millisecond, Attempts: 8,
	}
}

// Observation is what the leader knows and the log does not hold.
type Observation struct {
	Term         uint64          // term in which the leader looked
	Now          Time            // the leader's clock, which need not tell the time of day; only paces steps
	FirstSeen    map[string]Time // when the leader first saw the current step of each unfinished failover; StepAt counts if an entry is missing
	Node         string          // the leader's node
	Live         map[string]bool // hosts that hold a lease, as far as the leader knows
	LeaseExpired map[string]bool // hosts that cannot hold a lease any more
	Limits       Limits

	// Late holds the ids of the failovers and runs whose requests the leader's node applied after
	// [RequestLifetime].
	Late map[string]bool
}

// lasted returns for how long the leader has seen the current step of f. It avoids
// StepAt, which comes from the clock of an earlier leader and may be an hour ahead.
func (o Observation) lasted(f *Failover) time.Duration {
	if seen, ok := o.FirstSeen[f.ID]; ok {
		return o.Now.Sub(seen)
	}
	return o.Now.Sub(f.StepAt)
}

// Plan returns the commands that the leader should commit next, at most one per cluster.
// Each is a compare-and-set on the state that led to it. Plan returns nothing if no
// decision is due, so the leader can call it at any time.
func (s *State) Plan(o Observation) []Command {
	var cmds []Command
	s.clusters.Scan(func(_ string, cl *Cluster) bool {
		if cmd := s.planCluster(cl, o); cmd != nil {
			cmds = append(cmds, cmd)
		}
		return true
	})
	return cmds
}

// PlanAfter is like Plan, but it also ends the phases that wait only for some reports of members.
// The log must get these before the decisions. All other decisions ignore the reports.
// PlanAfter changes s, which must be a copy.
func (s *State) PlanAfter(reports []Command, o Observation) []Command {
	var cmds []Command
	var waiting []*Cluster
	s.clusters.Scan(func(_ string, cl *Cluster) bool {
		if cmd := s.planCluster(cl, o); cmd != nil {
			cmds = append(cmds, cmd)
		} else if f, ok := s.unfinished(cl.Name); ok && f.Phase != Promoting {
			waiting = append(waiting, cl)
		}
		return true
	})
	for _, report := range reports {
		_ = report.apply(s, Meta{Index: s.index, Term: o.Term}) // the log will reject the same ones
	}
	for _, cl := range waiting {
		switch cmd := s.planCluster(cl, o); cmd.(type) {
		case Assign, FinishFailover: //mutant:any-decision-before-its-reports
			cmds = append(cmds, cmd)
		}
	}
	return cmds
}

func (s *State) planCluster(cl *Cluster, o Observation) Command {
	if cmd := s.planExpiry(cl, o); cmd != nil {
		return cmd
	}
	if f, ok := s.unfinished(cl.Name); ok {
		if cmd := s.planFailover(cl, f, o); cmd != nil {
			return cmd
		}
	}
	if st, ok := s.staged.Get(cl.Name); ok && st.Epoch != 0 {
		return SettleResults{Cluster: cl.Name, Epoch: st.Epoch, Term: o.Term}
	}
	if cmd := s.planFree(cl, o); cmd != nil {
		return cmd
	}
	if cmd := s.planRuns(cl, o); cmd != nil {
		return cmd
	}
	return s.planMove(cl, o)
}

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

// claim returns how long an executor has to claim its attempt. The time doubles with each attempt
// that passed unclaimed, up to eight times. A healthy executor must be able to claim even where
// every commit is slow.
func (l Limits) claim(unclaimed uint64) time.Duration { return l.Drain / 2 << min(unclaimed, 3) }

// absence returns how long the leader waits for a member when none can do the work. That covers the
// restart of a node and its driver while every commit is slow.
func (l Limits) absence() time.Duration { return 2 * (l.Drain + l.Switch) }

// lapsesPerAttempt times [Limits.Attempts] is how many lost leases a failover forgives. Later ones
// count as failed attempts, so that a member that keeps losing its lease cannot prevent the end (G5).
const lapsesPerAttempt = 8

// interrupted reports whether the executor has claimed this attempt, and no result of its driver has
// ended it.
func (f *Failover) interrupted() bool { return f.ClaimIndex != 0 && (!f.Ended || f.LeaseLost) }

// forgives reports whether the attempt that the leader is about to replace lost only its lease. A call
// that has used up its time also loses its lease, see [State.Overdue], and that is a failure.
func (s *State) forgives(f *Failover, o Observation) bool {
	inTime := o.lasted(f) < o.Limits.Promote                                                           //mutant:hung-promotion-is-forgiven
	return s.format >= 4 && f.interrupted() && inTime && f.Lapsed/lapsesPerAttempt < o.Limits.Attempts //mutant:lapses-without-end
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

// mayGetTurn reports whether a member that has not had its turn at f may still hold a lease. A new
// leader, for example, has not heard from every member yet.
func (s *State) mayGetTurn(f *Failover, o Observation) bool {
	for svc := range s.Members(f.Cluster) {
		if !o.Live[svc.Host] && !o.LeaseExpired[svc.Host] && svc.hasTarget(f.Target) && !slices.Contains(f.NotBegun, svc.Host) {
			return true
		}
	}
	return false
}

// passesOn reports whether an unclaimed attempt goes to another member. It does if the
// executor's driver is broken, or if the executor is late and another member is able. The
// log orders the claim and the next Assign, so one of them loses.
func (s *State) passesOn(cl *Cluster, f *Failover, o Observation) bool {
	if f.ClaimIndex != 0 || f.Ended {
		return false
	}
	if svc, ok := s.services.Get(f.Executor); ok && svc.Broken() != nil {
		return true
	}
	another := slices.ContainsFunc(s.able(cl, f, o), func(v Service) bool {
		return v.Host != f.Executor && (f.mayHavePromoted() || !slices.Contains(f.NotBegun, v.Host))
	})
	return another && o.lasted(f) >= o.Limits.claim(f.Unclaimed)
}

// backoff returns how long to wait after an attempt has ended.
func (l Limits) backoff(attempt uint64) time.Duration {
	return l.Backoff << min(max(attempt, 1)-1, 4)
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

// NoExecutor returns why no member of a cluster can execute a failover to a site, however
// long the failover waits: those that are configured with the site have found storage that
// is not the cluster's. The result is nil if a member can, or could if it returned.
func (s *State) NoExecutor(cluster, target string) *Refusal {
	var reason *Refusal
	for svc := range s.Members(cluster) {
		if !svc.hasTarget(target) {
			continue
		}
		problem := s.Foreign(svc.Host)
		if problem == nil {
			return nil
		}
		reason = refuse(ErrConflict, NoMemberBelongs, target).because(problem)
	}
	return reason
}

// whyNoExecutor returns why no member has executed f in time.
func (s *State) whyNoExecutor(f *Failover, o Observation) *Refusal {
	for svc := range s.Members(f.Cluster) {
		if reason := svc.Broken(); reason != nil && o.Live[svc.Host] && svc.hasTarget(f.Target) {
			return refuse(ErrConflict, NoMemberWorks, f.Target, svc.Host).because(reason)
		}
	}
	return refuse(ErrConflict, NoMemberHasTarget, f.Target)
}

// hasTarget reports whether the service is configured with a site.
func (v *Service) hasTarget(id string) bool {
	return id == DefaultBackendID || slices.Contains(v.Targets, id)
}

// able returns the live members that can execute f, by name. Each is configured with the
// target, has a working driver and sees the cluster's own storage.
func (s *State) able(cl *Cluster, f *Failover, o Observation) (able []Service) {
	for svc := range s.Members(cl.Name) {
		if o.Live[svc.Host] && svc.Broken() == nil && s.Foreign(svc.Host) == nil && svc.hasTarget(f.Target) { //mutant:executor-without-a-driver,foreign-executes
			able = append(able, svc)
		}
	}
	return able
}

// CanExecute reports whether a live member could execute a failover of a cluster to a site.
func (s *State) CanExecute(cluster, target string, live map[string]bool) bool {
	cl, ok := s.clusters.Get(cluster)
	return ok && len(s.able(cl, &Failover{Target: target}, Observation{Live: live})) > 0
}

// executor picks the next member to execute a failover: first the member on the leader's
// node, then each in turn, by name.
func (f *Failover) executor(able []Service, o Observation) string {
	next := slices.IndexFunc(able, func(v Service) bool {
		if f.Executor == "" {
			return v.Node == o.Node
		}
		return v.Host > f.Executor
	})
	return able[max(next, 0)].Host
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

// planMove hands what a lost or broken member owes to a live member that can work:
// operations, a freeze, or the work at old sites.
func (s *State) planMove(cl *Cluster, o Observation) Command {
	move := MoveOperations{Term: o.Term}
	var able []Service
	for svc := range s.Members(cl.Name) {
		lost := o.LeaseExpired[svc.Host] && !svc.Stuck
		switch {
		case o.Live[svc.Host] && svc.CannotWork(cl) == nil: //mutant:operations-move-to-the-broken
			able = append(able, svc)
		case move.From == "" && (lost || svc.givesUp(cl)) && s.owesWork(cl, svc.Host): //mutant:what-the-broken-owe-stays
			move.From, move.Unable = svc.Host, !lost
		}
	}
	if move.From == "" || len(able) == 0 {
		return nil
	}
	move.To = able[0].Host
	if told := slices.IndexFunc(able, func(v Service) bool { return v.Reported.Epoch == cl.Epoch }); told >= 0 {
		move.To = able[told].Host
	}
	return move
}

// owesWork reports whether a member owes anything that [MoveOperations] moves.
func (s *State) owesWork(cl *Cluster, host string) bool {
	_, checks := s.checkOf(host)
	return checks || s.owesFreeze(cl, host) || s.owesAny(host) || len(s.OwedSites(host)) > 0
}

// Overdue reports whether a member has exceeded its time in a failover: it has not
// drained, or its promotion call has not returned. The leader refuses such a member its
// next lease, so the step ends when the current lease expires (G5). Overdue reads only
// the times and the limits of o.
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
