package fsm

import "slices"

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
