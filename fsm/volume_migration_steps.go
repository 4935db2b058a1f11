package fsm

import "cmp"

// AdvanceMigration takes the next step of a migration. The leader proposes it whenever one is due, so a
// migration depends on no event: it notices a failover, a cancel or a restore by looking.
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

func (s *State) advanceMigration(volume string, m Meta) bool {
	mg, ok := s.Migration(volume)
	if !ok {
		return false
	}
	step := mg.nextStep(s, s.usedMigrationSlots(), m.At)
	if step != nil {
		step(&mg, s, m)
	}
	return step != nil
}

// planMigrations returns the next step of the oldest migration that has one, or nil.
func (s *State) planMigrations(now Time) (cmd Command) {
	var oldest uint64
	taken := s.usedMigrationSlots()
	for mg := range s.Migrations() {
		if (cmd == nil || mg.ID < oldest) && mg.nextStep(s, taken, now) != nil {
			cmd, oldest = AdvanceMigration{VolumeID: mg.VolumeID}, mg.ID
		}
	}
	return cmd
}

// migrationSlots counts the migrations that copy from and to each cluster. Members have as many slots, so no two
// of them wait for each other.
type migrationSlots struct {
	from, to map[string]int
	servers  map[string]bool // Nova copies one volume of a server at a time
}

func (s *State) usedMigrationSlots() (t migrationSlots) {
	if s.migrations.Len() > 0 {
		t = migrationSlots{map[string]int{}, map[string]int{}, map[string]bool{}}
	}
	for mg := range s.Migrations() {
		if mg.Phase != MigrationCreating && mg.Phase != MigrationReplicating {
			t.from[mg.From.Cluster]++
			t.to[mg.To.Cluster]++
			t.servers[mg.Server] = t.servers[mg.Server] || mg.Phase == MigrationSwapping
		}
	}
	return t
}

// nextStep returns the step that is due, or nil. It may note a problem in mg.
func (mg *Migration) nextStep(s *State, taken migrationSlots, now Time) migrationStep {
	loan, lends := s.Operation(mg.Loan)
	work, works := s.Operation(mg.Work)
	if mg.Problem == nil || mg.replicaUnconfirmed() {
		mg.Problem = cmp.Or(mg.detectProblem(s, now), mg.Problem)
	}
	stops := mg.Problem != nil || mg.Done
	switch {
	case stops && (lends && !loan.Job.Cancelled || works && !work.Job.Cancelled):
		return (*Migration).cancelOperations
	case works, stops && lends:
		return nil
	case mg.Problem != nil && !mg.replicaUnconfirmed(), stops && mg.Switched:
		return (*Migration).finish
	case !mg.clustersReady(s):
		return nil
	}
	return mg.nextPhase(s, taken, &loan, now)
}

// nextPhase is next for a migration whose destination owes nothing.
func (mg *Migration) nextPhase(s *State, taken migrationSlots, loan *Operation, now Time) migrationStep {
	switch made, _ := s.stored(mg.CopyID); {
	case mg.Phase == MigrationCreating && max(taken.from[mg.From.Cluster], taken.to[mg.To.Cluster]) >= MigrationsAtOnce,
		mg.Phase == MigrationLending && loan.Job.Total == 0,
		mg.Phase == MigrationCopying && taken.servers[mg.Server],
		mg.Phase == MigrationSwapping && !mg.Done && !mg.novaReportOverdue(s, &made, now):
		return nil
	case mg.Phase == MigrationCreating && mg.Server == "":
		return (*Migration).enterLending
	case mg.Phase == MigrationCreating, mg.Phase == MigrationLending:
		return (*Migration).enterCopying
	case mg.Phase == MigrationCopying && mg.Server != "":
		return (*Migration).enterSwapping
	case mg.Phase == MigrationCopying && made.Replicated: //mutant:source-deleted-before-the-replica
		return (*Migration).enterReplicating
	}
	return (*Migration).switchStorage
}

// clustersReady reports whether the clusters allow the next phase. A server that has changed sides waits for no thaw.
func (mg *Migration) clustersReady(s *State) bool {
	if mg.Phase == MigrationSwapping {
		_, from := s.promotion(mg.From.Cluster)
		_, to := s.promotion(mg.To.Cluster)
		return !from && !to
	}
	_, promotes := s.promotion(mg.From.Cluster)
	return s.acceptsOperations(mg.To.Cluster) && (mg.copyComplete() && !promotes || s.acceptsOperations(mg.From.Cluster))
}

