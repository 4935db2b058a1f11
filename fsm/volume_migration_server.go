package fsm

import (
	"cmp"
	"slices"
	"strings"
	"time"
)

// Nova migrates an attached volume. It attaches the copy to the same server, lets QEMU mirror the disk,
// completes the new attachment, deletes the old one, and reports. It can fail after the server has
// moved to the copy, so its error does not prove that the copy is worthless.

const (
	// copyStatusPrefix begins the migration status of a copy. The id of the volume follows.
	copyStatusPrefix = "target:"
	// novaSwapTimeout is how long Nova may take to begin, and to report after the server has moved to the copy.
	novaSwapTimeout = Time(10 * time.Minute / time.Microsecond)
)

// checkSwap rejects an attached volume that Nova cannot copy to a volume of type t.
func (s *State) checkSwap(v *Volume, t *VolumeType) error {
	attachments := s.Attachments(v.ID)
	if len(attachments) == 0 {
		return nil
	}
	if t.Multiattach() != v.Multiattach {
		return refuseField(ErrConflict, MultiattachFixed, "multiattach", v.Status).allowing(string(StatusAvailable))
	}

	a := &attachments[0]
	usedByOneServer := len(attachments) == 1 && a.Instance != "" && a.Status == AttachAttached
	readOnly := a.Mode == ModeReadOnly || v.ReadOnly()
	encrypted := v.KeyID != "" || t.Encrypted()
	if !usedByOneServer || readOnly || encrypted {
		return refuseField(ErrConflict, NovaCannotMigrate, "volume_id", v.ID)
	}
	if _, stale := s.Stale(a); stale { // Nova would copy from the former primary
		return refuseField(ErrConflict, MigrationOfAStaleServer, "volume_id", v.ID, v.ClusterName())
	}
	return nil
}

// migrationTo returns the migration whose copy a volume is.
func (s *State) migrationTo(v *Volume) (Migration, bool) {
	mg, ok := s.Migration(strings.TrimPrefix(v.MigrationStatus, copyStatusPrefix))
	return mg, ok && mg.CopyID == v.ID
}

// recordCopyConnected notes that a server is being connected to a copy.
func (s *State) recordCopyConnected(v *Volume) {
	connected := v.Status == StatusAttaching || v.Status == StatusInUse
	if v.Role != RoleCopy || !connected {
		return
	}
	if mg, ok := s.migrationTo(v); ok {
		mg.Connected = true
		s.putMigration(&mg)
	}
}

// refuseAttachment returns why a volume takes no new attachment, whatever its status.
func (s *State) refuseAttachment(v *Volume, except ...Condition) error {
	if s.attachesDuringMigration(v) {
		return s.refuseUse(v.ID, UseAttach, append(except, ConditionMigrating, ConditionRetained)...)
	}
	return cmp.Or(s.refuseUse(v.ID, UseAdminister), s.refuseUse(v.ID, UseAttach, except...))
}

// attachesDuringMigration reports whether a volume is a side of a migration that Nova may attach now.
func (s *State) attachesDuringMigration(v *Volume) bool {
	// Nova may attach the copy, once.
	if mg, ok := s.migrationTo(v); ok && mg.awaitsNova() && !mg.Connected && !s.attached(v.ID) {
		return true
	}

	// An instance must be able to leave a dead host, so Nova may attach the source again until the
	// instance has moved to the copy. That ends the migration, see serverProblem.
	mg, migrates := s.Migration(v.ID)
	dest, _ := s.stored(mg.CopyID)
	return migrates && mg.Server != "" && !mg.serverMovedTo(&dest)
}

// awaitsNova reports whether Nova has been asked to copy the volume, and the request still stands.
func (mg *Migration) awaitsNova() bool { return mg.Phase == MigrationSwapping && mg.Problem == nil }

// serverMovedTo reports whether Nova's report or an attachment shows that the instance uses the copy.
func (mg *Migration) serverMovedTo(dest *Volume) bool {
	return mg.novaReportedSuccess() || dest.Status == StatusInUse
}

func (mg *Migration) novaReportedSuccess() bool { return mg.Phase == MigrationSwapping && mg.Done }

// swapping reports whether Nova has been asked to copy a volume.
func (s *State) swapping(volume string) bool {
	mg, _ := s.Migration(volume)
	return mg.Phase == MigrationSwapping
}

