package fsm

import (
	"errors"
	"strings"
	"unicode/utf8"

	"github.com/lockstep-storage/lockstep/fsm/internal/tree"
)

// maxReference bounds the reference that tells a driver which data to adopt.
const maxReference = 1024

func checkReference(reference string) error {
	if reference == "" || len(reference) > maxReference || !utf8.ValidString(reference) {
		return refuseField(ErrInvalid, ReferenceInvalid, "ref", reference, maxReference)
	}
	return nil
}

// ManageVolume requests the adoption of data on the storage as a new volume. Reference
// names the data. Host owes the driver call, which returns the size.
type ManageVolume struct {
	Volume Volume `cbor:"1,keyasint"`
}

func (c ManageVolume) apply(s *State, m Meta) error {
	v := c.Volume
	if err := checkName("id", v.ID); err != nil {
		return err
	}
	if err := checkReference(v.Reference); err != nil {
		return err
	}
	if err := s.unlessReplayingOldLog(s.refuseManaged(v.Reference)); err != nil {
		return err
	}
	v.Size, v.SnapshotID, v.SourceVolumeID, v.GroupID = 0, "", "", ""
	if err := s.admitVolume(&v, m); err != nil {
		return err
	}
	if err := s.checkQuota(&v, Usage{Volumes: 1}); err != nil {
		return err
	}

	// A compute host formats an encrypted volume that has no header, which would erase plain data.
	op := &Operation{Kind: OpManageVolume, VolumeID: v.ID, Host: v.Host, Cluster: v.ClusterName()}
	t, _ := s.TypeNamed(v.VolumeType)
	op.ChecksHeader = v.KeyID != "" && t.Encryption.hasHeader() && s.has(checksHeaders)
	if can, _ := s.Abilities(op.Cluster); op.ChecksHeader && !can.Blocks {
		return refuseField(ErrConflict, HeaderUnreadable, "cluster", op.Cluster)
	}
	s.addVolume(&v)
	s.owe(op, m)
	return nil
}

// screen rejects a volume type as for a [CreateVolume].
func (c ManageVolume) screen(s *State) error { return s.screenType(&c.Volume) }

// endManage turns an adopted volume into an ordinary one. If the adoption failed, or
// breaks the project's quota or the type's size limits, the volume stays in error with size zero.
// Deleting it then gives back anything that the driver took, and deletes no data.
func endManage(e *ending) {
	e.v.Status, e.v.FailedEpoch = StatusError, 0
	if e.why = e.report.adoption(e.State, e.v); e.why == nil {
		e.v.Status, e.v.Size = StatusAvailable, e.report.Size
		e.recordDataLocation()
		e.noteFirstCopy(e.v, e.m)
	}
}

// adoption returns why an adoption failed, or nil if it succeeded.
func (c EndOperation) adoption(s *State, v *Volume) *Refusal {
	if c.Error != "" {
		return c.why()
	}
	if c.Size < 1 {
		return refuseField(ErrInvalid, VolumeSizeInvalid, "size", c.Size)
	}
	err := s.checkQuota(v, Usage{Gigabytes: c.Size})
	if err == nil && s.has(guardsVolumes) {
		err = s.checkSize(v.VolumeType, c.Size)
	}
	over, _ := errors.AsType[*Refusal](err)
	return over
}

// refuseUnadopted rejects the use of a volume whose adoption never finished. An extension
// would give it a size, and its deletion would then delete data that are not Lockstep's.
func (v *Volume) refuseUnadopted() error {
	if !v.unadopted() { //mutant:unadopted-volumes-used
		return nil
	}
	return refuseField(ErrConflict, VolumeNotAdopted, "volume_id", v.ID)
}

// UnmanageVolume forgets a volume and leaves its data on the storage, ready to be
// adopted. The state rejects it whenever it would reject the volume's deletion.
type UnmanageVolume struct {
	ID   string `cbor:"1,keyasint"`
	Host string `cbor:"2,keyasint,omitempty"` // member that should do it
}

func (c UnmanageVolume) apply(s *State, m Meta) error {
	v, seen, err := s.editVolume(c.ID)
	if err != nil {
		return err
	}

	if seen.busy() || !seen.Status.deletable() || s.attached(c.ID) {
		return statusRefusal(seen.Status, StatusAvailable, StatusError, StatusErrorExtending, StatusErrorManaging)
	}
	if err := s.refuseLost(v); err != nil {
		return err
	}
	if v.GroupID != "" {
		return inGroup(v)
	}
	if v.KeyID != "" {
		return refuseField(ErrConflict, VolumeEncrypted, "volume_id", v.ID)
	}

	// Without Cascade, this only refuses a volume that has snapshots.
	if _, err := s.cascade(DeleteVolume{ID: c.ID}); err != nil {
		return err
	}

	return s.begin(v, &Operation{Kind: OpUnmanageVolume, Host: s.ownerFor(v, c.Host)}, m) //mutant:release-deletes
}

// volumePrefix begins the name of a volume on its storage, and the volume's id follows.
// It is Cinder's default, and drivers list volumes by that name.
const volumePrefix = "volume-"

// NamedBy returns the id of the volume whose name on the storage equals reference.
func NamedBy(reference string) (id string, ok bool) {
	id, ok = strings.CutPrefix(reference, volumePrefix)
	return id, ok && checkName("id", id) == nil
}

// refuseManaged refuses to adopt data that belongs to a volume already. The driver would
// take the data away from that volume.
func (s *State) refuseManaged(reference string) error {
	if _, managed := s.VolumeNamed(reference); !managed { //mutant:managed-volume-adopted
		return nil
	}
	return refuseField(ErrConflict, VolumeManaged, "ref", reference)
}

// refuseAdopting refuses a new volume whose data is being adopted as another volume. An
// id can come back if a client repeats a request after the log was lost.
func (s *State) refuseAdopting(id string) (err error) {
	tree.EachChild(s.adopting, id, func(_, as string) bool {
		err = refuseField(ErrConflict, VolumeBeingAdopted, "id", id, as)
		return false
	})
	return err
}

// noteAdoption updates the names that unfinished adoptions take, after a change of v.
func (s *State) noteAdoption(v *Volume) {
	id, ok := NamedBy(v.Reference)
	if !ok {
		return
	}
	if v.unadopted() { //mutant:id-of-an-adoption-given-away
		s.adopting.Set(tree.ChildKey(id, v.ID), v.ID)
	} else {
		s.adopting.Delete(tree.ChildKey(id, v.ID))
	}
}

// forgetAdoption frees the name that a dropped volume was about to take.
func (s *State) forgetAdoption(v *Volume) {
	if id, ok := NamedBy(v.Reference); ok {
		s.adopting.Delete(tree.ChildKey(id, v.ID))
	}
}
