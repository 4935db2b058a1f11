package fsm

import (
	"slices"

	"github.com/lockstep-storage/lockstep/fsm/internal/tree"
)

// restoration puts what the present state knows about the storage into the records of a backup.
type restoration struct {
	*State // has the records of the backup already

	now               *State // the present state, as it was before the restore
	m                 Meta
	sameLog           bool                       // the backup was taken from this log
	continues         bool                       // the log has every change since the backup
	isBranch          bool                       // the backup has changes that this log has lost
	uncertainClusters tree.Map[string, struct{}] // clusters with a record that only the backup has
}

// restoreUserRecords takes the records that users have made from a backup, and keeps the facts about
// the storage. The surveys that it asks for find out what neither state knows.
func (s *State) restoreUserRecords(from *State, m Meta) {
	r := restoration{
		State:             s,
		now:               s.Clone(), //nolint:forbidigo // the copy stays within this entry
		m:                 m,
		sameLog:           from.origin == s.origin,
		continues:         s.has(keepsNewer) && from.origin == s.origin && from.Lineage() == s.Lineage(),
		isBranch:          s.has(keepsNewer) && from.Lineage() > s.Lineage(),
		uncertainClusters: tree.New[string, struct{}](),
	}

	// Take the backup's records, without its operations and its outdated internal volumes.
	s.restoreRecords(from)
	for _, op := range slices.Collect(tree.Values(s.operations)) {
		s.dropOperation(&op)
	}
	r.dropInternalVolumes()
	r.dropOutdatedDisks()
	if s.has(keepsNewer) {
		r.keepNewerRecords()
	}

	// Correct each record by what the present state knows about the storage.
	r.updateRetained()
	r.keepGroups()
	tree.Copy(s.volumes).Scan(func(_ string, saved *record) bool {
		v := saved.unpack()
		r.keepVolume(&v)
		return true
	})
	for _, sn := range slices.Collect(tree.Values(s.snapshots)) {
		r.keepSnapshot(&sn)
	}

	// Carry over the present records that a restore must not lose or roll back.
	r.keepInternalVolumes()
	r.keepDisks()
	r.keepRetained()
	r.reconcileRetainedGroups()
	r.keepGroupSnapshots()
	r.keepTransfers()
	r.keepOperations()
	r.keepVolumeBackups(from)
	r.keepSchedulesAndKeys(from)
	s.restoreInitiators(from)
	r.dropReplacedAttachments()
	if s.has(keepsNewer) && r.sameLog && !r.isBranch {
		r.dropEndedAttachments()
	}
	s.keepAttachments(r.now.attachments, m)
	r.keepDivergences(from)
	r.keepOwners(from)
	r.keepRestrictions()
	s.keepForgotten(r.now, m)

	// Ask the storage about all that neither state knows.
	for _, cl := range slices.Collect(tree.Values(s.clusters)) {
		r.requestSurvey(&cl, from)
	}
}

// dropReplacedAttachments ends each attachment of the backup whose id another one has now. The
// indexes would keep both, unlike those of a replica that has read a snapshot.
func (r *restoration) dropReplacedAttachments() {
	for present := range tree.Values(r.now.attachments) {
		saved, ok := r.attachments.Get(present.ID)
		if !ok {
			continue
		}
		volumeDiffers := saved.VolumeID != present.VolumeID && r.has(migratesVolumes)
		if saved.Index != present.Index || volumeDiffers {
			_ = DeleteAttachments{VolumeID: saved.VolumeID, ID: saved.ID}.apply(r.State, r.m) // both exist
		}
	}
}

// keepDivergences takes the backup's divergences of the volumes that the present state knows nothing about.
func (r *restoration) keepDivergences(from *State) {
	for saved := range tree.Values(from.divergences) {
		_, isPresent := r.now.volumes.Get(saved.VolumeID)
		if _, isKnown := r.Divergence(saved.VolumeID, saved.Site); isPresent || isKnown {
			continue
		}

		// The backup does not tell what has happened since.
		saved.Index = r.m.Index
		saved.IntactAt = ""
		if v, _ := from.Volume(saved.VolumeID); v.Blocked == 0 {
			saved.Mixed = saved.Causes.Has(CauseTransfer)
		}
		r.putDivergence(&saved) //mutant:restore-unblocks-a-volume
	}
}

