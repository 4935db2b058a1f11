package fsm

import (
	"cmp"
	"iter"
	"slices"

	"github.com/lockstep-storage/lockstep/fsm/internal/tree"
)

// A member repeats an operation after a crash, so its input must stay until the log has its end.
// Each kind declares what it reads, and nothing may remove, change or give away any of that.

// reads returns the ids of the volumes and snapshots that an operation holds, or the key of a site.
func (s *State) reads(op *Operation) []string {
	switch op.Kind.rules().reads {
	case itsVolumes:
		return s.worksOn(op)
	case itsSnapshot:
		return []string{op.SnapshotID}
	case itsSources:
		return s.sourcesOf(op)
	case nothingElse:
	}
	return nil
}

func (s *State) sourcesOf(op *Operation) (sources []string) {
	if op.Lost.Site != "" {
		return []string{tree.ChildKey(op.Cluster, op.Lost.Site)}
	}
	if op.Point.ID != "" {
		return []string{op.Point.VolumeID}
	}
	if op.CachedID != "" {
		return []string{op.CachedID}
	}
	if op.BacksUp() {
		return []string{cmp.Or(op.SnapshotID, op.VolumeID)}
	}
	for _, id := range s.creates(op) {
		if v, _ := s.stored(id); v.SnapshotID != "" || v.SourceVolumeID != "" {
			sources = append(sources, cmp.Or(v.SnapshotID, v.SourceVolumeID))
		}
	}
	return sources
}

// creates returns the volumes that wait for a creation.
func (s *State) creates(op *Operation) []string {
	if op.Kind == OpCreateGroup {
		return s.GroupVolumes(op.GroupID)
	}
	return []string{op.VolumeID}
}

// refuseHeld returns an error if an unfinished operation reads one of the records.
func (s *State) refuseHeld(field string, ids ...string) error {
	for id := range s.held(ids...) {
		return s.heldRefusal(field, id)
	}
	return nil
}

// refuseBesideReaders returns an error if a new operation on a volume would disturb an unfinished one.
func (s *State) refuseBesideReaders(volume string, op *Operation) error {
	for _, as := range s.held(volume) {
		if !op.hasFlag(readsOnly) && (as == itsSources || !op.hasFlag(appendsOnly)) {
			return s.heldRefusal("volume_id", volume)
		}
	}
	return s.refuseHeld("snapshot_id", op.Snapshots...)
}

// heldRefusal says that an operation needs a record. It names a scheduled backup, because the volume's owner
// has not requested that, and the volume's status does not show it.
func (s *State) heldRefusal(field, id string) *Refusal {
	for op := range tree.Values(s.readers) {
		if !op.BacksUp() || op.VolumeID != id {
			continue
		}
		if b, _ := s.VolumeBackup(op.Job.BackupID); b.Schedule != "" {
			return refuseField(ErrConflict, ScheduledBackupRunning, field, id, b.Schedule, b.ID)
		}
	}
	return refuseField(ErrConflict, SourceBeingCopied, field, id)
}

// held yields each of the records for each operation that reads it, and as what.
func (s *State) held(ids ...string) iter.Seq2[string, input] {
	return func(yield func(string, input) bool) {
		for op := range tree.Values(s.readers) {
			for _, id := range s.reads(&op) {
				if s.has(holdsSources) && slices.Contains(ids, id) && !yield(id, op.Kind.rules().reads) { //mutant:source-not-held
					return
				}
			}
		}
	}
}

// workedOn reports whether a member owes work on a volume, or on one of its snapshots.
func (s *State) workedOn(volume string) bool {
	for op := range tree.Values(s.operations) {
		if slices.Contains(s.worksOn(&op), volume) {
			return true
		}
	}
	return false
}
