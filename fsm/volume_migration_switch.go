package fsm

import (
	"cmp"
	"slices"
)

// takeStorage gives a record the data of another.
func (v *Volume) takeStorage(of *Volume) {
	v.setFacts(of.facts())
	v.setHome(of.home())
	v.NameID, v.VolumeType, v.Multiattach, v.Reference = cmp.Or(of.NameID, of.ID), of.VolumeType, of.Multiattach, of.Reference
	v.Status, v.PreviousStatus, v.Nominal = StatusAvailable, "", false
	ofDriver := func(kv KeyValue) bool { return kv.Key != metadataReadonly && kv.Key != metadataAttachedMode }
	notes := slices.DeleteFunc(slices.Clone(of.AdminMetadata), func(kv KeyValue) bool { return !ofDriver(kv) })
	v.AdminMetadata = setPairs(slices.DeleteFunc(slices.Clone(v.AdminMetadata), ofDriver), notes)
}

// switchStorage makes the copy the volume.
func (mg *Migration) switchStorage(s *State, m Meta) {
	v, _, _ := s.editVolume(mg.VolumeID)
	other, _, _ := s.editVolume(mg.CopyID)
	was := *v
	v.takeStorage(other)
	other.takeStorage(&was)
	v.MigrationStatus = migrated
	s.swapAttachments(v, other)
	s.replaceVolume(v, m)
	s.replaceVolume(other, m)
	s.clearSuspects(slices.Values(s.SuspectsOf(v.ID)))
	s.restores.Delete(v.ID)
	if o, _ := s.Owner(v.ID); o.Since != 0 {
		s.tellOwner(v, m)
	}
	if s.news != nil && mg.Type != "" {
		s.tell(s.notice(ofVolume, v.ID), "retype")
	}
	mg.Switched, mg.Reserved = true, Usage{}
	switch {
	case mg.Server == "":
	case mg.To.failedOver(s):
		mg.Problem = refuse(ErrConflict, MigrationFailedOver)
	case !mg.Done:
		mg.Problem = refuse(ErrConflict, NovaSilent)
	case v.Replicated:
		mg.enterReplicating(s, m)
		return
	}
	mg.finish(s, m)
}

// finish ends a migration for which no member owes anything. The side that the volume does not use is
// deleted, unless it may have data that the volume lacks.
func (mg *Migration) finish(s *State, m Meta) {
	s.dropMigration(mg.VolumeID)
	s.withdrawEvents(mg.VolumeID, VolumeSwapped)
	for _, a := range s.Attachments(mg.CopyID) {
		if !a.Connected {
			s.dropAttachment(&a)
		}
	}
	v, _, err := s.editVolume(mg.VolumeID)
	if err != nil || mg.Problem == nil {
		s.discard(mg.CopyID, m)
		return
	}
	why := refuse(ErrConflict, MigrationFailed)
	switch _, lost := s.LostAt(v.ID); {
	case mg.Switched:
		why = refuse(ErrConflict, MigrationKeptSource, mg.CopyID)
		s.giveUnusedSideToOwner(mg, v, m)
	case mg.Connected, mg.copyComplete() && lost: //mutant:copy-with-writes-deleted
		why = refuse(ErrConflict, MigrationKeptCopy, mg.CopyID)
		s.giveUnusedSideToOwner(mg, v, m)
	default:
		s.discard(mg.CopyID, m)
	}
	mg.setStatusAfterFailure(s, v)
	s.putVolume(v, m)
	s.noteEnd(&Operation{Kind: OpReceiveVolume, VolumeID: v.ID}, why.because(mg.Problem), m)
}

// setStatusAfterFailure gives the volume of a failed migration its status. A replica that was promoted before it had all
// of Nova's copy only looks whole.
func (mg *Migration) setStatusAfterFailure(s *State, v *Volume) {
	switch {
	case !mg.Switched:
		if v.MigrationStatus = migrationFailed; mg.Server == "" && !v.Uncreated {
			v.Status, v.Nominal = StatusAvailable, false
		}
	case v.Replicated && !v.busy() && mg.To.failedOver(s) && !s.switchWasPlanned(mg.To.Cluster):
		v.Status, v.Partial, v.MigrationStatus = StatusError, true, migrationFailed
	}
}

// giveUnusedSideToOwner makes the other side of a migration an ordinary volume of the same owner, whatever the quota.
func (s *State) giveUnusedSideToOwner(mg *Migration, of *Volume, m Meta) {
	v, _, err := s.editVolume(mg.CopyID)
	if err != nil {
		return
	}
	v.Role, v.MigrationStatus, v.ProjectID, v.UserID = "", "", of.ProjectID, of.UserID
	v.Name, v.Bootable, v.ImageMetadata = "migration-source-"+of.ID, of.Bootable, of.ImageMetadata
	if !mg.Switched {
		v.Name, v.Status, v.Partial, v.Uncreated = "migration-copy-"+of.ID, StatusError, true, false
	}
	s.moveAttachments(s.Attachments(v.ID), v)
	s.replaceVolume(v, m)
	if s.news != nil {
		s.tell(s.notice(ofVolume, v.ID), "create.end")
	}
}
