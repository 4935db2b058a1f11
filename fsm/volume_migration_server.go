package fsm

import (
	"cmp"
	"slices"
	"strings"
	"time"
)

// Nova migrates an attached volume. It attaches the copy to the same server, lets QEMU mirror the disk,
// completes the new attachment, deletes the old one, and reports. It can fail after the server has
// changed sides, so its error does not prove that the copy is worthless.

const (
	// copyStatusPrefix begins the migration status of a copy. The id of the volume follows.
	copyStatusPrefix = "target:"
	// novaSwapTimeout is how long Nova may take to begin, and to report after the server has changed sides.
	novaSwapTimeout = Time(10 * time.Minute / time.Microsecond)
)

// checkSwap rejects an attached volume that Nova would not copy to one of a type.
func (s *State) checkSwap(v *Volume, t *VolumeType) error {
	switch all := s.Attachments(v.ID); {
	case len(all) == 0:
		return nil
	case t.Multiattach() != v.Multiattach:
		return refuseField(ErrConflict, MultiattachFixed, "multiattach", v.Status).allowing(string(StatusAvailable))
	case len(all) > 1, all[0].Instance == "", all[0].Status != AttachAttached, all[0].Mode == ModeReadOnly, v.ReadOnly(), v.KeyID != "", t.Encrypted():
		return refuseField(ErrConflict, NovaCannotMigrate, "volume_id", v.ID)
	default:
		if _, stale := s.Stale(&all[0]); stale { // Nova would copy the site that a failover has left
			return refuseField(ErrConflict, MigrationOfAStaleServer, "volume_id", v.ID, v.clusterName())
		}
	}
	return nil
}

func (mg *Migration) enterSwapping(s *State, m Meta) {
	mg.setPhase(MigrationSwapping, m)
	s.oweNova(ServerEvent{Name: VolumeSwapped, Server: mg.Server, VolumeID: mg.VolumeID, CopyID: mg.CopyID}, m)
	s.putMigration(mg)
}

// migrationTo returns the migration whose copy a volume is.
func (s *State) migrationTo(v *Volume) (Migration, bool) {
	mg, ok := s.Migration(strings.TrimPrefix(v.MigrationStatus, copyStatusPrefix))
	return mg, ok && mg.CopyID == v.ID
}

// recordCopyConnected notes that a server is being connected to a copy.
func (s *State) recordCopyConnected(v *Volume) {
	if v.Role != RoleCopy || v.Status != StatusAttaching && v.Status != StatusInUse {
		return
	}
	if mg, ok := s.migrationTo(v); ok {
		mg.Connected = true
		s.putMigration(&mg)
	}
}

// checkAttachable lets Nova attach a copy once. A further attachment to the source ends the migration,
// because a server must be able to leave a dead host. That is too late once it has changed sides.
func (s *State) checkAttachable(v *Volume) error {
	if mg, ok := s.migrationTo(v); ok && mg.Phase == MigrationSwapping && mg.Problem == nil && !mg.Connected && !s.attached(v.ID) {
		return nil
	}
	if mg, ok := s.Migration(v.ID); ok && mg.Server != "" {
		if made, _ := s.stored(mg.CopyID); made.Status != StatusInUse && !mg.novaReportedSuccess() {
			return nil
		}
	}
	return s.refuseMigrating(v)
}

func (mg *Migration) novaReportedSuccess() bool { return mg.Phase == MigrationSwapping && mg.Done }

// swapping reports whether Nova has been asked to copy a volume.
func (s *State) swapping(volume string) bool {
	mg, _ := s.Migration(volume)
	return mg.Phase == MigrationSwapping
}

