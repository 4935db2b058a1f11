package fsm

import (
	"cmp"
	"iter"
	"slices"

	"github.com/lockstep-storage/lockstep/fsm/internal/tree"
)

// A volume is blocked while its own site has a [Divergence] (G26). Like a volume that is out of reach, it is in
// error with all its snapshots, whatever status its record has. Its servers can leave it, and it can be deleted.

// BlockedVolumes yields the divergences that block volumes of a cluster, by volume. It leaves out retained volumes.
func (s *State) BlockedVolumes(cluster string) iter.Seq[Divergence] {
	return func(yield func(Divergence) bool) {
		for d := range tree.Values(s.divergences) {
			v, _ := s.Volume(d.VolumeID)
			if v.Blocked != 0 && v.Site == d.Site && v.ClusterName() == cluster && v.HasTenantData() && !yield(d) {
				return
			}
		}
	}
}

// RefuseBlocked returns an error if a volume is blocked.
func (s *State) RefuseBlocked(volume string) error {
	if why := s.blockReason(volume); why != nil {
		return why
	}
	return nil
}

func (s *State) blockReason(volume string) *Refusal {
	if !s.HasDivergences() {
		return nil
	}
	v, _ := s.Volume(volume)
	if v.Blocked == 0 {
		return nil
	}
	return blockRefusal(&judged{Volume: &v})
}

// RefuseBlockedInput returns an error if an operation would copy the data of a blocked volume elsewhere. Such an
// operation began before the failover, and its member must not repeat it.
func (s *State) RefuseBlockedInput(op Operation) error {
	var inputs []string
	switch {
	case !s.HasDivergences():
	case op.Kind == OpUploadVolume, op.Kind == OpLendVolume, op.BacksUp():
		inputs = []string{op.VolumeID}
	case op.Kind.rules().reads == itsSources:
		inputs = s.sourcesOf(&op)
	case op.Kind == OpCreateSnapshot, op.Kind == OpCreateGroupSnapshot:
		// The snapshot of a blocked volume is closed with it, but would outlast a rollback with torn data.
		inputs = slices.DeleteFunc(s.worksOn(&op), func(id string) bool { return !s.IsReturning(id) })
	}
	for _, id := range inputs {
		if sn, isSnapshot := s.snapshots.Get(id); isSnapshot {
			id = sn.VolumeID
		}
		if err := s.RefuseBlocked(id); err != nil { //mutant:copy-of-a-blocked-volume-continues
			return err
		}
	}
	return nil
}

// hasFormerOwnersDamage reports whether a failover has promoted a damaged replica of a transferred snapshot. The
// damage may be data that the former owner had erased.
func (s *State) hasFormerOwnersDamage(sn *Snapshot, site string) bool {
	if s.changedSnapshots.Len() == 0 || !s.has(blocksVolumes) {
		return false
	}
	finding := ChangedSnapshot{VolumeID: sn.VolumeID, SnapshotID: sn.ID, Site: site}
	_, changed := s.changedSnapshots.Get(finding.key())
	snapshotOwner, _ := s.Owner(sn.ID)
	volumeOwner, _ := s.Owner(sn.VolumeID)
	return changed && (snapshotOwner.Since != 0 || volumeOwner.Since != 0)
}

// forgetIntactCopies records that a former primary no longer keeps the volumes as they were.
func (s *State) forgetIntactCopies(cluster, site string) {
	for _, d := range slices.Collect(tree.Values(s.divergences)) {
		if of, _ := s.clusterOfVolume(d.VolumeID); of == cluster && d.IntactAt == site {
			d.IntactAt = ""
			s.putDivergence(&d)
		}
	}
}

// refuseOverwritingIntact returns an error while a site has the only intact copy of a blocked volume.
func (s *State) refuseOverwritingIntact(cluster, site string) error {
	for d := range s.BlockedVolumes(cluster) {
		if d.IntactAt == site && s.IsReturning(d.VolumeID) && s.has(sharesRollbacks) {
			return s.RefuseBlocked(d.VolumeID) // it ends by itself, and must not be accepted for this
		}
		if d.IntactAt == site { //mutant:reprotect-overwrites-the-intact-copy
			return refuseField(ErrConflict, SiteHasIntactCopy, "backend_id", site, cluster, d.VolumeID)
		}
	}
	return nil
}

// refuseDiscardingIntact is like [State.refuseOverwritingIntact] for the copies that a site has set aside. The log does
// not know of which volumes those are, so each volume counts that a failover has blocked for the state of its replica.
func (s *State) refuseDiscardingIntact(cluster, site string) error {
	if !s.has(keepsIntactCopies) {
		return nil
	}
	for d := range s.BlockedVolumes(cluster) {
		if d.Site != site && d.Causes&^(CauseSuperseded|CauseRollback) != 0 { //mutant:intact-copy-discarded-with-others
			return refuseField(ErrConflict, SiteHasIntactCopy, "backend_id", site, cluster, d.VolumeID)
		}
	}
	return nil
}

// Recipient returns the project that has a blocked volume after [AcceptVolume], given its present one. It is
// empty if the volume may have the data of two projects, and so cannot be accepted.
func (d *Divergence) Recipient(present string) string {
	switch {
	case !d.Causes.Has(CauseTransfer):
		return present
	case d.Mixed: //mutant:mixed-volume-accepted
		return ""
	}
	return d.FormerProjectID //mutant:accepted-for-the-new-owner
}