// copyComplete reports whether the copy has all data of the source.
func (mg *Migration) copyComplete() bool { return mg.Phase == MigrationReplicating }

// acceptsOperations reports whether a cluster can take an operation now.
func (s *State) acceptsOperations(cluster string) bool {
	cl, _ := s.Cluster(cluster)
	return s.serves(&cl) == nil && s.memberOr(cluster, "") != ""
}

// failedOver reports whether the cluster has failed over since the migration began.
func (e MigrationEnd) failedOver(s *State) bool {
	cl, _ := s.Cluster(e.Cluster)
	return cl.SiteEpoch != e.SiteEpoch
}

// detectProblem returns why a migration cannot continue, or nil. Once the copy is checked, the source's site no
// longer matters: a volume that was being protected survives the loss of it.
func (mg *Migration) detectProblem(s *State, now Time) *Refusal {
	_, exists := s.volumes.Get(mg.VolumeID)
	made, _ := s.stored(mg.CopyID)
	switch {
	case !exists, s.memberOr(mg.To.Cluster, "") == "", !mg.Switched && made.Uncreated, !mg.copyComplete() && s.memberOr(mg.From.Cluster, "") == "":
		return refuse(ErrConflict, OperationAbandoned)
	case mg.Phase == MigrationSwapping && mg.Connected: // only Nova knows which side its server uses
	case mg.copyComplete() && mg.Done: // both sites have it
	case mg.To.failedOver(s): //mutant:copy-survives-a-failover
		return refuse(ErrConflict, MigrationFailedOver)
	case mg.From.failedOver(s) && !mg.copyComplete():
		return refuse(ErrConflict, MigrationFailedOver)
	}
	return mg.serverProblem(s, &made, now)
}

// replicaUnconfirmed reports whether the copy is whole, and only its replica is in doubt. The volume then
// switches, and keeps its source.
func (mg *Migration) replicaUnconfirmed() bool { return mg.Problem.Reason == ReplicaUnconfirmed }

func (mg *Migration) setPhase(phase MigrationPhase, m Meta) {
	mg.Phase, mg.PhaseAt, mg.Done = phase, m.At, false
}

// startMigrationOperation has a member work for a migration, and returns the operation.
func (s *State) startMigrationOperation(mg *Migration, kind OperationKind, volume string, m Meta) uint64 {
	v, _ := s.stored(volume)
	op := &Operation{Kind: kind, VolumeID: volume, Cluster: v.clusterName(), Host: s.ownerFor(&v, ""), Job: Job{Migration: mg.VolumeID, Bandwidth: mg.Bandwidth}}
	s.oweNth(op, 1, m) // the first of the entry may record the volume's owner
	return op.ID
}

func (mg *Migration) enterLending(s *State, m Meta) {
	mg.setPhase(MigrationLending, m)
	mg.Loan = s.startMigrationOperation(mg, OpLendVolume, mg.VolumeID, m)
	s.putMigration(mg)
}

func (mg *Migration) enterCopying(s *State, m Meta) {
	mg.setPhase(MigrationCopying, m)
	if made, _, err := s.editVolume(mg.CopyID); err == nil {
		made.PreviousStatus, made.Status, made.Copying, made.Partial = made.Status, StatusDownloading, true, true
		s.putVolume(made, m)
	}
	mg.Work = s.startMigrationOperation(mg, OpReceiveVolume, mg.CopyID, m)
	s.putMigration(mg)
}

func (mg *Migration) enterReplicating(s *State, m Meta) {
	mg.setPhase(MigrationReplicating, m)
	at := mg.CopyID
	if mg.Switched {
		at = mg.VolumeID
	}
	mg.Work = s.startMigrationOperation(mg, OpAwaitReplica, at, m)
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

// endMigrationOperation notes how an operation of a migration has ended.
func (s *State) endMigrationOperation(op *Operation, why *Refusal) {
	mg, ok := s.Migration(op.Job.Migration)
	switch {
	case !ok || op.ID != mg.Work && op.ID != mg.Loan || op.Job.Cancelled:
		return
	case mg.To.failedOver(s):
		mg.Problem = cmp.Or(mg.Problem, refuse(ErrConflict, MigrationFailedOver))
	case why == nil && op.ID == mg.Work: //mutant:failed-copy-switches
		mg.Done = true
	default:
		mg.Problem = cmp.Or(mg.Problem, why, refuse(ErrConflict, OperationAbandoned))
	}
	s.putMigration(&mg)
}
