package fsm

import "cmp"

// This file decides what a migration does next, and which data it deletes. A migration takes one of
// two paths. Only a volume that is replicated at its destination has the phase in brackets.
//
//	detached: creating -> lending -> copying -> [replicating] -> switch -> finish
//	attached: creating -> copying -> swapping -> switch -> [replicating] -> finish
//
// For an attached volume, copying only prepares the copy. Nova fills it during swapping.
//
// A problem in any phase cancels the operations and leads to finish. Only after [ReplicaUnconfirmed]
// does a detached volume still switch. Nothing is deleted before finish. [Migration.outcome] decides
// what is, unless the volume itself no longer exists: then finish always discards the unused side.

// migrationTransition is a row of the state table.
type migrationTransition struct {
	from      MigrationPhase
	appliesTo func(*migrationFacts) bool // nil: every migration
	waitUntil func(*migrationFacts) bool // nil: no further wait
	step      migrationStep
}

// migrationTransitions is the state table of a migration before its switch. [Migration.nextStep]
// consults it once the operation of the current phase has ended. The first row that applies decides.
func migrationTransitions() []migrationTransition {
	return []migrationTransition{
		// Members copy a detached volume. Nothing writes to it, so the switch can wait for the replica.
		{MigrationCreating, isDetached, hasFreeSlots, (*Migration).enterLending},
		{MigrationLending, isDetached, sourceIsOpen, (*Migration).enterCopying},
		{MigrationCopying, needsReplicaFirst, nil, (*Migration).enterReplicating},
		{MigrationCopying, isDetached, nil, (*Migration).switchStorage},
		{MigrationReplicating, nil, nil, (*Migration).switchStorage},

		// Nova copies an attached volume. The instance then writes to the copy, so the switch cannot
		// wait. switchStorage enters the replicating phase afterwards.
		{MigrationCreating, isAttached, hasFreeSlots, (*Migration).enterCopying},
		{MigrationCopying, isAttached, serverIsIdle, (*Migration).enterSwapping},
		{MigrationSwapping, isAttached, serverUsesCopy, (*Migration).switchStorage},
	}
}

// migrationOutcome says what happens to the side that the volume does not use when its migration ends.
type migrationOutcome uint8

const (
	deleteSource migrationOutcome = iota
	keepSource
	deleteCopy
	keepCopy
)

// outcome decides which data a finishing migration deletes (G21).
func (mg *Migration) outcome(s *State) migrationOutcome {
	_, sourceLost := s.LostAt(mg.VolumeID)
	switch {
	case mg.Problem == nil:
		// Every phase has succeeded: a member has verified the copy or Nova has reported success, the
		// volume has switched, and a replicated volume has its replica. Without a problem, no path
		// reaches finish before the switch.
		return deleteSource
	case mg.Switched:
		// The volume uses the copy, but Nova's report or the confirmation of the replica is missing.
		return keepSource
	case mg.Connected: //mutant:copy-with-writes-deleted
		// The instance may have written data that only the copy has.
		return keepCopy
	case mg.copyComplete() && sourceLost:
		// The source stayed behind in a failover, so only the copy is reachable.
		return keepCopy
	default:
		return deleteCopy
	}
}

// nextStep returns the step that is due, or nil if the migration must wait. It records a new
// problem in mg, which must be a copy.
func (mg *Migration) nextStep(s *State, slots migrationSlots, now Time) migrationStep {
	if !mg.failed() {
		mg.Problem = cmp.Or(mg.detectProblem(s, now), mg.Problem)
	}

	// When a phase is over, both members must close the volumes before anything else happens.
	sourceOp, sourceBusy := s.Operation(mg.Loan)
	destOp, destBusy := s.Operation(mg.Work)
	phaseOver := mg.Done || mg.Problem != nil
	needsCancel := (sourceBusy && !sourceOp.Job.Cancelled) || (destBusy && !destOp.Job.Cancelled)
	if phaseOver && needsCancel {
		return (*Migration).cancelOperations
	}
	if destBusy || (phaseOver && sourceBusy) {
		return nil
	}

	// No phase follows a failure, or the replicating phase of a volume that has already switched.
	if mg.failed() || (phaseOver && mg.Switched) {
		return (*Migration).finish
	}
	if !mg.clustersReady(s) {
		return nil
	}
	facts := migrationFacts{migration: *mg, state: s, slots: slots, now: now}
	return facts.dueTransition()
}

// migrationFacts is the input of the conditions in the state table.
type migrationFacts struct {
	migration Migration
	state     *State
	slots     migrationSlots
	now       Time
}