// AcceptVolume is an operator's consent to use a blocked volume as it is. A transferred volume returns to
// its former owner with its snapshots, even if that exceeds the quota. For a volume that is not blocked, it
// gives up a [StorageTransfer] that has failed. A retained volume stays so, and its points can be copied again.
type AcceptVolume struct {
	ID string `cbor:"1,keyasint"`

	// These are what the operator was shown. The state rejects anything else.
	Causes    []string `cbor:"2,keyasint,omitempty"` // see [DivergenceCauses.Names]
	ProjectID string   `cbor:"3,keyasint,omitempty"` // see [Divergence.Recipient]

	Owner string `cbor:"20,keyasint,omitempty" json:",omitempty" since:"8"` // see [ownersCommand]
}

func (c AcceptVolume) apply(s *State, m Meta) error {
	v, seen, err := s.editVolume(c.ID)
	if err != nil {
		return err
	}
	if st, _ := s.StorageTransfer(v.ID); st.FailedAt != 0 && seen.Blocked == 0 && !v.Retained() {
		return c.giveUpStorageTransfer(s, v)
	}
	d, _ := s.Divergence(v.ID, seen.Site)
	if err := c.check(s, &seen, &d); err != nil {
		return err
	}
	s.divergences.Delete(d.key())
	s.giveUpRollback(v.ID, m)
	if d.Causes.Has(CauseTransfer) {
		s.returnVolume(v, &d, m)
	}
	s.putVolume(v, m)
	return nil
}

func (c AcceptVolume) check(s *State, v *Volume, d *Divergence) error {
	recipient := d.Recipient(v.OwningProject())
	offer, offered := s.transferOf.Get(v.ID)
	switch {
	case v.Retained() && !s.has(protectsPoints):
		return noVolume(v.ID)
	case v.Blocked == 0:
		return refuseField(ErrConflict, VolumeNotBlocked, "volume_id", v.ID)
	case d.Mixed:
		return refuseField(ErrConflict, VolumeOfTwoProjects, "volume_id", v.ID, v.ClusterName())
	case offered: //mutant:accepted-volume-still-on-offer
		return refuseField(ErrConflict, BlockedVolumeOffered, "volume_id", v.ID, offer.ID)
	case !slices.Equal(c.Causes, d.Causes.Names()):
		return refuseField(ErrConflict, BlockNotAsShown, "causes", v.ID, d.Causes.list(), recipient)
	case c.ProjectID != recipient:
		return refuseField(ErrConflict, BlockNotAsShown, "project_id", v.ID, d.Causes.list(), recipient)
	case !d.Causes.Has(CauseTransfer):
		return nil

	// The volume changes hands, so nothing of the present owner may keep a way to it.
	case v.Retained():
		return refuseField(ErrConflict, VolumeHasCondition, "volume_id", v.ID, ConditionRetained)
	case v.GroupID != "":
		return refuseField(ErrConflict, BlockedVolumeInGroup, "volume_id", v.ID, v.GroupID)
	case s.workedOn(v.ID):
		return refuseField(ErrConflict, VolumeBusy, "volume_id", v.ID)
	}
	return cmp.Or(s.refuseUse(v.ID, UseAdminister), s.refuseHeld("volume_id", append(s.VolumeSnapshots(v.ID), v.ID)...))
}

// returnVolume undoes the transfers of a volume that no later owner has written to. The caller stores the volume.
func (s *State) returnVolume(v *Volume, d *Divergence, m Meta) {
	to := owner{d.FormerProjectID, d.FormerUserID}
	for _, id := range s.VolumeSnapshots(v.ID) {
		if s.tookOverSnapshot(id, v, d) { //mutant:snapshots-stay-with-the-new-owner
			s.giveSnapshot(id, to, m)
			s.changeHands(id, to, m)
			s.unlabelSnapshot(id, m)
		}
	}

	// Each project is told, and sees only the name that it has given.
	s.addOwnerNote(noteAbout(v, NoteTakenBack), m)
	s.giveVolume(v, to)
	s.relabel(v, d)
	s.addOwnerNote(noteAbout(v, NoteGivenBack), m)

	s.changeHands(v.ID, to, m)
	s.tellOwner(v, m)
	s.rekey(v, d.FormerKeyID, KeyTransferEnded, m)
	s.noteNewOwner(v)
}

// relabel gives a volume that returns the texts of its former owner, or none if the log lacks those.
func (s *State) relabel(v *Volume, d *Divergence) {
	if !s.has(keepsRestrictions) { //mutant:returned-volume-keeps-its-labels
		return
	}
	former := cmp.Or(d.FormerLabels, &VolumeLabels{})
	v.Name = former.Name
	v.Description = former.Description
	v.Metadata = former.Metadata
	v.ImageMetadata = former.ImageMetadata
}

// unlabelSnapshot removes the texts that a later owner may have given a snapshot.
func (s *State) unlabelSnapshot(id string, m Meta) {
	if !s.has(keepsRestrictions) {
		return
	}
	sn, _ := deref(s.snapshots.Get(id))
	sn.Name = ""
	sn.Description = ""
	sn.Metadata = nil
	s.putSnapshot(&sn, m)
}

// tookOverSnapshot reports whether a later owner of a volume has received or taken a snapshot of the former owner's data.
func (s *State) tookOverSnapshot(id string, v *Volume, d *Divergence) bool {
	sn, _ := s.snapshots.Get(id)
	return sn.ProjectID == v.ProjectID || (sn.ProjectID != d.FormerProjectID && s.createdIn(sn.Index) > d.OfferedIn)
}
