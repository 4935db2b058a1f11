package fsm

// Concerns returns the only cluster for whose members a command can change what they owe or
// may do. It is empty if the command concerns no member, and no [State.Plan]. Call it before the
// command is applied. If only is false, the command may concern every cluster, which is the answer
// for each command that is not named here.
func (s *State) Concerns(cmd Command) (cluster string, only bool) {
	if s.runAwaitsAnother() { // any entry may let it continue //mutant:members-sleep-through-their-turn
		return "", false
	}

	switch c := cmd.(type) {
	case ReportSites: // a storage belongs to one cluster, so others may turn out to be foreign //mutant:sites-concern-one-cluster
		return "", false
	case ReportChecked: // the last one may make all drivers rest
		return "", false
	case SetQuota, AdvanceWebhook, StrikeServerEvents, StrikeNotices, AdvanceAudit, SetServiceDisabled, EditVolume, ReportVerification:
		return "", true
	case EndOperation: // another cluster may come to owe the deletion of its backup
		if op, ok := s.operations.Get(c.Operation); ok && op.Job.Discard {
			return "", false
		}
		return s.clusterOfService(c.Host)
	case ofService:
		return s.clusterOfService(c.service())
	case CreateVolume:
		return s.clusterOfService(c.Volume.Host)
	case ExtendVolume:
		return s.clusterOfVolume(c.ID)
	case DeleteVolume:
		return s.clusterOfVolume(c.ID)
	case RequestFailover:
		return c.Cluster, true
	case SettleResults:
		return c.Cluster, true
	case Assign:
		return s.clusterOfFailover(c.Failover)
	case FinishFailover:
		return s.clusterOfFailover(c.Failover)
	case ofAttempt:
		id, _ := c.attempt()
		return s.clusterOfFailover(id)
	}
	return "", false
}

func (s *State) clusterOfFailover(id string) (string, bool) {
	if f, ok := s.failovers.Get(id); ok {
		return f.Cluster, true
	}
	return "", false
}
