package fsm

import (
	"cmp"
	"slices"
)

// switchStorage makes the volume use the copy's storage. The two records exchange their storage
// fields, so the record with the id CopyID describes the source from now on.
func (mg *Migration) switchStorage(s *State, m Meta) {
	v, _, _ := s.editVolume(mg.VolumeID)
	other, _, _ := s.editVolume(mg.CopyID)
	source := *v
	s.retireKey(v, KeyDataReplaced, m.At)
	v.takeStorage(other)
	other.takeStorage(&source)
	s.passSchedules(&source, v)
	s.setCreationZone(v, s.creationZone(&source))
	if v.ClusterName() != source.ClusterName() || !source.Replicated {
		s.skipFailoverMessages(v, m.At)
	}
	v.MigrationStatus = migrated
	s.swapAttachments(v, other)
	s.replaceVolume(v, m)
	s.replaceVolume(other, m)

	// Findings, verifications and the last restore concern the replicas of the old storage.
	s.clearSuspects(slices.Values(s.SuspectsOf(v.ID)))
	s.restartVerification(v.ID, m)
	s.restores.Delete(v.ID)
	s.swapDivergences(v.ID, other.ID)

	// Record the owner at the new storage, and notify billing of a new type.
	if owner, _ := s.Owner(v.ID); owner.Since != 0 {
		s.tellOwner(v, m)
	}
	if s.pendingNotices != nil && mg.Type != "" {
		s.postNotice(s.notice(ofVolume, v.ID), "retype")
	}
	mg.Switched = true
	mg.Reserved = Usage{} // the volume itself now counts towards the new type's quota

	// An attached volume had to switch as soon as its instance did, so its checks come only now.
	// A problem keeps the source.
	if mg.Server != "" {
		switch {
		case mg.To.failedOver(s):
			mg.Problem = refuse(ErrConflict, MigrationFailedOver)
		case !mg.Done:
			mg.Problem = refuse(ErrConflict, NovaSilent)
		case v.Replicated:
			mg.enterReplicating(s, m)
			return
		}
	}
	mg.finish(s, m)
}

// takeStorage points a record at the storage of another record.
func (v *Volume) takeStorage(from *Volume) {
	v.setFacts(from.facts())
	v.setDataLocation(from.dataLocation())
	v.NameID = cmp.Or(from.NameID, from.ID)
	v.VolumeType = from.VolumeType
	v.Multiattach = from.Multiattach
	v.Reference = from.Reference
	v.Status = StatusAvailable
	v.PreviousStatus = ""
	v.Nominal = false

	// The access mode stays with the volume. All other admin metadata belong to the driver.
	isAccessMode := func(kv KeyValue) bool { return kv.Key == metadataReadonly || kv.Key == metadataAttachedMode }
	accessMode := slices.DeleteFunc(slices.Clone(v.AdminMetadata), func(kv KeyValue) bool { return !isAccessMode(kv) })
	driverMetadata := slices.DeleteFunc(slices.Clone(from.AdminMetadata), isAccessMode)
	v.AdminMetadata = setPairs(accessMode, driverMetadata)
}

// finish ends a migration that has no operation left, and carries out its [Migration.outcome].
// A discarded side is deleted from the storage later, once nothing uses it and its cluster can
// work on it: see [State.mayDeleteRemains].
func (mg *Migration) finish(s *State, m Meta) {
	unusedSide := mg.CopyID // the source after the switch, the copy before it
	s.dropMigration(mg.VolumeID)
	s.withdrawEvents(mg.VolumeID, VolumeSwapped)
	for _, a := range s.Attachments(unusedSide) {
		if !a.Connected {
			s.dropAttachment(&a)
		}
	}
	v, _, err := s.editVolume(mg.VolumeID)
	if err != nil { // the volume no longer exists
		s.discard(unusedSide, m)
		return
	}

	// The migration has waited for the replica at only one target, and with a problem for none.
	if mg.Switched && (mg.Problem != nil || len(s.BackendIDs(v.ClusterName())) > 2) {
		s.noteChange(v, CauseFirstCopy, m)
	}

	var failure *Refusal
	switch mg.outcome(s) {
	case deleteSource:
		s.discard(unusedSide, m)
		return
	case keepSource:
		s.giveUnusedSideToOwner(mg, v, m)
		failure = refuse(ErrConflict, MigrationKeptSource, unusedSide)
	case keepCopy:
		s.giveUnusedSideToOwner(mg, v, m)
		failure = refuse(ErrConflict, MigrationKeptCopy, unusedSide)
	case deleteCopy:
		s.discard(unusedSide, m)
		failure = refuse(ErrConflict, MigrationFailed)
	}

	// Tell the user what went wrong, and which volume was kept.
	mg.setStatusAfterFailure(s, v)
	s.putVolume(v, m)
	s.noteEnd(&Operation{Kind: OpReceiveVolume, VolumeID: v.ID}, failure.because(mg.Problem), m)
}

// setStatusAfterFailure sets the status of a volume whose migration ends with a problem.
func (mg *Migration) setStatusAfterFailure(s *State, v *Volume) {
	if !mg.Switched {
		v.MigrationStatus = migrationFailed
		if mg.Server == "" && !v.Uncreated {
			v.Status = StatusAvailable
			v.Nominal = false
		}
		return
	}

	// A forced failover may have promoted the replica before all of Nova's copy had reached it.
	forcedFailover := mg.To.failedOver(s) && !s.switchWasPlanned(mg.To.Cluster)
	if forcedFailover && v.Replicated && !v.busy() {
		v.Status = StatusError
		v.Partial = true
		v.MigrationStatus = migrationFailed
	}
}

// giveUnusedSideToOwner turns the side that v does not use into an ordinary volume of the same
// owner, even if that exceeds the quota.
func (s *State) giveUnusedSideToOwner(mg *Migration, v *Volume, m Meta) {
	kept, _, err := s.editVolume(mg.CopyID)
	if err != nil {
		return
	}

	kept.Role = ""
	kept.MigrationStatus = ""
	kept.ProjectID = v.ProjectID
	kept.UserID = v.UserID
	kept.Bootable = v.Bootable
	kept.ImageMetadata = v.ImageMetadata

	if mg.Switched {
		kept.Name = "migration-source-" + v.ID
	} else { // the copy may be incomplete
		kept.Name = "migration-copy-" + v.ID
		kept.Status = StatusError
		kept.Partial = true
		kept.Uncreated = false
	}

	s.moveAttachments(s.Attachments(kept.ID), kept) // updates their project
	s.replaceVolume(kept, m)
	if s.pendingNotices != nil {
		s.postNotice(s.notice(ofVolume, kept.ID), "create.end")
	}
}

// abandonMigrations ends all migrations of a state that lacks the end of its log.
func (s *State) abandonMigrations(m Meta) {
	for _, mg := range slices.Collect(s.Migrations()) {
		if op, ok := s.Operation(mg.Work); ok {
			s.abandonOperation(&op, m)
		}
		mg.Problem = refuse(ErrConflict, OperationAbandoned)
		// The lost entries may include the switch, so the copy may have newer data and must be kept.
		mg.Connected = true //mutant:recovery-deletes-the-copy
		mg.finish(s, m)
	}
}
