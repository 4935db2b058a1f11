package fsm

import "slices"

// hasUntriedMember reports whether a member that has not attempted f may still hold a lease. A new
// leader, for example, has not heard from every member yet.
func (s *State) hasUntriedMember(f *Failover, o Observation) bool {
	for svc := range s.Members(f.Cluster) {
		leaseUnknown := !o.Live[svc.Host] && !o.LeaseExpired[svc.Host]
		if leaseUnknown && svc.hasTarget(f.Target) && !slices.Contains(f.NotBegun, svc.Host) {
			return true
		}
	}
	return false
}

// mayAttempt reports whether a member may get an attempt. While nothing can have been promoted, failing
// is harmless, so a member whose driver could not begin is not asked again.
func (f *Failover) mayAttempt(host string) bool {
	return f.mayHavePromoted() || !slices.Contains(f.NotBegun, host)
}

// shouldReassignUnclaimed reports whether an unclaimed attempt goes to another member. It does if the
// executor's driver is broken, or if the executor is late and another member is eligible. The
// log orders the claim and the next Assign, so one of them loses.
func (s *State) shouldReassignUnclaimed(cl *Cluster, f *Failover, o Observation) bool {
	if f.ClaimIndex != 0 || f.Ended {
		return false
	}
	if s.driverProblem(f.Executor) != nil {
		return true
	}
	hasAlternative := slices.ContainsFunc(s.eligibleExecutors(cl, f, o), func(svc Service) bool {
		return svc.Host != f.Executor && f.mayAttempt(svc.Host)
	})
	return hasAlternative && o.stepAge(f) >= o.Limits.claimTimeout(f.Unclaimed)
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

// eligibleExecutors returns the live members that can execute f, sorted by name.
func (s *State) eligibleExecutors(cl *Cluster, f *Failover, o Observation) []Service {
	var eligible []Service
	for svc := range s.Members(cl.Name) {
		driverWorks := svc.Broken() == nil           //mutant:executor-without-a-driver
		seesOwnStorage := s.Foreign(svc.Host) == nil //mutant:foreign-executes
		if o.Live[svc.Host] && driverWorks && seesOwnStorage && svc.hasTarget(f.Target) {
			eligible = append(eligible, svc)
		}
	}
	return eligible
}

// CanExecute reports whether a live member could execute a failover of a cluster to a site,
// if need be after it has taken over as a standby.
func (s *State) CanExecute(cluster, target string, live map[string]bool) bool {
	for svc := range s.Members(cluster) {
		canTakeOver := svc.IsStandby() && live[svc.Host] && svc.Error == "" && s.Foreign(svc.Host) == nil
		if canTakeOver && svc.hasTarget(target) {
			return true
		}
	}
	cl, ok := s.clusters.Get(cluster)
	return ok && len(s.eligibleExecutors(cl, &Failover{Target: target}, Observation{Live: live})) > 0
}

// nextExecutor picks the next member to execute a failover: first the member on the leader's
// node, then each in turn, by name.
func (f *Failover) nextExecutor(eligible []Service, o Observation) string {
	next := slices.IndexFunc(eligible, func(v Service) bool {
		if f.Executor == "" {
			return v.Node == o.Node
		}
		return v.Host > f.Executor
	})
	return eligible[max(next, 0)].Host // without a match, start over with the first
}
