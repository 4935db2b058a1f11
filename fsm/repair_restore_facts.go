package fsm

import "slices"

// restoration puts what the present state knows about the storage into the records of a backup.
type restoration struct {
	*State // has the records of the backup already

	now     *State
	m       Meta
	sameLog bool
	doubted tree[string, struct{}] // clusters with a record that only the backup has
}

// restoreUsers takes the records that users have made from a backup, and keeps the facts about
// the storage. The surveys that it asks for find out what neither state knows.
func (s *State) restoreUsers(from *State, m Meta) {
	r := restoration{State: s, now: s.Clone(), m: m, sameLog: from.origin == s.origin, doubted: newTree[string, struct{}]()} //nolint:forbidigo // the copy stays within this entry
	s.restoreRecords(from)
	for _, op := range slices.Collect(values(s.operations)) {
		s.dropOperation(&op)
	}
	r.dropInternalVolumes()
	r.updateRetained()
	r.keepGroups()
	copyOf(s.volumes).Scan(func(_ string, saved *record) bool {
		v := saved.unpack()
		r.keepVolume(&v)
		return true
	})
	for _, sn := range slices.Collect(values(s.snapshots)) {
		r.keepSnapshot(&sn)
	}
	r.keepInternalVolumes()
	r.keepRetained()
	r.reconcileRetainedGroups()
	r.keepGroupSnapshots()
	r.keepTransfers()
	r.keepOperations()
	r.keepVolumeBackups(from)
	r.keepSchedulesAndKeys(from)
	s.restoreInitiators(from)
	r.dropReplacedAttachments()
	s.keepAttachments(r.now.attachments, m)
	r.keepOwners(from)
	s.keepForgotten(r.now, m)
	for _, cl := range slices.Collect(values(s.clusters)) {
		r.survey(&cl, from)
	}
}

// dropReplacedAttachments ends each attachment of the backup whose id another one has now. The
// indexes would keep both, unlike those of a replica that has read a snapshot.
func (r *restoration) dropReplacedAttachments() {
	for is := range values(r.now.attachments) {
		saved, ok := r.attachments.Get(is.ID)
		if ok && (saved.Index != is.Index || saved.VolumeID != is.VolumeID && r.has(migratesVolumes)) {
			_ = DeleteAttachments{VolumeID: saved.VolumeID, ID: saved.ID}.apply(r.State, r.m) // both exist
		}
	}
}

// survey makes the survey of a cluster due.
func (r *restoration) survey(cl *Cluster, from *State) {
	moved := ""
	if _, doubted := r.doubted.Get(cl.Name); doubted && cl.Unadopted {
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
	return r.sameLog && last.Index < created //mutant:forgotten-volume-declared-empty
}

// keepVolume corrects the backup's record of a volume.
func (r *restoration) keepVolume(v *Volume) {
	was := v.facts()
	is, exists := r.now.stored(v.ID)
	r.forgetFailure(v.ID, "")
	switch {
	case exists:
		r.keepPresent(v, &is)
	case r.deleted(v.Index):
		v.loseData()
		r.markRevived(ofVolume, v.ID)
	default:
		r.doubted.Set(v.clusterName(), struct{}{})
		if v.busy() {
			v.giveUp()
		}
	}
	if v.facts() != was {
		r.putVolume(v, r.m)
	}
	if exists && v.GroupID != is.GroupID {
		r.keepMember(v.ID, v.GroupID, is.GroupID)
	}
	if exists {
		r.takeAway(v.ID, owner{is.ProjectID, is.UserID}, is.GroupID, r.m)
	}
}

// giveUp ends the status of an operation that no member will make.
func (v *Volume) giveUp() {
	if v.Status == StatusCreating {
		v.loseData() // unless the survey finds them
		return
	}
	v.Status, v.PreviousStatus, v.Copying = v.PreviousStatus, "", false
	if v.Partial {
		v.Status = StatusError
	}
}

// keepPresent gives the backup's record v what the present one says about the storage.
func (r *restoration) keepPresent(v, is *Volume) {
	if name := r.keepType(is.VolumeType); name != v.VolumeType {
		r.retype(v, name)
		v.Multiattach = is.Multiattach
		r.putVolume(v, r.m)
	}
	if v.followImage(is.ImageMetadata) || v.Partial && !is.Partial {
		v.Bootable = is.Bootable
		r.putVolume(v, r.m)
	}
	r.keepHome(v, is)
	status := v.Status
	v.setFacts(is.facts()) //mutant:restore-believes-the-backup
	if v.busy() && v.Status != status && v.Status.removes() {
		v.giveUp()
	}
	if status.healthy() && (v.Status.healthy() || v.Nominal) && !v.Uncreated && !v.Partial {
		v.Status, v.Nominal = status, false // users and administrators have made it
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
	is, exists := r.now.snapshots.Get(sn.ID)
	switch {
	case exists:
		sn.ProviderID, sn.ProviderLocation, sn.AbsentAt = is.ProviderID, is.ProviderLocation, is.AbsentAt
		sn.Reference, sn.KeyID = is.Reference, is.KeyID
		r.resizeSnapshot(sn, is.Size)
		if was.busy() || !is.Nominal && !is.Status.removes() {
			sn.Status, sn.Nominal = is.Status, is.Nominal
		}
		if f, failed := r.now.failureOf(sn.VolumeID, sn.ID); failed {
			r.putFailure(&f)
		}
	case r.deleted(sn.Index):
		sn.Status, sn.Nominal = StatusError, false
		r.markRevived(ofSnapshot, sn.ID)
	case sn.busy():
		sn.Status, sn.Nominal = StatusError, false
	}
	if sn.Status != was {
		r.putSnapshot(sn, r.m)
	}
	r.snapshots.Set(sn.ID, sn)
}

// keepOperations continues the present operations whose records still announce them. Those of
// the backup have ended: a driver that made such a call again could delete what was written since.
func (r *restoration) keepOperations() {
	for op := range values(r.now.operations) {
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
			r.keepSource(&op)
			op.VolumeType = r.keepType(op.VolumeType)
			r.putOperation(&op)
		}
	}
}

// keepSource adds the snapshot of a revert that is under way, if the backup lacks it. Only that
// snapshot can make the volume whole again.
func (r *restoration) keepSource(op *Operation) {
	sn, exists := deref(r.now.snapshots.Get(op.SnapshotID))
	if _, saved := r.snapshots.Get(op.SnapshotID); exists && !saved {
		sn.GroupSnapshotID, sn.Index = "", r.nextIn(r.snapshotOrder, r.m)
		r.addSnapshot(&sn)
	}
}
