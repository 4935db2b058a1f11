package fsm

import (
	"cmp"
	"errors"

	"github.com/lockstep-storage/lockstep/fsm/internal/tree"
)

// ManageSnapshot requests the adoption of a snapshot that the storage has of a volume. Its
// Reference names it. It counts with the size of the volume until the driver has told its own.
type ManageSnapshot struct {
	Snapshot Snapshot `cbor:"1,keyasint"`
	Host     string   `cbor:"2,keyasint,omitempty"`
}

func (c ManageSnapshot) apply(s *State, m Meta) error {
	reference := c.Snapshot.Reference
	if err := checkReference(reference); err != nil {
		return err
	}
	if s.managesSnapshot(c.Snapshot.VolumeID, reference) { //mutant:managed-snapshot-adopted
		return refuseField(ErrConflict, SnapshotManaged, "ref", reference)
	}
	sn, op, err := CreateSnapshot{Snapshot: c.Snapshot, Force: true, Host: c.Host}.admit(s, m)
	if err != nil {
		return err
	}
	sn.Reference, op.Kind = reference, OpManageSnapshot
	s.addSnapshot(sn)
	s.owe(op, m)
	return nil
}

// managesSnapshot reports whether a reference names a snapshot that has a record, or is about to get
// one. The driver would take the data away from that record.
func (s *State) managesSnapshot(volume, reference string) bool {
	for op := range tree.Values(s.operations) {
		if sn, ok := s.snapshots.Get(op.SnapshotID); ok && sn.VolumeID == volume && sn.Reference == reference {
			return true
		}
	}
	_, managed := s.SnapshotNamedBy(reference)
	return managed
}

// adoptSnapshot gives an adopted snapshot its size, unless that exceeds the quota of its project.
func (c EndOperation) adoptSnapshot(s *State, sn *Snapshot) *Refusal {
	size := cmp.Or(max(c.Size, 0), sn.Size)
	more := Usage{Gigabytes: size - sn.Size}
	if over, ok := errors.AsType[*Refusal](s.checkQuota(&Volume{ProjectID: sn.ProjectID, VolumeType: s.typeOf(sn)}, more)); ok {
		return over
	}
	s.resizeSnapshot(sn, size)
	sn.Reference = ""
	return nil
}

// resizeSnapshot changes the size of a snapshot and its usage. The caller stores the snapshot.
func (s *State) resizeSnapshot(sn *Snapshot, size int64) {
	s.chargeSnapshot(sn, Usage{Gigabytes: size - sn.Size})
	sn.Size = size
}

// UnmanageSnapshot forgets a snapshot and leaves it on the storage. The state rejects it whenever
// it would reject the snapshot's deletion.
type UnmanageSnapshot struct {
	ID   string `cbor:"1,keyasint"`
	Host string `cbor:"2,keyasint,omitempty"`
}

func (c UnmanageSnapshot) apply(s *State, m Meta) error {
	return DeleteSnapshot{ID: c.ID, Host: c.Host}.begin(s, OpUnmanageSnapshot, m)
}

// refuseUnadopted rejects the use of a snapshot whose adoption never finished. Its data are not
// Lockstep's.
func (sn *Snapshot) refuseUnadopted() error {
	if sn.Reference == "" {
		return nil
	}
	return refuseField(ErrConflict, SnapshotNotAdopted, "snapshot_id", sn.ID)
}
