package fsm

// JobsAtOnce is how many backups to one store a member runs concurrently, and how many restores from it.
const JobsAtOnce = MigrationsAtOnce

// MoveJob gives a queued backup or restore to another member. The former member may be alive. That is safe
// because a member commits the start of a job before it writes, and the log refuses one of the two entries.
type MoveJob struct {
	Operation uint64 `cbor:"1,keyasint"`
	To        string `cbor:"2,keyasint"`
	Term      uint64 `cbor:"3,keyasint"`
}

func (c MoveJob) apply(s *State, m Meta) error {
	op, _ := s.Operation(c.Operation)
	to, exists := s.services.Get(c.To)
	if !exists || c.Term != m.Term || to.ClusterName() != op.Cluster || op.Host == c.To {
		return overtaken()
	}
	if !op.isQueuedCopy() { //mutant:running-job-moved
		return overtaken()
	}
	s.dropOperation(&op)
	op.Host = to.Host
	op.Moved = true
	s.putOperation(&op)
	return nil
}

func (op *Operation) copiesBackup() bool { return op.BacksUp() || op.Kind == OpRestoreVolume }

// isQueuedCopy reports whether the operation is a backup or a restore that has neither started nor ended.
func (op *Operation) isQueuedCopy() bool {
	return op.copiesBackup() && op.Job.Epoch == 0 && op.Job.Error == "" && !op.Job.Cancelled
}

// planJobBalance moves one queued job away from a member that is overloaded, or that cannot reach the
// job's store. Each move evens out the load or leaves an outage, so the moves come to an end.
func (s *State) planJobBalance(cl *Cluster, o Observation) Command {
	if s.jobs.Len() == 0 || !s.has(tracksStores) || s.serves(cl) != nil {
		return nil
	}
	load := map[string]int{} // by member
	var queued []*Operation
	s.jobs.Scan(func(_ string, op *Operation) bool {
		if op.Cluster == cl.Name && op.copiesBackup() {
			load[op.Host]++
			if op.isQueuedCopy() {
				queued = append(queued, op)
			}
		}
		return true
	})

	for svc := range s.Members(cl.Name) {
		if !o.Live[svc.Host] || !svc.takesJobs(cl) {
			continue
		}
		for _, op := range queued {
			isOverloaded := load[op.Host] > max(JobsAtOnce, load[svc.Host]+1)
			isCutOff := op.Job.Waits != "" && !s.reachesStoreOf(op.Host, op)
			if (isOverloaded || isCutOff) && s.reachesStoreOf(svc.Host, op) {
				return MoveJob{Operation: op.ID, To: svc.Host, Term: o.Term}
			}
		}
	}
	return nil
}

// takesJobs reports whether a member may relieve another one. A failover disables all members, and its
// restores need them most, so that reason does not count.
func (v *Service) takesJobs(cl *Cluster) bool {
	_, clusterReason := cl.disablesMembers()
	isDisabledAlone := v.Disabled && (clusterReason == "" || v.DisabledReason != clusterReason)
	return v.Reported.Epoch == cl.Epoch && v.CannotWork(cl) == nil && !v.Stuck && !isDisabledAlone
}

// reachesStoreOf reports whether a member has the store of a job, and has reported no outage of it.
func (s *State) reachesStoreOf(host string, op *Operation) bool {
	svc, isMember := s.services.Get(host)
	b, hasBackup := s.backups.Get(op.Job.BackupID)
	if !isMember || !hasBackup || svc.Abilities == nil {
		return false
	}
	store, isConfigured := b.StoreAmong(svc.Abilities.Stores)
	_, isDown := s.StoreOutage(store.Name, host)
	return isConfigured && !isDown
}
