package fsm

import (
	"cmp"
	"iter"

	"github.com/lockstep-storage/lockstep/fsm/internal/tree"
)

// StatusAwaitingTransfer is the status of a volume that has a [Transfer].
const StatusAwaitingTransfer VolumeStatus = "awaiting-transfer"

// Transfer offers a volume to any user with its key. It ends as soon as the volume's record gets
// another status, so an old key cannot take a volume that its owner uses again.
type Transfer struct {
	ID          string `cbor:"1,keyasint"`
	VolumeID    string `cbor:"2,keyasint"`
	ProjectID   string `cbor:"3,keyasint,omitempty"` // owns the volume
	Name        string `cbor:"4,keyasint,omitempty"`
	KeyHash     string `cbor:"5,keyasint" json:"-"`  // the key itself never enters the log
	NoSnapshots bool   `cbor:"6,keyasint,omitempty"` // the snapshots stay with their projects
	CreatedAt   Time   `cbor:"7,keyasint,omitempty"`
	Index       uint64 `cbor:"8,keyasint,omitempty"` // its place in lists, see place
}

type transferTable struct {
	transfers     tree.Map[string, *Transfer]
	transferOrder tree.Map[uint64, string]
	transferOf    tree.Map[string, *Transfer] // by volume
}

func (t *transferTable) copyFrom(s *State) {
	t.transfers = tree.Copy(s.transfers)
	t.transferOrder = tree.Copy(s.transferOrder)
	t.transferOf = tree.Copy(s.transferOf)
}

func (t *transferTable) sections(*State) []section {
	return []section{sectionOf(30, t.transfers, t.putTransfer)}
}

func (t *transferTable) putTransfer(offer *Transfer) {
	t.transfers.Set(offer.ID, offer)
	t.transferOrder.Set(offer.Index, offer.ID)
	t.transferOf.Set(offer.VolumeID, offer)
}

// dropTransfer ends the transfer of a volume, if it has one.
func (t *transferTable) dropTransfer(volume string) {
	if offer, ok := t.transferOf.Delete(volume); ok {
		t.transfers.Delete(offer.ID)
		t.transferOrder.Delete(offer.Index)
	}
}

// followTransfer ends the transfer of a volume that no longer awaits it.
func (t *transferTable) followTransfer(v *Volume) {
	if v.Status != StatusAwaitingTransfer {
		t.dropTransfer(v.ID)
	}
}

// Transfer returns the transfer with an id.
func (s *State) Transfer(id string) (Transfer, bool) { return deref(s.transfers.Get(id)) }

// Transfers yields the transfers created before a log index, newest first. A before of zero
// starts with the newest.
func (s *State) Transfers(before uint64) iter.Seq[Transfer] {
	return tree.NewestFirst(s.transferOrder, s.Transfer, before)
}

func noTransfer(id string) error {
	return refuseField(ErrNotFound, TransferNotFound, "transfer_id", id)
}

// CreateTransfer offers an available volume of the transfer's project. The state rejects a
// volume of a group, because the group's owner could still delete it.
type CreateTransfer struct {
	Transfer Transfer `cbor:"1,keyasint"`

	KeyID string `cbor:"2,keyasint,omitempty" json:",omitempty" since:"4"` // a copy of the volume's key that belongs to the nodes
}

func (c CreateTransfer) apply(s *State, m Meta) error {
	t := c.Transfer
	if err := checkName("id", t.ID); err != nil {
		return err
	}
	if _, taken := s.transfers.Get(t.ID); taken {
		return refuseField(ErrExists, TransferExists, "id", t.ID)
	}

	return s.editVolumeWith(t.VolumeID, m, func(v, seen *Volume) error {
		if v.ProjectID != t.ProjectID { // it was given away since the request was checked
			return noVolume(v.ID)
		}
		if _, err := s.transferred(&t, seen, StatusAvailable); err != nil {
			return err
		}
		if err := s.refuseLeavingOwnersPoints(v.ID); err != nil {
			return err
		}

		v.Status, v.Nominal = StatusAwaitingTransfer, false
		t.CreatedAt, t.Index = m.At, s.place(m)
		s.putTransfer(&t)
		s.noteChange(v, CauseOffer, m)
		s.rekey(v, c.KeyID, KeyTransferBegun, m)
		return nil
	})
}