// requestSurvey makes the survey of a cluster due.
func (r *restoration) requestSurvey(cl *Cluster, from *State) {
	moved := ""
	if _, uncertain := r.uncertainClusters.Get(cl.Name); uncertain && cl.Unadopted {
		was, _ := from.Cluster(cl.Name)
		moved = was.ActiveBackendID
	}
	r.askSurvey(cl, moved, r.m.Index) //mutant:restore-without-a-survey
	r.putCluster(cl, r.m)
}

// deleted reports whether a user must have deleted a record that the present state lacks. After
// a recovery or in another log, the record may only be forgotten.
func (r *restoration) deleted(place uint64) bool {
	created := r.createdIn(place)
	last, _ := r.now.Recovered()
	return r.sameLog && !r.isBranch && last.Index < created //mutant:forgotten-volume-declared-empty
}

// keepVolume corrects the backup's record of a volume.
func (r *restoration) keepVolume(v *Volume) {
	savedFacts := v.facts()
	present, exists := r.now.stored(v.ID)
	r.forgetFailure(v.ID, "")

	switch {
	case exists:
		r.keepStorageFacts(v, &present)
	case r.deleted(v.Index):
		v.markDataLost()
		r.markRevived(ofVolume, v.ID)
	default: // only a survey can tell whether the storage has the volume
		r.uncertainClusters.Set(v.ClusterName(), struct{}{})
		if v.busy() {
			v.abandonOperationStatus()
		}
	}

	if v.facts() != savedFacts {
		r.putVolume(v, r.m)
	}

	if !exists {
		if !r.continues { // the log may lack a transfer or an attachment of it
			r.doubtVolume(v, true)
		}
		return
	}

	// A restore undoes neither a change of a stored group nor a transfer.
	if v.GroupID != present.GroupID {
		r.keepGroupMembership(v.ID, v.GroupID, present.GroupID)
	}
	r.takeAway(v.ID, owner{present.ProjectID, present.UserID}, present.GroupID, r.m)

	// The storage needs no transfer to the owner that it has now.
	r.storageTransfers.Delete(v.ID)
	if pending, isPending := r.now.StorageTransfer(v.ID); isPending {
		r.putStorageTransfer(&pending)
	}
}

// abandonOperationStatus ends the status of an operation that no member will make.
func (v *Volume) abandonOperationStatus() {
	if v.Status == StatusCreating {
		v.markDataLost() // unless the survey finds the data
		return
	}
	v.Status = v.PreviousStatus
	v.PreviousStatus = ""
	v.Copying = false
	if v.Partial {
		v.Status = StatusError
	}
}

// keepStorageFacts gives the backup's record v what the present one says about the storage.
func (r *restoration) keepStorageFacts(v, present *Volume) {
	// A retype, a reimage and a migration have changed the storage, so the restore keeps their effects.
	if name := r.keepType(present.VolumeType); name != v.VolumeType {
		r.retype(v, name)
		v.Multiattach = present.Multiattach
		r.putVolume(v, r.m)
	}
	imageChanged := v.followImage(present.ImageMetadata)
	copyFinished := v.Partial && !present.Partial
	if imageChanged || copyFinished {
		v.Bootable = present.Bootable
		r.putVolume(v, r.m)
	}
	r.keepHome(v, present)

	// Take the present facts, but call off a removal that has begun since the backup.
	savedStatus := v.Status
	v.setFacts(present.facts()) //mutant:restore-believes-the-backup
	if v.busy() && v.Status != savedStatus && v.Status.removes() {
		v.abandonOperationStatus()
	}

	// If only users and administrators have changed the status since, the backup's status returns.
	dataIsIntact := (v.Status.healthy() || v.Nominal) && !v.Uncreated && !v.Partial
	followsServers := r.continues && v.Status.healthy() // the restore keeps the present attachments
	if savedStatus.healthy() && dataIsIntact && !followsServers {
		v.Status = savedStatus
		v.Nominal = false
	}
	if f, failed := r.now.failureOf(v.ID, ""); failed {
		r.putFailure(&f)
	}
}

