package fsm

import (
	"iter"
	"slices"
	"strings"

	"github.com/lockstep-storage/lockstep/fsm/internal/tree"
)

// A forced failover takes a volume's data back in time, and leaves its record at the present. That is only a
// loss of recent writes, unless an operation has changed what the data mean. So the entry that ends such an
// operation records a [Divergence] for each other site, and a member confirms the replica once it has the change.
// A volume whose own site has a divergence is blocked (G26): see volume_blocked.go.

// Divergence says that the copy of a volume at one site may not be what the volume's record describes.
type Divergence struct {
	VolumeID string           `cbor:"1,keyasint"`
	Site     string           `cbor:"2,keyasint"`
	Causes   DivergenceCauses `cbor:"3,keyasint,omitempty"`
	Index    uint64           `cbor:"4,keyasint,omitempty"` // log index of the last change

	// With [CauseOffer] or [CauseTransfer], the copy may have data that this owner has erased.
	FormerProjectID string `cbor:"5,keyasint,omitempty"`
	FormerUserID    string `cbor:"6,keyasint,omitempty"`
	FormerKeyID     string `cbor:"7,keyasint,omitempty"`
	OfferedIn       uint64 `cbor:"10,keyasint,omitempty"` // log index of that owner's offer

	// Mixed says that a later owner has had write access, so the copy may have the data of either.
	Mixed bool `cbor:"8,keyasint,omitempty"`

	// IntactAt is the former primary of a blocked volume, while that site keeps the volume as it was before the failover.
	IntactAt string `cbor:"9,keyasint,omitempty"`

	FormerLabels *VolumeLabels `cbor:"20,keyasint,omitempty" json:",omitempty" since:"8"` // at that offer
}

// VolumeLabels are the texts that an owner gives a volume.
type VolumeLabels struct {
	Name          string     `cbor:"1,keyasint,omitempty"`
	Description   string     `cbor:"2,keyasint,omitempty"`
	Metadata      []KeyValue `cbor:"3,keyasint,omitempty"`
	ImageMetadata []Property `cbor:"4,keyasint,omitempty"`
}

// DivergenceCauses is a set of the reasons for a [Divergence].
type DivergenceCauses uint16

// The causes. Values are stored: append only.
const (
	CauseTransfer   DivergenceCauses = 1 << iota // another project has accepted the volume
	CauseOffer                                   // a transfer waits to be accepted
	CauseDamage                                  // a drill or the verification has found the replica faulty
	CauseRestore                                 // a backup has overwritten the volume
	CauseReimage                                 // an image has
	CauseRevert                                  // a snapshot or a recovery point has
	CauseNewKey                                  // one of these three has also replaced the encryption key
	CauseFirstCopy                               // the storage may promote a part of the volume's first data
	CauseRollback                                // the volume has yet to return to a recovery point
	CauseSuperseded                              // a rescue has replaced the volume
)

// Has reports whether the set has one of some causes.
func (c DivergenceCauses) Has(some DivergenceCauses) bool { return c&some != 0 }

// Names returns the names that the API has for the causes.
func (c DivergenceCauses) Names() []string {
	var names []string
	for bit, name := range [...]string{"transfer", "offer", "damage", "restore", "reimage", "revert", "new_key", "first_copy", "rollback", "superseded"} {
		if c.Has(1 << bit) {
			names = append(names, name)
		}
	}
	return names
}

func (c DivergenceCauses) list() string { return strings.Join(c.Names(), ",") }

func (d *Divergence) key() string { return tree.ChildKey(d.VolumeID, d.Site) }

type divergenceTable struct {
	divergences tree.Map[string, *Divergence] // volume id/backend id
}

func (t *divergenceTable) copyFrom(s *State) { t.divergences = tree.Copy(s.divergences) }

func (t *divergenceTable) sections(*State) []section {
	return []section{sectionOf(80, t.divergences, t.putDivergence)}
}

// putDivergence stores a record, or deletes it if no cause is left.
func (t *divergenceTable) putDivergence(d *Divergence) {
	if d.Causes == 0 {
		t.divergences.Delete(d.key())
		return
	}
	t.divergences.Set(d.key(), d)
}

// Divergence returns why the copy of a volume at a site cannot be trusted, if there is a reason.
func (s *State) Divergence(volume, site string) (Divergence, bool) {
	if s.divergences.Len() == 0 { // spares each reader of a volume the key
		return Divergence{}, false
	}
	return deref(s.divergences.Get(tree.ChildKey(volume, site)))
}

