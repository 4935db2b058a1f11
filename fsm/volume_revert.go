package fsm

import "github.com/lockstep-storage/lockstep/fsm/internal/tree"

// RevertVolume gives an available volume the data of its latest snapshot, which must have its size.
type RevertVolume struct {
	ID         string `cbor:"1,keyasint"`
	SnapshotID string `cbor:"2,keyasint"`
	Host       string `cbor:"3,keyasint,omitempty"`
}

func (c RevertVolume) apply(s *State, m Meta) error {
	v, seen, err := s.editVolume(c.ID)
	if err != nil {
		return err
	}
	sn, ok := s.Snapshot(c.SnapshotID)
	switch {
	case !ok || sn.ID != s.LatestSnapshot(v.ID): //mutant:reverted-to-any-snapshot
		return refuseField(ErrInvalid, SnapshotNotLatest, "snapshot_id", c.SnapshotID, v.ID)
	case sn.Size != v.Size:
		return refuseField(ErrInvalid, SnapshotSizeDiffers, "snapshot_id", sn.ID, sn.Size, v.Size)
	case seen.Status != StatusAvailable:
		return statusRefusal(seen.Status, StatusAvailable)
	case s.attached(v.ID): // an administrator has set its status
		return refuseField(ErrConflict, VolumeAttached, "volume_id", v.ID)
	}
	if err := sn.CheckSource(); err != nil {
		return err
	}
	return s.beginOverwrite(v, &Operation{Kind: OpRevertVolume, SnapshotID: sn.ID, Host: s.ownerFor(v, c.Host)}, m)
}

// reverting reports whether a member owes a revert of the volume.
func (v *Volume) reverting() bool { return v.Copying && v.Status == StatusReverting }

// LatestSnapshot returns the id of the newest snapshot of a volume, or an empty string.
func (s *State) LatestSnapshot(volume string) (id string) {
	var newest uint64
	tree.EachChild(s.snapshotsOf, volume, func(key string, _ struct{}) bool {
		if sn, ok := s.snapshots.Get(key[len(volume)+1:]); ok && sn.Index > newest {
			id, newest = sn.ID, sn.Index
		}
		return true
	})
	return id
}