func (mg *Migration) serverProblem(s *State, made *Volume, now Time) *Refusal {
	if mg.Server == "" || mg.Switched || mg.novaReportedSuccess() || made.Status == StatusInUse {
		return nil
	}
	// A mere reservation does not stop a copy that Nova has begun.
	all := slices.DeleteFunc(s.Attachments(mg.VolumeID), func(a Attachment) bool { return mg.Connected && a.Status == AttachReserved })
	if len(all) != 1 || all[0].ID != mg.Attachment {
		return refuse(ErrConflict, MigrationServerMoved)
	}
	if mg.Phase == MigrationSwapping && made.Status != StatusAttaching && now-max(mg.PhaseAt, made.UpdatedAt) > novaSwapTimeout {
		return refuse(ErrConflict, NovaSilent)
	}
	return nil
}

// novaReportOverdue reports whether the server uses the copy, and the volume must switch without Nova's report.
func (mg *Migration) novaReportOverdue(s *State, made *Volume, now Time) bool {
	return made.Status == StatusInUse && (now-made.UpdatedAt > novaSwapTimeout || mg.From.failedOver(s) || mg.To.failedOver(s))
}

// swapAttachments lets the attachments follow the storage that two records have swapped. An old Nova makes
// no attachment to the copy, and keeps the one that it has.
func (s *State) swapAttachments(v, other *Volume) {
	old, made := s.Attachments(v.ID), s.Attachments(other.ID)
	if len(made) == 0 {
		old, made = nil, old
		for i := range made {
			made[i].Export = Export{}
			s.connect(&made[i], v)
		}
	}
	s.moveAttachments(old, other)
	s.moveAttachments(made, v)
	for _, side := range [...]*Volume{v, other} {
		side.Status = StatusInUse
		s.followAttachments(side)
	}
}

func (s *State) moveAttachments(all []Attachment, to *Volume) {
	for _, a := range all {
		s.dropAttachment(&a)
		a.VolumeID, a.ProjectID = to.ID, to.ProjectID
		s.putAttachment(&a)
	}
}

// CompleteMigration is Nova's report on the copy of an attached volume. Repeating it is harmless.
type CompleteMigration struct {
	ID     string `cbor:"1,keyasint"`
	CopyID string `cbor:"2,keyasint"`
	Failed bool   `cbor:"3,keyasint,omitempty"`
	// Refused is Nova's answer to the request. It does not count if Nova has begun after an earlier one.
	Refused string `cbor:"4,keyasint,omitempty" chars:"1024"`
}

func (c CompleteMigration) apply(s *State, m Meta) error {
	v, _ := s.stored(c.ID)
	made, _ := s.stored(c.CopyID)
	mg, _ := s.Migration(c.ID)
	due := mg.CopyID == c.CopyID && mg.Phase == MigrationSwapping && mg.Problem == nil
	switch {
	case v.NameID == c.CopyID, mg.novaReportedSuccess(), c.Refused != "" && (!due || made.Status != StatusAvailable), c.Failed && !due:
		return nil
	case c.Refused != "":
		mg.Problem = refuse(ErrConflict, NovaRefused, c.Refused)
	case c.Failed:
		mg.Problem = refuse(ErrConflict, NovaFailed, mg.Server)
	case due && (made.Status == StatusInUse || made.Status == StatusAttaching && !s.attached(made.ID)): //mutant:completed-before-nova-has-copied
		mg.Done = true
	default:
		return refuseField(ErrConflict, MigrationNotCopied, "new_volume", c.CopyID, c.ID)
	}
	s.putMigration(&mg)
	s.advanceMigration(c.ID, m)
	return nil
}

// cancelByReset ends a migration at the word of an administrator who resets its status, even while Nova copies.
// That is too late once the server has changed sides.
func (mg *Migration) cancelByReset(s *State) error {
	if made, _ := s.stored(mg.CopyID); mg.novaReportedSuccess() || made.Status == StatusInUse {
		return refuseField(ErrConflict, VolumeMigrating, "volume_id", mg.VolumeID)
	}
	mg.Problem = cmp.Or(mg.Problem, refuse(ErrConflict, MigrationCancelled))
	s.putMigration(mg)
	return nil
}

func (c ResetVolume) endsMigration() bool {
	return c.MigrationStatus == migrationFailed || c.MigrationStatus == "none"
}
