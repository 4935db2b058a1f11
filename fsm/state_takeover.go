package fsm

// planTakeOver returns the command that passes an exclusive driver to a standby, or nil. Several
// members that have not reported their driver's mode become standbys one after the other.
func (s *State) planTakeOver(cl *Cluster, o Observation) Command {
	standby, found := s.bestStandby(cl, o)
	if !found {
		return nil
	}
	cmd := TakeOver{To: standby.Host, Term: o.Term}
	for svc := range s.Members(cl.Name) {
		lost := o.LeaseExpired[svc.Host]
		switch {
		case svc.Stuck:
			return nil
		case svc.IsStandby():
		case lost || s.shouldYield(cl, &svc, &standby):
			cmd.From = svc.Host
			cmd.Unable = !lost
		default:
			return nil
		}
	}
	return cmd
}

// bestStandby picks a live standby. It prefers one whose driver has not failed recently, and then
// one at the site that the driver must reach.
func (s *State) bestStandby(cl *Cluster, o Observation) (best Service, found bool) {
	bestScore := 0
	for svc := range s.Members(cl.Name) {
		if !svc.IsStandby() || !o.Live[svc.Host] || s.Foreign(svc.Host) != nil {
			continue
		}
		if !svc.hasTarget(s.neededSite(cl)) {
			continue
		}

		score := 1
		if svc.Error == "" {
			score += 2
		}
		if s.isAtNeededSite(cl, &svc) {
			score++
		}

		if score > bestScore {
			best = svc
			bestScore = score
		}
	}
	return best, bestScore > 0
}

// shouldYield reports whether a standby is likely to do better than a member that is not lost.
func (s *State) shouldYield(cl *Cluster, svc, standby *Service) bool {
	if standby.Error != "" {
		return false
	}
	if svc.Error != "" || !svc.hasTarget(s.neededSite(cl)) {
		return true
	}

	// Trouble with the storage may be due to the link between the sites. The driver only moves towards
	// the storage, so a failed array cannot make it move back and forth.
	isCloser := s.isAtNeededSite(cl, standby) && !s.isAtNeededSite(cl, svc)
	if svc.Role != RoleActive || !isCloser {
		return false
	}
	if f, ok := s.unfinished(cl.Name); ok {
		return f.Phase == Promoting && f.Executor == svc.Host && f.Ended
	}
	return svc.CannotWork(cl) != nil
}

// neededSite returns the site that a cluster's driver must reach now.
func (s *State) neededSite(cl *Cluster) string {
	if f, ok := s.unfinished(cl.Name); ok {
		return f.Target
	}
	return cl.ActiveBackendID
}

func (s *State) isAtNeededSite(cl *Cluster, svc *Service) bool {
	node, _ := s.Node(svc.Node)
	return node.Site == s.neededSite(cl)
}