// transferred returns the snapshots that go with a volume, or why the volume cannot be transferred now.
func (s *State) transferred(t *Transfer, seen *Volume, wanted VolumeStatus) (snapshots []Snapshot, err error) {
	if err := s.refuseUse(seen.ID, UseTransfer, ConditionBeingCopied); err != nil { // only the acceptance waits for a copy
		return nil, err
	}

	ids, _ := s.snapshotsIn(seen.ID)
	_, migrates := s.migrations.Get(seen.ID)
	switch {
	case seen.Status != wanted:
		return nil, statusRefusal(seen.Status, wanted)
	case s.attached(seen.ID): // an administrator has set its status
		return nil, statusRefusal(StatusInUse, wanted)
	case seen.GroupID != "":
		return nil, inGroup(seen)
	case migrates, seen.Role != "": // a kept source would go to the new owner
		return nil, refuseField(ErrConflict, VolumeMigrating, "volume_id", seen.ID)
	case seen.KeyID != "" && (t.NoSnapshots && len(ids) > 0 || len(s.KeysOf(seen.ID)) > 1):
		return nil, refuseField(ErrConflict, SnapshotsNeedTheKey, "volume_id", seen.ID)
	case t.NoSnapshots:
		return nil, nil
	case len(ids) > maxCascade:
		return nil, refuseField(ErrTooLarge, TooManySnapshots, "volume_id", seen.ID, maxCascade)
	}

	for _, id := range ids {
		sn, _ := s.Snapshot(id)
		if sn.ProjectID != seen.ProjectID || sn.GroupSnapshotID != "" {
			continue // it stays with an earlier owner, or with its group snapshot
		}
		if sn.Status != StatusAvailable {
			return nil, refuseField(ErrConflict, SnapshotNotTransferable, "snapshot_id", id, sn.Status)
		}
		snapshots = append(snapshots, sn)
	}
	return snapshots, nil
}

// DeleteTransfer withdraws a transfer, also while a failover has put its volume out of reach.
type DeleteTransfer struct {
	ID string `cbor:"1,keyasint"`

	KeyID string `cbor:"2,keyasint,omitempty" json:",omitempty" since:"4"` // a copy of the key for the owner
}

func (c DeleteTransfer) apply(s *State, m Meta) error {
	t, ok := s.transfers.Get(c.ID)
	if !ok {
		return noTransfer(c.ID)
	}
	return s.editVolumeWith(t.VolumeID, m, func(v, _ *Volume) error {
		v.Status = StatusAvailable
		s.noteOfferWithdrawn(v.ID)
		s.rekey(v, c.KeyID, KeyTransferEnded, m)
		return nil
	})
}

// AcceptTransfer gives a volume and its snapshots to a project whose quota has room for them.
// The proposer has checked the key. The state rejects it while a copy for the earlier owner reads the volume.
type AcceptTransfer struct {
	ID        string `cbor:"1,keyasint"`
	ProjectID string `cbor:"2,keyasint"`
	UserID    string `cbor:"3,keyasint,omitempty"`

	KeyID string `cbor:"4,keyasint,omitempty" json:",omitempty" since:"4"` // a copy of the key for the new owner
}

func (c AcceptTransfer) apply(s *State, m Meta) error {
	t, ok := s.transfers.Get(c.ID)
	if !ok {
		return noTransfer(c.ID)
	}

	return s.editVolumeWith(t.VolumeID, m, func(v, seen *Volume) error {
		snapshots, err := s.transferred(t, seen, StatusAwaitingTransfer)
		if err := cmp.Or(err, c.checkQuota(s, v, snapshots), s.refuseUse(v.ID, UseTransfer)); err != nil {
			return err
		}

		to := owner{c.ProjectID, c.UserID}
		for _, sn := range snapshots {
			s.giveSnapshot(sn.ID, to, m)
			s.changeHands(sn.ID, to, m)
		}

		s.giveVolume(v, to)
		s.changeHands(v.ID, to, m)
		s.tellOwner(v, m)
		s.noteNewOwner(v)
		s.rekey(v, c.KeyID, KeyTransferEnded, m)
		v.Status = StatusAvailable
		return nil
	})
}

func (c AcceptTransfer) checkQuota(s *State, v *Volume, snapshots []Snapshot) error {
	if c.ProjectID == v.ProjectID {
		return nil
	}
	alone := Usage{Volumes: 1, Gigabytes: v.Size} // for the limit of one volume's size
	all := alone
	for _, sn := range snapshots {
		all = all.plus(Usage{Snapshots: 1, Gigabytes: sn.Size})
	}
	arriving := &Volume{ProjectID: c.ProjectID, VolumeType: v.VolumeType}
	return cmp.Or(s.checkQuota(arriving, alone), s.checkQuota(arriving, all))
}