// dueTransition looks the migration up in the state table. It returns nil if the migration must wait.
func (f *migrationFacts) dueTransition() migrationStep {
	holds := func(condition func(*migrationFacts) bool) bool { return condition == nil || condition(f) }
	for _, row := range migrationTransitions() {
		if row.from != f.migration.Phase || !holds(row.appliesTo) {
			continue
		}
		if !holds(row.waitUntil) {
			return nil
		}
		return row.step
	}
	return nil
}

func isDetached(f *migrationFacts) bool { return f.migration.Server == "" }

func isAttached(f *migrationFacts) bool { return f.migration.Server != "" }

func needsReplicaFirst(f *migrationFacts) bool {
	dest, _ := f.state.stored(f.migration.CopyID)
	return isDetached(f) && dest.Replicated //mutant:source-deleted-before-the-replica
}

func hasFreeSlots(f *migrationFacts) bool {
	return f.slots.from[f.migration.From.Cluster] < MigrationsAtOnce &&
		f.slots.to[f.migration.To.Cluster] < MigrationsAtOnce
}

// sourceIsOpen holds once the member at the source has reported the size of the open volume.
func sourceIsOpen(f *migrationFacts) bool {
	op, _ := f.state.Operation(f.migration.Loan)
	return op.Job.Total != 0
}

// serverIsIdle holds unless Nova is copying another volume of the same instance.
func serverIsIdle(f *migrationFacts) bool { return !f.slots.servers[f.migration.Server] }

// serverUsesCopy holds once Nova has reported success, or the attachments show it and the report is overdue.
func serverUsesCopy(f *migrationFacts) bool {
	dest, _ := f.state.stored(f.migration.CopyID)
	return f.migration.Done || f.migration.novaReportOverdue(f.state, &dest, f.now)
}

// failed reports whether a problem ends the migration in its current phase. An unconfirmed replica does
// not, because the copy itself is complete: the volume switches, and the source is kept.
func (mg *Migration) failed() bool {
	return mg.Problem != nil && mg.Problem.Reason != ReplicaUnconfirmed
}

// copyComplete reports whether the copy has all data of the source.
func (mg *Migration) copyComplete() bool { return mg.Phase == MigrationReplicating }

// detectProblem returns why a migration cannot continue, or nil.
func (mg *Migration) detectProblem(s *State, now Time) *Refusal {
	// A complete copy no longer needs the source cluster, so the volume survives the loss of that site.
	needsSource := !mg.copyComplete()

	// A state restore or the removal of members may have taken away what the migration needs.
	_, volumeExists := s.volumes.Get(mg.VolumeID)
	dest, _ := s.stored(mg.CopyID)
	copyMissing := !mg.Switched && dest.Uncreated
	memberMissing := !s.hasAnyMember(mg.To.Cluster) || (needsSource && !s.hasAnyMember(mg.From.Cluster))
	if !volumeExists || copyMissing || memberMissing {
		return refuse(ErrConflict, OperationAbandoned)
	}

	// A failover may have promoted older data, which voids the copy. The first two cases are exceptions.
	switch {
	case mg.Phase == MigrationSwapping && mg.Connected: // only Nova knows which side the instance uses
	case mg.copyComplete() && mg.Done: // the replica is complete, too
	case mg.To.failedOver(s): //mutant:copy-survives-a-failover
		return refuse(ErrConflict, MigrationFailedOver)
	case needsSource && mg.From.failedOver(s):
		return refuse(ErrConflict, MigrationFailedOver)
	}
	return mg.serverProblem(s, &dest, now)
}

// clustersReady reports whether both clusters allow the next transition.
func (mg *Migration) clustersReady(s *State) bool {
	_, sourcePromoting := s.promotion(mg.From.Cluster)
	_, destPromoting := s.promotion(mg.To.Cluster)
	switch {
	case mg.Phase == MigrationSwapping:
		// The instance may already use the copy, so a frozen cluster must not delay the switch.
		return !sourcePromoting && !destPromoting
	case mg.copyComplete():
		return !sourcePromoting && s.acceptsOperations(mg.To.Cluster)
	default:
		return s.acceptsOperations(mg.From.Cluster) && s.acceptsOperations(mg.To.Cluster)
	}
}

// acceptsOperations reports whether a cluster can take an operation now.
func (s *State) acceptsOperations(cluster string) bool {
	cl, _ := s.Cluster(cluster)
	return s.serves(&cl) == nil && s.hasAnyMember(cluster)
}

func (s *State) hasAnyMember(cluster string) bool { return s.memberOr(cluster, "") != "" }

// failedOver reports whether the cluster has failed over since the migration began.
func (e MigrationEnd) failedOver(s *State) bool {
	cl, _ := s.Cluster(e.Cluster)
	return cl.SiteEpoch != e.SiteEpoch
}
