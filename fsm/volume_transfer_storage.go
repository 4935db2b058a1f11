package fsm

import (
	"cmp"
	"iter"
	"slices"

	"github.com/lockstep-storage/lockstep/fsm/internal/tree"
)

// Some storage keeps the volumes of each project in an account, whose password opens them all. A volume that
// changes its project must then change its account. Until the driver has done that, the volume gets no
// connection, and the leader repeats a call that has failed.

// StorageTransfer is a change of a volume's owner that its storage has yet to make.
type StorageTransfer struct {
	VolumeID  string `cbor:"1,keyasint"`
	ProjectID string `cbor:"2,keyasint,omitempty"` // for which the storage has the volume
	UserID    string `cbor:"3,keyasint,omitempty"`

	Operation uint64 `cbor:"4,keyasint,omitempty"` // the last call for the present owner
	FailedAt  Time   `cbor:"5,keyasint,omitempty"`
}

type storageTransferTable struct {
	storageTransfers tree.Map[string, *StorageTransfer] // by volume
}

func (t *storageTransferTable) copyFrom(s *State) { t.storageTransfers = tree.Copy(s.storageTransfers) }

func (t *storageTransferTable) sections(*State) []section {
	return []section{sectionOf(111, t.storageTransfers, t.putStorageTransfer)}
}

func (t *storageTransferTable) putStorageTransfer(st *StorageTransfer) {
	t.storageTransfers.Set(st.VolumeID, st)
}

// StorageTransfer returns the unfinished transfer of a volume at its storage.
func (s *State) StorageTransfer(volume string) (StorageTransfer, bool) {
	return deref(s.storageTransfers.Get(volume))
}

// CauseStorageTransfer is the cause that [AcceptVolume] names to give up a [StorageTransfer] that has failed.
const CauseStorageTransfer = "storage_transfer"

// FailedStorageTransfers yields the unfinished transfers whose call has failed, by volume.
func (s *State) FailedStorageTransfers() iter.Seq[StorageTransfer] {
	return func(yield func(StorageTransfer) bool) {
		for st := range tree.Values(s.storageTransfers) {
			if v, _ := s.stored(st.VolumeID); st.FailedAt != 0 && !v.Retained() && !yield(st) {
				return
			}
		}
	}
}

// giveUpStorageTransfer lets a volume be connected with the credentials that it has.
func (c AcceptVolume) giveUpStorageTransfer(s *State, v *Volume) error {
	if !slices.Equal(c.Causes, []string{CauseStorageTransfer}) {
		return refuseField(ErrConflict, BlockNotAsShown, "causes", v.ID, CauseStorageTransfer, v.ProjectID)
	}
	if c.ProjectID != v.ProjectID {
		return refuseField(ErrConflict, BlockNotAsShown, "project_id", v.ID, CauseStorageTransfer, v.ProjectID)
	}
	s.storageTransfers.Delete(v.ID)
	if f, hasFailed := s.failureOf(v.ID, ""); hasFailed && f.Kind == OpTransferVolume {
		s.forgetFailure(v.ID, "")
	}
	return nil
}

// needStorageTransfer records that the storage must give a volume to another owner, if its driver has that call.
func (s *State) needStorageTransfer(v *Volume, to owner) {
	if can, _ := s.Abilities(v.ClusterName()); !can.Transfers || v.ProjectID == to.project {
		return
	}
	needed := StorageTransfer{VolumeID: v.ID, ProjectID: v.ProjectID, UserID: v.UserID}
	if earlier, isPending := s.StorageTransfer(v.ID); isPending {
		needed.ProjectID = earlier.ProjectID
		needed.UserID = earlier.UserID
	}
	s.putStorageTransfer(&needed)
}

// TransferAtStorage makes a member owe the driver's call for a [StorageTransfer].
type TransferAtStorage struct {
	VolumeID string `cbor:"1,keyasint"`
}

func (c TransferAtStorage) apply(s *State, m Meta) error {
	st, isPending := s.StorageTransfer(c.VolumeID)
	op := s.dueStorageTransfer(&st, m.At)
	if !isPending || op == nil {
		return overtaken()
	}
	s.owe(op, m)
	st.Operation = op.ID
	s.putStorageTransfer(&st)
	return nil
}

// dueStorageTransfer returns the operation for a transfer, or nil if it cannot begin now.
func (s *State) dueStorageTransfer(st *StorageTransfer, now Time) *Operation {
	v, exists := s.stored(st.VolumeID)
	justFailed := st.FailedAt != 0 && st.FailedAt <= now && now-st.FailedAt < retryDiscard
	if !exists || v.busy() || v.unmade() || justFailed {
		return nil
	}

	// The operation holds its volume, so a second one is not admitted.
	op := &Operation{Kind: OpTransferVolume, Host: s.ownerFor(&v, "")}
	if cmp.Or(s.refuseLost(&v), s.admitOperation(&v, op)) != nil {
		return nil
	}
	return op
}

// planStorageTransfer returns the next transfer that is due, or nil.
func (s *State) planStorageTransfer(now Time) Command {
	if s.move.Phase != "" {
		return nil
	}
	for st := range tree.Values(s.storageTransfers) {
		if s.dueStorageTransfer(&st, now) != nil {
			return TransferAtStorage{VolumeID: st.VolumeID}
		}
	}
	return nil
}

// endStorageTransfer stores the driver's new fields. The transfer stays pending if the owner has changed again.
func (c EndOperation) endStorageTransfer(s *State, op *Operation, m Meta) {
	if v, _, err := s.editVolume(op.VolumeID); err == nil && c.Error == "" {
		v.update(c.Update)
		s.putVolume(v, m)
	}
	st, isPending := s.StorageTransfer(op.VolumeID)
	if !isPending || st.Operation != op.ID {
		return
	}
	if c.Error == "" {
		s.storageTransfers.Delete(st.VolumeID)
		return
	}
	st.FailedAt = m.At
	s.putStorageTransfer(&st)
}
