package fsm

import (
	"iter"

	"github.com/lockstep-storage/lockstep/fsm/internal/tree"
)

// A scheduled backup belongs to the operator's retention, although its project can see it. When a user deletes
// one, it only leaves Cinder's API and the bill. It is then retained: it stays in its series, where it counts
// as kept, serves a rescue and expires as if no user had deleted it.

// Retained reports whether a user has deleted the backup, and an operator can still recover it.
func (b *VolumeBackup) Retained() bool { return b.DeletedAt != 0 }

// VisibleBackup is [State.VolumeBackup] for users, to whom a retained backup does not exist.
func (s *State) VisibleBackup(id string) (VolumeBackup, bool) {
	b, ok := s.VolumeBackup(id)
	if b.Retained() {
		return VolumeBackup{}, false
	}
	return b, ok
}

// VisibleBackups is [State.VolumeBackups] without the retained ones.
func (s *State) VisibleBackups(before uint64) iter.Seq[VolumeBackup] {
	return tree.NewestFirst(s.backupOrder, s.VisibleBackup, before)
}

// VisibleIncrements is [State.Increments] without the retained ones.
func (s *State) VisibleIncrements(id string) uint64 {
	retained, _ := s.retainedIncrements.Get(id)
	return s.Increments(id) - retained
}

// isProtected reports whether the deletion of a backup is left to its schedule and to operators.
func (s *State) isProtected(b *VolumeBackup) bool {
	return b.Schedule != "" && b.Whole && s.has(protectsBackups)
}

// retainBackup ends a backup for its users, under the conditions of a deletion in Cinder.
func (s *State) retainBackup(b *VolumeBackup, m Meta) error {
	switch {
	case len(s.JobsOf(b.ID)) > 0:
		return backupStatusRefusal(b, "available", "error")
	case s.VisibleIncrements(b.ID) > 0:
		return hasIncrements(b.ID)
	}
	s.tellGone(ofBackup, b.ID)
	s.setBackupDeleted(b.ID, max(m.At, 1))
	return nil
}

func (s *State) setBackupDeleted(id string, at Time) {
	b, _ := deref(s.backups.Get(id))
	s.removeBackup(&b)
	b.DeletedAt = at
	s.addBackup(&b)
}

func (s *State) retainedBackup(id string) (VolumeBackup, error) {
	b, _ := s.VolumeBackup(id)
	if !b.Retained() {
		return b, refuseField(ErrNotFound, BackupNotRetained, "backup_id", id)
	}
	return b, nil
}

// UndeleteBackup gives a retained backup back to its project.
type UndeleteBackup struct {
	ID string `cbor:"1,keyasint"`
}

func (c UndeleteBackup) apply(s *State, _ Meta) error {
	b, err := s.retainedBackup(c.ID)
	if err != nil {
		return err
	}
	if b.Status == StatusDeleting {
		return backupStatusRefusal(&b, "available", "error")
	}
	s.cancelChange(ChangePurgeBackup, b.ID)
	s.setBackupDeleted(b.ID, 0)
	s.tellUndeleted(ofBackup, b.ID)
	return nil
}

// PurgeBackup deletes a retained backup from its store, before it expires. The retention lock delays that.
type PurgeBackup struct {
	ID string `cbor:"1,keyasint"`

	RequestedBy string `cbor:"2,keyasint,omitempty" json:",omitempty" since:"6"` // for a [DelayedChange]
}

func (c PurgeBackup) apply(s *State, m Meta) error {
	b, err := s.retainedBackup(c.ID)
	if err != nil {
		return err
	}
	if s.isRetentionLocked() && s.isProtected(&b) { //mutant:locked-backup-purged
		return s.delayBackupRemoval(ChangePurgeBackup, &b, c.RequestedBy, m)
	}
	return DeleteVolumeBackup{ID: c.ID}.destroy(s, 0, m)
}

// delayBackupRemoval accepts the links of a chain from the newest on, so that each can go when it is due.
func (s *State) delayBackupRemoval(kind ChangeKind, b *VolumeBackup, user string, m Meta) error {
	for _, other := range s.BackupsOf(b.VolumeID) {
		if other.ParentID == b.ID && !s.IsDelayed(kind, other.ID) {
			return hasIncrements(b.ID)
		}
	}
	s.delayChange(DelayedChange{Kind: kind, Subject: b.ID, RequestedBy: user}, m)
	return nil
}
