package fsm

import (
	"cmp"
	"iter"
	"slices"

	"github.com/lockstep-storage/lockstep/fsm/internal/tree"
)

// volumeBackups is the backups of one volume. Like a record, it never changes.
type volumeBackups struct {
	all []*VolumeBackup // by ID

	// scheduled has the scheduled ones in groups that are alike by [compareOrigin], each with the newest first.
	scheduled [][]*VolumeBackup

	// flawless says that [State.BackupFault] is nil for each of them, so that a reader need not follow their chains.
	flawless bool
}

func newVolumeBackups(all []*VolumeBackup) volumeBackups {
	of := volumeBackups{all: all}
	of.flawless = len(all) < maxChain && !slices.ContainsFunc(all, of.mayHaveFault)

	sorted := slices.DeleteFunc(slices.Clone(all), func(b *VolumeBackup) bool { return b.Schedule == "" })
	slices.SortFunc(sorted, func(a, b *VolumeBackup) int {
		return cmp.Or(compareOrigin(a, b), b.Position.Compare(a.Position), cmp.Compare(b.Index, a.Index))
	})
	first := 0
	for i := range sorted {
		if end := i + 1; end == len(sorted) || compareOrigin(sorted[i], sorted[end]) != 0 {
			of.scheduled = append(of.scheduled, sorted[first:end:end])
			first = end
		}
	}
	return of
}

// compareOrigin compares the fields that put the backups of a volume into a series.
func compareOrigin(a, b *VolumeBackup) int {
	switch {
	case a.Imported && !b.Imported:
		return 1
	case b.Imported && !a.Imported:
		return -1
	}
	return cmp.Or(cmp.Compare(a.Schedule, b.Schedule), cmp.Compare(a.ProjectID, b.ProjectID), cmp.Compare(a.SuccessorID, b.SuccessorID))
}

// mayHaveFault is false for a backup without a problem, whose parent is an older backup of the volume, if it has one.
func (of volumeBackups) mayHaveFault(b *VolumeBackup) bool {
	if b.Problem != nil || b.ParentID == "" {
		return b.Problem != nil
	}
	parent, found := of.find(b.ParentID)
	return !found || of.all[parent].Index >= b.Index
}

func (of volumeBackups) find(id string) (int, bool) {
	return slices.BinarySearchFunc(of.all, id, func(b *VolumeBackup, id string) int { return cmp.Compare(b.ID, id) })
}

// setBackup stores a backup, and lists it in place of its earlier record.
func (s *State) setBackup(b *VolumeBackup) {
	if old, replaced := s.backups.Set(b.ID, b); replaced {
		s.unlistBackup(old)
	}
	s.backupOrder.Set(b.Index, b.ID)
	s.backupsByProject.Set(listed{b.ProjectID, b.Index})
	if b.HasSpareKey() {
		s.sparedKeys.Set(b.Index, b.KeyID)
	}
	if b.SuccessorID != "" {
		s.inheritedBy.Set(tree.ChildKey(b.SuccessorID, b.ID), b.ID)
	}
	of, _ := s.backupsOf.Get(b.VolumeID)
	at, _ := of.find(b.ID)
	s.backupsOf.Set(b.VolumeID, newVolumeBackups(slices.Concat(of.all[:at], []*VolumeBackup{b}, of.all[at:])))
}

// unlistBackup removes a stored record from the indexes.
func (s *State) unlistBackup(b *VolumeBackup) {
	s.backupOrder.Delete(b.Index)
	s.backupsByProject.Delete(listed{b.ProjectID, b.Index})
	s.sparedKeys.Delete(b.Index)
	s.inheritedBy.Delete(tree.ChildKey(b.SuccessorID, b.ID))
	of, _ := s.backupsOf.Get(b.VolumeID)
	if len(of.all) == 1 {
		s.backupsOf.Delete(b.VolumeID)
		return
	}
	at, _ := of.find(b.ID)
	s.backupsOf.Set(b.VolumeID, newVolumeBackups(slices.Concat(of.all[:at], of.all[at+1:])))
}

// StoredBackups yields all backups without copying them, those of one volume together. The caller must not change one.
// No status is derived, so none is restoring.
func (s *State) StoredBackups() iter.Seq[*VolumeBackup] {
	return s.backupsOfVolumes(func(volumeBackups) bool { return true })
}

// ScheduledBackups yields the scheduled ones of [State.StoredBackups], in groups with the same volume, schedule, project
// and successor. Each has the newest first.
func (s *State) ScheduledBackups() iter.Seq[[]*VolumeBackup] {
	return func(yield func([]*VolumeBackup) bool) {
		s.backupsOf.Scan(func(_ string, of volumeBackups) bool {
			for _, alike := range of.scheduled {
				if !yield(alike) {
					return false
				}
			}
			return true
		})
	}
}

// BackupsWithProblem is [State.StoredBackups] for those that have a Problem. It reads no backup of a volume without one.
func (s *State) BackupsWithProblem() iter.Seq[*VolumeBackup] {
	return func(yield func(*VolumeBackup) bool) {
		hasFlaw := func(of volumeBackups) bool { return !of.flawless }
		s.backupsOfVolumes(hasFlaw)(func(b *VolumeBackup) bool { return b.Problem == nil || yield(b) })
	}
}

func (s *State) backupsOfVolumes(isWanted func(volumeBackups) bool) iter.Seq[*VolumeBackup] {
	return func(yield func(*VolumeBackup) bool) {
		s.backupsOf.Scan(func(_ string, of volumeBackups) bool {
			if !isWanted(of) {
				return true
			}
			for _, b := range of.all {
				if !yield(b) {
					return false
				}
			}
			return true
		})
	}
}
