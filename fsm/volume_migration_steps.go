package fsm

import "cmp"

// AdvanceMigration takes the next step of a migration. The leader proposes it whenever one is due, so a
// migration depends on no event: the state itself shows a failover, a cancellation or a restore.
type AdvanceMigration struct {
	VolumeID string `cbor:"1,keyasint"`
}

func (c AdvanceMigration) apply(s *State, m Meta) error {
	if !s.advanceMigration(c.VolumeID, m) {
		return overtaken()
	}
	return nil
}

// migrationStep changes a copy of a migration's record, and stores or drops it.
type migrationStep func(*Migration, *State, Meta)

// advanceMigration takes the step that is due, and reports whether there was one.
func (s *State) advanceMigration(volume string, m Meta) bool {
	mg, ok := s.Migration(volume)
	if !ok {
		return false
	}
	step := mg.nextStep(s, s.usedMigrationSlots(), m.At)
	if step == nil {
		return false
	}
	step(&mg, s, m)
	return true
}

// planMigrations returns the next step of the oldest migration that has one, or nil.
func (s *State) planMigrations(now Time) (cmd Command) {
	var oldest uint64
	slots := s.usedMigrationSlots()
	for mg := range s.Migrations() {
		if (cmd == nil || mg.ID < oldest) && mg.nextStep(s, slots, now) != nil {
			cmd = AdvanceMigration{VolumeID: mg.VolumeID}
			oldest = mg.ID
		}
	}
	return cmd
}

// migrationSlots counts the migrations that copy from and to each cluster. Each member has
// [MigrationsAtOnce] slots for either direction, so two members never wait for each other.
type migrationSlots struct {
	from, to map[string]int  // by cluster
	servers  map[string]bool // instances for which Nova is copying; it copies one volume at a time
}

func (s *State) usedMigrationSlots() migrationSlots {
	if s.migrations.Len() == 0 {
		return migrationSlots{} // the leader plans after every entry, so avoid the allocations
	}
	slots := migrationSlots{from: map[string]int{}, to: map[string]int{}, servers: map[string]bool{}}
	for mg := range s.Migrations() {
		if mg.Phase == MigrationCreating || mg.Phase == MigrationReplicating {
			continue
		}
		slots.from[mg.From.Cluster]++
		slots.to[mg.To.Cluster]++
		if mg.Phase == MigrationSwapping {
			slots.servers[mg.Server] = true
		}
	}
	return slots
}

func (mg *Migration) setPhase(phase MigrationPhase, m Meta) {
	mg.Phase = phase
	mg.PhaseAt = m.At
	mg.Done = false
}

// startMigrationOperation assigns an operation to a member of the volume's cluster, and returns its id.
func (s *State) startMigrationOperation(mg *Migration, kind OperationKind, volume string, m Meta) uint64 {
	v, _ := s.stored(volume)
	op := &Operation{
		Kind:     kind,
		VolumeID: volume,
		Cluster:  v.ClusterName(),
		Host:     s.ownerFor(&v, ""),
		Job:      Job{Migration: mg.VolumeID, Bandwidth: mg.Bandwidth},
	}
	s.oweNth(op, 1, m) // the entry's first operation id is reserved for recording the volume's owner
	return op.ID
}

// enterLending has a member open the source for reading. The source stays open during the copying phase.
func (mg *Migration) enterLending(s *State, m Meta) {
	mg.setPhase(MigrationLending, m)
	mg.Loan = s.startMigrationOperation(mg, OpLendVolume, mg.VolumeID, m)
	s.putMigration(mg)
}

// enterCopying has a member at the destination fill and verify the copy. For an attached volume,
// the member only prepares the copy for Nova.
func (mg *Migration) enterCopying(s *State, m Meta) {
	mg.setPhase(MigrationCopying, m)
	if dest, _, err := s.editVolume(mg.CopyID); err == nil {
		dest.PreviousStatus = dest.Status
		dest.Status = StatusDownloading
		dest.Copying = true
		dest.Partial = true
		s.putVolume(dest, m)
	}
	mg.Work = s.startMigrationOperation(mg, OpReceiveVolume, mg.CopyID, m)
	s.putMigration(mg)
}

// enterSwapping asks Nova to copy an attached volume. Nova answers with [CompleteMigration].
func (mg *Migration) enterSwapping(s *State, m Meta) {
	mg.setPhase(MigrationSwapping, m)
	s.oweNova(ServerEvent{Name: VolumeSwapped, Server: mg.Server, VolumeID: mg.VolumeID, CopyID: mg.CopyID}, m)
	s.putMigration(mg)
}

// enterReplicating has a member wait until the replica at any one target has all data of the copy. The
// member reports [ReplicaUnconfirmed] if its driver cannot tell, or if the wait times out.
func (mg *Migration) enterReplicating(s *State, m Meta) {
	mg.setPhase(MigrationReplicating, m)
	destID := mg.CopyID
	if mg.Switched {
		destID = mg.VolumeID
	}
	mg.Work = s.startMigrationOperation(mg, OpAwaitReplica, destID, m)
	s.putMigration(mg)
}

// cancelOperations has the members close what they have open.
func (mg *Migration) cancelOperations(s *State, _ Meta) {
	mg.editJobs(s, func(j *Job) { j.Cancelled = true })
}

// editJobs changes the jobs at both ends, and stores the migration.
func (mg *Migration) editJobs(s *State, change func(*Job)) {
	for _, id := range [...]uint64{mg.Loan, mg.Work} {
		if op, ok := s.Operation(id); ok {
			change(&op.Job)
			s.replaceOperation(&op)
		}
	}
	s.putMigration(mg)
}

// endMigrationOperation records the result of an operation. The leader then plans the next step.
func (s *State) endMigrationOperation(op *Operation, failure *Refusal) {
	mg, ok := s.Migration(op.Job.Migration)
	isCurrent := op.ID == mg.Work || op.ID == mg.Loan
	if !ok || !isCurrent || op.Job.Cancelled {
		return
	}
	switch {
	case mg.To.failedOver(s):
		mg.Problem = cmp.Or(mg.Problem, refuse(ErrConflict, MigrationFailedOver))
	case failure == nil && op.ID == mg.Work: //mutant:failed-copy-switches
		mg.Done = true
	default: // the operation has failed, or the source was closed too early
		mg.Problem = cmp.Or(mg.Problem, failure, refuse(ErrConflict, OperationAbandoned))
	}
	s.putMigration(&mg)
}

// steerMigration is [SteerJob] for a migration.
func (c SteerJob) steerMigration(s *State, mg Migration) error {
	if c.Cancel {
		if mg.Connected && !mg.Switched {
			return refuseField(ErrConflict, NovaIsCopying, "job", mg.ID, mg.VolumeID)
		}
		mg.Problem = cmp.Or(mg.Problem, refuse(ErrConflict, MigrationCancelled))
	}
	if c.Bandwidth != nil {
		mg.Bandwidth = *c.Bandwidth
	}
	mg.editJobs(s, func(j *Job) { j.Bandwidth = mg.Bandwidth })
	return nil
}