// serverProblem returns why Nova will not complete the migration of an attached volume, or nil.
func (mg *Migration) serverProblem(s *State, dest *Volume, now Time) *Refusal {
	if mg.Server == "" || mg.Switched || mg.serverMovedTo(dest) {
		return nil
	}

	// The source must still have exactly its original attachment.
	attachments := s.Attachments(mg.VolumeID)
	if mg.Connected { // a mere reservation does not stop a copy that Nova has begun
		attachments = slices.DeleteFunc(attachments, func(a Attachment) bool { return a.Status == AttachReserved })
	}
	if len(attachments) != 1 || attachments[0].ID != mg.Attachment {
		return refuse(ErrConflict, MigrationServerMoved)
	}

	// Nova must begin in time. The copying itself has no timeout.
	novaIsCopying := dest.Status == StatusAttaching
	idleFor := now - max(mg.PhaseAt, dest.UpdatedAt)
	if mg.Phase == MigrationSwapping && !novaIsCopying && idleFor > novaSwapTimeout {
		return refuse(ErrConflict, NovaSilent)
	}
	return nil
}

// novaReportOverdue reports whether the server uses the copy, and the volume must switch without Nova's report.
func (mg *Migration) novaReportOverdue(s *State, dest *Volume, now Time) bool {
	timedOut := now-dest.UpdatedAt > novaSwapTimeout
	return dest.Status == StatusInUse && (timedOut || mg.From.failedOver(s) || mg.To.failedOver(s))
}

// swapAttachments exchanges the attachments of two records that have just exchanged their storage.
func (s *State) swapAttachments(v, other *Volume) {
	toSource := s.Attachments(v.ID)
	toCopy := s.Attachments(other.ID)
	if len(toCopy) == 0 {
		// An old Nova creates no attachment to the copy, and reuses the one that it has.
		toCopy = toSource
		toSource = nil
		for i := range toCopy {
			toCopy[i].Export = Export{}
			s.connect(&toCopy[i], v)
		}
	}
	s.moveAttachments(toSource, other)
	s.moveAttachments(toCopy, v)
	for _, side := range [...]*Volume{v, other} {
		side.Status = StatusInUse
		s.followAttachments(side)
	}
}

func (s *State) moveAttachments(all []Attachment, to *Volume) {
	for _, a := range all {
		s.dropAttachment(&a)
		a.VolumeID = to.ID
		a.ProjectID = to.ProjectID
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
	dest, _ := s.stored(c.CopyID)
	mg, _ := s.Migration(c.ID)
	expected := mg.CopyID == c.CopyID && mg.awaitsNova()

	// An old Nova creates no attachment, so its finished copy still has the status attaching.
	copied := dest.Status == StatusInUse || (dest.Status == StatusAttaching && !s.attached(dest.ID))

	switch {
	case v.NameID == c.CopyID, mg.novaReportedSuccess():
		return nil // a repeated report
	case c.Refused != "":
		if !expected || dest.Status != StatusAvailable {
			return nil
		}
		mg.Problem = refuse(ErrConflict, NovaRefused, c.Refused)
	case c.Failed:
		if !expected {
			return nil
		}
		mg.Problem = refuse(ErrConflict, NovaFailed, mg.Server)
	case expected && copied: //mutant:completed-before-nova-has-copied
		mg.Done = true
	default:
		return refuseField(ErrConflict, MigrationNotCopied, "new_volume", c.CopyID, c.ID)
	}

	s.putMigration(&mg)
	s.advanceMigration(c.ID, m)
	return nil
}

// cancelByReset ends a migration whose status an administrator resets, even while Nova copies.
// That is too late once the server has moved to the copy.
func (mg *Migration) cancelByReset(s *State) error {
	if dest, _ := s.stored(mg.CopyID); mg.serverMovedTo(&dest) {
		return refuseField(ErrConflict, VolumeMigrating, "volume_id", mg.VolumeID)
	}
	mg.Problem = cmp.Or(mg.Problem, refuse(ErrConflict, MigrationCancelled))
	s.putMigration(mg)
	return nil
}

func (c ResetVolume) endsMigration() bool {
	return c.MigrationStatus == migrationFailed || c.MigrationStatus == "none"
}
