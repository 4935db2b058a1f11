package fsm

import "slices"

// ReportBackup says whether a restore or a drill could read a backup. A damaged one stays available,
// because the store may be repaired, and the next reading or a reset clears the finding.
type ReportBackup struct {
	Host  string `cbor:"1,keyasint"`
	ID    string `cbor:"2,keyasint"`
	Error string `cbor:"3,keyasint,omitempty" chars:"4096"`
}

func (c ReportBackup) service() string { return c.Host }

func (c ReportBackup) apply(s *State, m Meta) error { //nolint:unparam // as every command
	// A successful read proves the whole chain. A failed read does not tell which ancestor is damaged.
	for i, link := range s.BackupChain(c.ID) {
		b, _ := deref(s.backups.Get(link.ID))
		switch {
		case !b.Usable():
		case c.Error == "" && b.Problem != nil:
			b.Problem = nil
			s.putBackup(&b, m)
		case c.Error != "" && i == 0:
			b.Problem = refuse(ErrConflict, VolumeBackupDamaged).because(driverError(c.Error))
			s.putBackup(&b, m)
		}
	}
	return nil
}

// BackupInDoubt reports whether something is known to be wrong with a backup or one of its ancestors.
func (s *State) BackupInDoubt(id string) bool {
	chain := s.BackupChain(id)
	return len(chain) == 0 || slices.ContainsFunc(chain, func(b VolumeBackup) bool { return b.Problem != nil })
}