// DivergencesOf returns those of a volume, by site.
func (s *State) DivergencesOf(volume string) (all []Divergence) {
	if s.divergences.Len() == 0 {
		return nil
	}
	tree.EachChild(s.divergences, volume, func(_ string, d *Divergence) bool {
		all = append(all, *d)
		return true
	})
	return all
}

// HasDivergences reports in constant time whether any volume has a [Divergence].
func (s *State) HasDivergences() bool { return s.divergences.Len() > 0 }

// UnconfirmedReplicas yields the divergences of a cluster that replication can end now.
func (s *State) UnconfirmedReplicas(cluster string) iter.Seq[Divergence] {
	return func(yield func(Divergence) bool) {
		sites := s.replicaSites(cluster)
		for d := range tree.Values(s.divergences) {
			if slices.Contains(sites, d.Site) && s.wouldPromote(d.VolumeID, cluster, "", d.Site) && !yield(d) {
				return
			}
		}
	}
}

// editDivergences calls change for a copy of each divergence of a volume, and stores it.
func (s *State) editDivergences(volume string, change func(*Divergence)) {
	for _, d := range s.DivergencesOf(volume) {
		change(&d)
		s.putDivergence(&d)
	}
}

func (s *State) dropDivergences(volume string) {
	s.editDivergences(volume, func(d *Divergence) { d.Causes = 0 })
}

// noteChange records that no other site is known to have a change of a volume. That includes former primaries.
func (s *State) noteChange(v *Volume, causes DivergenceCauses, m Meta) {
	isInternal := !v.HasTenantData() && !v.Retained()
	if !s.has(blocksVolumes) || !s.mayHaveReplica(v) || isInternal {
		return
	}
	seen, _ := s.derive(v)
	for _, site := range s.BackendIDs(v.ClusterName()) {
		if site == seen.Site {
			continue
		}
		d, _ := s.Divergence(v.ID, site)
		d.VolumeID = v.ID
		d.Site = site
		d.Index = m.Index

		// While an earlier transfer is unconfirmed, the copy may still have the data of that earlier owner.
		if causes.Has(CauseOffer) && !d.Causes.Has(CauseTransfer) { //mutant:second-transfer-hides-the-first-owner
			d.FormerProjectID = v.ProjectID
			d.FormerUserID = v.UserID
			d.FormerKeyID = v.KeyID
			d.OfferedIn = m.Index
			if s.has(keepsRestrictions) {
				d.FormerLabels = &VolumeLabels{Name: v.Name, Description: v.Description, Metadata: v.Metadata, ImageMetadata: v.ImageMetadata}
			}
		}
		d.Causes |= causes
		s.putDivergence(&d)
	}
}

// mayHaveReplica reports whether another site may have a copy of a volume. The replica of a volume that has stopped
// replicating stays while the link is down, and a failover promotes it if the volume has a replicated type again.
// Such a volume has a verification record, also if an older format has verified it.
func (s *State) mayHaveReplica(v *Volume) bool {
	_, mayHaveReplicated := s.verifications.Get(v.ID)
	return v.Replicated || mayHaveReplicated
}

// noteFormerReplica records that a volume has stopped replicating, for [State.mayHaveReplica].
func (s *State) noteFormerReplica(v *Volume, m Meta) {
	if s.has(blocksVolumes) {
		s.restartVerification(v.ID, m)
	}
}

// noteFirstCopy records that a volume with data has begun to replicate. A driver with the capability
// Ancestry promotes no incomplete first copy, and needs no record.
func (s *State) noteFirstCopy(v *Volume, m Meta) {
	if can, _ := s.Abilities(v.ClusterName()); !can.Ancestry {
		s.noteChange(v, CauseFirstCopy, m)
	}
}

// noteFilled records what the replicas of a new volume may lack, if an operation has given it data.
func (s *State) noteFilled(v *Volume, op *Operation, m Meta) {
	sn, _ := deref(s.snapshots.Get(v.SnapshotID))
	source := v.SourceVolumeID
	if v.SnapshotID != "" {
		source = sn.VolumeID
	}
	if source != "" || op.Image.ID != "" || op.Lost.Site != "" || op.Point.ID != "" {
		s.noteFirstCopy(v, m)
	}

	// The replica of a clone shares the blocks of its source's replica. Where replication can leave erased
	// data in those, the clone is as unsafe as its source.
	if !v.Replicated || !s.ClusterVerification(v.ClusterName()).AtRisk {
		return
	}
	for _, inherited := range s.DivergencesOf(source) {
		if inherited.Causes.Has(CauseTransfer) {
			d, _ := s.Divergence(v.ID, inherited.Site)
			s.putDivergence(&Divergence{VolumeID: v.ID, Site: inherited.Site, Causes: d.Causes | CauseTransfer, Index: m.Index, Mixed: true})
		}
	}
}

