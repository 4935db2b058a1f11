package fsm

import (
	"slices"

	"github.com/lockstep-storage/lockstep/fsm/internal/tree"
)

// keepOwners gives each record to the last owner that either state knows of. It notes the owners of
// the records that the backup lacks, because a later restore may bring them back.
func (r *restoration) keepOwners(from *State) {
	r.now.volumes.Scan(func(id string, present *record) bool {
		if _, saved := r.volumes.Get(id); !saved {
			r.learnOwner(Owner{ID: id, ProjectID: present.project, UserID: present.unpack().UserID})
		}
		return true
	})
	for present := range tree.Values(r.now.snapshots) {
		if _, saved := r.snapshots.Get(present.ID); !saved {
			r.learnOwner(Owner{ID: present.ID, ProjectID: present.ProjectID, UserID: present.UserID})
		}
	}
	for saved := range tree.Values(from.owners) {
		if saved.Since != 0 {
			r.learnOwner(saved)
		}
	}
	for o := range tree.Values(r.owners) {
		r.enforceOwner(o, r.m) //mutant:forgotten-transfer-undone
	}
}

// enforceOwner corrects a record that has an earlier owner, and ends that owner's operations and transfer.
// A copy that was repeated now would give the earlier owner the data of the later one.
func (s *State) enforceOwner(o Owner, m Meta) {
	to := owner{o.ProjectID, o.UserID}
	if sn, ok := s.snapshots.Get(o.ID); ok && sn.ProjectID != o.ProjectID {
		s.giveSnapshot(o.ID, to, m)
	}
	if v, ok := s.volumes.Get(o.ID); !ok || v.project == o.ProjectID {
		return
	}
	for _, op := range slices.Collect(tree.Values(s.operations)) {
		if op.VolumeID == o.ID || slices.Contains(s.reads(&op), o.ID) {
			s.abandonOperation(&op, m)
		}
	}
	if offer, ok := s.transferOf.Get(o.ID); ok {
		_ = DeleteTransfer{ID: offer.ID}.apply(s, m) // it exists
	}
	s.takeAway(o.ID, to, "", m)
}

// keepTransfers replaces the transfers of the backup by the present ones, so that no key comes
// back that was used or withdrawn. Snapshots keep their present owners too.
func (r *restoration) keepTransfers() {
	for _, saved := range slices.Collect(tree.Values(r.transfers)) {
		r.dropTransfer(saved.VolumeID)
		if _, exists := r.now.volumes.Get(saved.VolumeID); !exists { // the others have their present status
			v, _ := r.stored(saved.VolumeID)
			v.Status = StatusAvailable
			r.putVolume(&v, r.m)
		}
	}
	for t := range tree.Values(r.now.transfers) {
		if v, _ := r.stored(t.VolumeID); v.Status == StatusAwaitingTransfer {
			r.putTransfer(&t)
		}
	}
	for present := range tree.Values(r.now.snapshots) {
		if sn, ok := r.snapshots.Get(present.ID); ok && sn.ProjectID != present.ProjectID {
			r.giveSnapshot(present.ID, owner{present.ProjectID, present.UserID}, r.m)
		}
	}
}
