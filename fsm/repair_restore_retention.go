package fsm

import (
	"slices"

	"github.com/lockstep-storage/lockstep/fsm/internal/tree"
)

// A restore undoes the deletion of a retained volume that the backup has as a live one. It never
// undoes an undelete, because the volume would then expire while it is in use.

// updateRetained gives each retained volume of the backup its present fate.
func (r *restoration) updateRetained() {
	for _, seen := range slices.Collect(r.RetainedVolumes()) {
		v, _ := r.stored(seen.ID)
		present, exists := r.now.stored(v.ID)
		switch {
		case present.Retained():
			r.putRetention(&v, RoleRetained, present.Retention, r.m)
		case exists:
			r.undeleteVolume(v.ID, r.m) //mutant:restore-deletes-again
		case r.deleted(v.Index):
			r.removePurged(&v)
		default: // its fate is unknown, as in [State.suspendExpiry]
			r.setExpiry(&v, 0, r.m)
		}
	}
}

func (r *restoration) removePurged(v *Volume) {
	for _, id := range r.VolumeSnapshots(v.ID) {
		sn, _ := r.snapshots.Get(id)
		r.removeSnapshot(sn)
	}
	r.volumesOfGroup.Delete(tree.ChildKey(v.GroupID, v.ID))
	r.removeVolume(v)
}

// keepRetained adds the retained volumes that the backup lacks. Those in a group are forgotten like
// live volumes, because the backup may lack the group and its types. Their data stay on the storage.
func (r *restoration) keepRetained() {
	for seen := range r.now.RetainedVolumes() {
		if _, saved := r.volumes.Get(seen.ID); saved || seen.GroupID != "" {
			continue
		}
		v, _ := r.now.stored(seen.ID)
		v.Index = r.nextIn(r.volumeOrder, r.m)
		v.VolumeType = r.keepType(v.VolumeType)
		r.addVolume(&v)
		for _, id := range r.now.VolumeSnapshots(v.ID) {
			if _, taken := r.snapshots.Get(id); !taken {
				sn, _ := deref(r.now.snapshots.Get(id))
				sn.Index = r.nextIn(r.snapshotOrder, r.m)
				r.addSnapshot(&sn)
			}
		}
	}
}

// reconcileRetainedGroups undeletes each group of which only a part is retained now, and drops
// those that were purged.
func (r *restoration) reconcileRetainedGroups() {
	isLive := func(volume string) bool { return !r.isRetained(volume) }
	for _, g := range slices.Collect(tree.Values(r.groups)) {
		volumes := r.GroupVolumes(g.ID)
		_, exists := r.now.groups.Get(g.ID)
		switch {
		case g.Retained && len(volumes) == 0 && !exists:
			r.dropGroup(&g)
		case !g.Retained, len(volumes) == 0, slices.ContainsFunc(volumes, isLive):
			r.undeleteGroup(&g)
			for _, id := range volumes {
				r.undeleteVolume(id, r.m)
			}
		}
	}
}
