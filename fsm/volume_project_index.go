package fsm

import (
	"cmp"
	"iter"
	"math"

	"github.com/tidwall/btree"

	"github.com/lockstep-storage/lockstep/fsm/internal/tree"
)

// projectIndex orders the records of a table by project and creation, so that a tenant's list reads no other records.
type projectIndex = ordered[listed]

// copyOfListed is [tree.Copy] for a tree in the order of [listed.compare].
func copyOfListed(t ordered[listed]) ordered[listed] {
	if entries, ok := t.(*btree.BTreeG[listed]); ok {
		return entries.Copy()
	}
	return btree.NewBTreeGOptions(func(a, b listed) bool { return a.compare(b) < 0 }, btree.Options{NoLocks: true})
}

// newestOfProject is [tree.NewestFirst] for one project. The caller must still compare the project, because
// [CompareText] ignores case.
func newestOfProject[V any](index projectIndex, order tree.Map[uint64, string], get func(string) (V, bool), project string, before uint64) iter.Seq[V] {
	return func(yield func(V) bool) {
		if index == nil { // in the zero State
			return
		}
		index.Descend(listed{project, cmp.Or(before, math.MaxUint64) - 1}, func(l listed) bool {
			if CompareText(l.text, project) != 0 {
				return false
			}
			id, _ := order.Get(l.index)
			v, ok := get(id)
			return !ok || yield(v)
		})
	}
}

// ProjectSnapshots is [State.Snapshots] for a project, whose ID it compares by [CompareText].
func (s *State) ProjectSnapshots(project string, before uint64) iter.Seq[Snapshot] {
	return newestOfProject(s.snapshotsByProject, s.snapshotOrder, s.VisibleSnapshot, project, before)
}

// ProjectAttachments is [State.EveryAttachment] for a project, whose ID it compares by [CompareText].
func (s *State) ProjectAttachments(project string, before uint64) iter.Seq[Attachment] {
	return newestOfProject(s.attachmentsByProject, s.attachmentOrder, s.Attachment, project, before)
}

// InstanceAttachments is [State.EveryAttachment] for an instance, whose ID it compares by [CompareText].
func (s *State) InstanceAttachments(instance string, before uint64) iter.Seq[Attachment] {
	return newestOfProject(s.attachmentsByInstance, s.attachmentOrder, s.Attachment, instance, before)
}

// ProjectBackups is [State.VisibleBackups] for a project, whose ID it compares by [CompareText].
func (s *State) ProjectBackups(project string, before uint64) iter.Seq[VolumeBackup] {
	return newestOfProject(s.backupsByProject, s.backupOrder, s.VisibleBackup, project, before)
}