// keepType returns the name that a present volume type has after the restore. It adds the type
// if the backup lacks it, because the storage treats the volume according to it.
func (r *restoration) keepType(name string) string {
	t, exists := r.now.VolumeType(name)
	if renamed, ok := deref(r.volumeTypes.Get(t.ID)); ok {
		if renamed.Encryption != t.Encryption {
			renamed.Encryption = t.Encryption
			r.volumeTypes.Set(t.ID, &renamed)
		}
		return renamed.Name
	}
	if _, taken := r.VolumeType(name); exists && !taken {
		r.volumeTypes.Set(t.ID, &t)
	}
	return name
}

// keepSnapshot corrects the backup's record of a snapshot.
func (r *restoration) keepSnapshot(sn *Snapshot) {
	was := sn.Status
	r.forgetFailure(sn.VolumeID, sn.ID)

	present, exists := r.now.snapshots.Get(sn.ID)
	switch {
	case exists:
		sn.ProviderID = present.ProviderID
		sn.ProviderLocation = present.ProviderLocation
		sn.AbsentAt = present.AbsentAt
		sn.Reference = present.Reference
		sn.KeyID = present.KeyID
		r.resizeSnapshot(sn, present.Size)
		statusIsFact := !present.Nominal && !present.Status.removes() // no administrator or deletion has set it
		if was.busy() || statusIsFact {
			sn.Status = present.Status
			sn.Nominal = present.Nominal
		}
		if f, failed := r.now.failureOf(sn.VolumeID, sn.ID); failed {
			r.putFailure(&f)
		}
	case r.deleted(sn.Index):
		sn.Status = StatusError
		sn.Nominal = false
		r.markRevived(ofSnapshot, sn.ID)
	case sn.busy():
		sn.Status = StatusError
		sn.Nominal = false
	}

	if sn.Status != was {
		r.putSnapshot(sn, r.m)
	}
	r.snapshots.Set(sn.ID, sn)
}

// keepOperations continues the present operations whose records still announce them. Those of
// the backup have ended: a driver that made such a call again could delete what was written since.
func (r *restoration) keepOperations() {
	for op := range tree.Values(r.now.operations) {
		var owed bool
		switch op.Kind.rules().on {
		case aVolume:
			v, _ := r.stored(op.VolumeID)
			owed = v.busy()
		case aSnapshot:
			sn, ok := r.snapshots.Get(op.SnapshotID)
			owed = ok && sn.busy()
		case aGroup:
			_, owed = r.groups.Get(op.GroupID) // it has its present status
		case aGroupSnapshot:
			_, owed = r.groupSnapshots.Get(op.GroupSnapshotID)
		case aBackup:
			owed = true
		case theStorage:
			_, owed = r.volumes.Get(op.VolumeID)
		}

		if owed {
			r.keepRevertSnapshot(&op)
			op.VolumeType = r.keepType(op.VolumeType)
			r.putOperation(&op)
		}
	}
}

// keepRevertSnapshot adds the snapshot of a revert that is under way, if the backup lacks it. Only that
// snapshot can make the volume whole again.
func (r *restoration) keepRevertSnapshot(op *Operation) {
	sn, exists := deref(r.now.snapshots.Get(op.SnapshotID))
	if _, saved := r.snapshots.Get(op.SnapshotID); exists && !saved {
		sn.GroupSnapshotID = ""
		sn.Index = r.nextIn(r.snapshotOrder, r.m)
		r.addSnapshot(&sn)
	}
}
