package fsm

import "cmp"

// ReportBackup records the result of checking a backup. A faulty backup stays available, because the store
// may be repaired. A reset clears the finding, and so does a later check that would have noticed the fault.
type ReportBackup struct {
	Host  string `cbor:"1,keyasint"`
	ID    string `cbor:"2,keyasint"` // with Error, the faulty link of the chain
	Error string `cbor:"3,keyasint,omitempty" chars:"4096"`

	Quick      bool `cbor:"4,keyasint,omitempty" json:",omitempty" since:"5"` // the check has read no data
	KeyMissing bool `cbor:"5,keyasint,omitempty" json:",omitempty" since:"5"` // Error concerns the encryption key
}

func (c ReportBackup) service() string { return c.Host }

func (c ReportBackup) apply(s *State, m Meta) error { //nolint:unparam // as every command
	for _, link := range s.BackupChain(c.ID) {
		b, _ := deref(s.backups.Get(link.ID))
		switch {
		case !b.Usable(), !c.covers(&b):
		case c.Error == "" && b.Problem != nil:
			b.Problem = nil
			s.putBackup(&b, m)
		case c.Error != "" && b.ID == c.ID:
			b.Problem = refuse(ErrConflict, c.reason()).because(driverError(c.Error))
			s.putBackup(&b, m)
		}
	}
	if b, exists := deref(s.backups.Get(c.ID)); exists && c.Error == "" && s.isProtected(&b) {
		b.CheckedAt = m.At
		s.setBackup(&b)
	}
	return nil
}

// covers reports whether the check may replace the finding about a link of the chain.
func (c ReportBackup) covers(link *VolumeBackup) bool {
	if link.hasProblem(BackupKeyMissing) && c.Error == "" {
		return link.ID == c.ID // each backup has its own key
	}
	return !c.Quick || !link.hasProblem(VolumeBackupDamaged) //mutant:quick-check-clears-corruption
}

func (c ReportBackup) reason() Reason {
	switch {
	case c.KeyMissing:
		return BackupKeyMissing
	case c.Quick:
		return VolumeBackupIncomplete
	default:
		return VolumeBackupDamaged
	}
}

func (b *VolumeBackup) hasProblem(reason Reason) bool {
	return b.Problem != nil && b.Problem.Reason == reason
}

// BackupFault returns why a backup is known not to be restorable, or nil. The cause may lie in an ancestor.
func (s *State) BackupFault(id string) *Refusal {
	next := id
	for range maxChain {
		link, ok := s.backups.Get(next)
		switch {
		case !ok:
			return refuseField(ErrNotFound, VolumeBackupNotFound, "backup_id", next)
		case link.Problem != nil && link.ID == id:
			return link.Problem
		case link.Problem != nil && !link.hasProblem(BackupKeyMissing): // a restore needs no ancestor's key
			return refuse(ErrConflict, BackupChainBroken, link.ID).because(cmp.Or(link.Problem.Cause, link.Problem))
		case link.ParentID == "":
			return nil
		}
		next = link.ParentID
	}
	return refuse(ErrConflict, BackupChainBroken, next)
}

// BackupInDoubt reports whether something is known to be wrong with a backup or one of its ancestors.
func (s *State) BackupInDoubt(id string) bool { return s.BackupFault(id) != nil }

// Restorable reports whether a backup is finished, and no check has found a fault in its chain or key.
func (s *State) Restorable(b *VolumeBackup) bool { return b.Usable() && !s.BackupInDoubt(b.ID) }

// UncheckedBackups returns the ids of the backups that await a check, because their store may have lost them.
// An increment waits until its parent has passed.
func (s *State) UncheckedBackups() (ids []string) {
	for b := range s.BackupsWithProblem() {
		if b.Usable() && b.hasProblem(BackupUnchecked) && (b.ParentID == "" || !s.BackupInDoubt(b.ParentID)) {
			ids = append(ids, b.ID)
		}
	}
	return ids
}

// NeedsPassedChecks reports whether the state has a use for a [ReportBackup] without an error.
func (s *State) NeedsPassedChecks(id string) bool {
	b, _ := s.VolumeBackup(id)
	return s.BackupInDoubt(id) || s.isProtected(&b)
}