// noteNewOwner ends the offer of a volume, which a project has just received. Nothing can write to an offered
// volume, so a replica that was confirmed since the offer needs no further record.
func (s *State) noteNewOwner(v *Volume) {
	s.editDivergences(v.ID, func(d *Divergence) {
		if d.Causes.Has(CauseOffer) {
			d.Causes = d.Causes&^CauseOffer | CauseTransfer //mutant:transfer-ignores-the-replica
		}
		if d.FormerProjectID == v.ProjectID && !d.Mixed { // all data are this project's own
			d.Causes &^= CauseTransfer
		}
	})
}

// noteUnloggedTransfer records that an offer was accepted in a part of the log that is lost.
func (s *State) noteUnloggedTransfer(v *Volume) {
	s.editDivergences(v.ID, func(d *Divergence) {
		if d.Causes&(CauseOffer|CauseTransfer) == CauseOffer && d.FormerProjectID != v.ProjectID {
			d.Causes = d.Causes&^CauseOffer | CauseTransfer
			d.Mixed = true
		}
	})
}

// noteOfferWithdrawn records that a volume stays with its owner.
func (s *State) noteOfferWithdrawn(volume string) {
	s.editDivergences(volume, func(d *Divergence) { d.Causes &^= CauseOffer })
}

// AwaitsFirstWrite reports whether [RecordWriteAccess] must precede a connection to a volume.
func (s *State) AwaitsFirstWrite(volume string) bool {
	return slices.ContainsFunc(s.DivergencesOf(volume), func(d Divergence) bool { return d.Causes.Has(CauseTransfer) && !d.Mixed })
}

// noteWriteAccess records that the present owner of a volume may write to it. No write reaches a blocked volume.
func (s *State) noteWriteAccess(volume string) {
	if !s.AwaitsFirstWrite(volume) {
		return
	}
	if seen, _ := s.Volume(volume); seen.Blocked != 0 {
		return
	}
	s.editDivergences(volume, func(d *Divergence) { d.Mixed = d.Causes.Has(CauseTransfer) }) //mutant:later-owner-writes-unnoticed
}

// RecordWriteAccess precedes a connection that has no attachment, see [State.AwaitsFirstWrite].
type RecordWriteAccess struct {
	VolumeID string `cbor:"1,keyasint"`
}

func (c RecordWriteAccess) apply(s *State, _ Meta) error {
	if err := s.RefuseBlocked(c.VolumeID); err != nil {
		return err
	}
	s.noteWriteAccess(c.VolumeID)
	return nil
}

// swapDivergences follows a migration, which exchanges the storage of two records.
func (s *State) swapDivergences(one, other string) {
	ofOne := s.DivergencesOf(one)
	ofOther := s.DivergencesOf(other)
	s.dropDivergences(one)
	s.dropDivergences(other)
	for _, d := range ofOne {
		d.VolumeID = other
		s.putDivergence(&d)
	}
	for _, d := range ofOther {
		d.VolumeID = one
		s.putDivergence(&d)
	}
}

// ConfirmReplicas reports that the replicas of some volumes at a site have everything that the volumes had when
// the member had applied the log up to BeganIn. It is [ErrStale] after a switch.
type ConfirmReplicas struct {
	Host    string   `cbor:"1,keyasint"`
	Epoch   uint64   `cbor:"2,keyasint"`
	Site    string   `cbor:"3,keyasint"`
	BeganIn uint64   `cbor:"4,keyasint"`
	Volumes []string `cbor:"5,keyasint,omitempty" items:"2000"`
}

func (c ConfirmReplicas) service() string { return c.Host }

func (c ConfirmReplicas) apply(s *State, _ Meta) error {
	cl, err := s.clusterInEpoch(c.Host, c.Epoch)
	if err != nil {
		return err
	}
	if !slices.Contains(s.replicaSites(cl.Name), c.Site) {
		return overtaken()
	}
	for _, id := range c.Volumes {
		d, exists := s.Divergence(id, c.Site)
		isCovered := d.Index <= c.BeganIn //mutant:earlier-evidence-confirms-a-change
		if exists && isCovered && s.wouldPromote(id, cl.Name, "", c.Site) {
			s.divergences.Delete(d.key())
		}
	}
	return nil
}
