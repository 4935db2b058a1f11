package fsm

import (
	"slices"

	"github.com/lockstep-storage/lockstep/fsm/internal/tree"
)

// A restore forgets no record that is newer than its backup. Servers may use those volumes, and a
// failover must promote them.

// keepNewerRecords adds the present records of users that the backup lacks. The later steps of the
// restore treat them like any record that both states have.
func (r *restoration) keepNewerRecords() {
	r.keepNewerTypes()

	for g := range tree.Values(r.now.groups) {
		if _, saved := r.groups.Get(g.ID); !saved {
			g.Index = r.freePlace(r.groupOrder, g.Index)
			r.addGroup(&g)
		}
	}

	r.now.volumes.Scan(func(id string, present *record) bool {
		if _, saved := r.volumes.Get(id); !saved {
			r.keepNewerVolume(new(present.unpack()))
		}
		return true
	})

	for sn := range tree.Values(r.now.snapshots) {
		_, saved := r.snapshots.Get(sn.ID)
		if _, hasVolume := r.volumes.Get(sn.VolumeID); hasVolume && !saved {
			sn.Index = r.freePlace(r.snapshotOrder, sn.Index)
			r.addSnapshot(&sn)
		}
	}

	for gs := range tree.Values(r.now.groupSnapshots) {
		if _, saved := r.groupSnapshots.Get(gs.ID); !saved {
			gs.Index = r.freePlace(r.groupSnapshotOrder, gs.Index)
			r.addGroupSnapshot(&gs)
		}
	}
}

// keepNewerVolume adds a present volume. Internal volumes and Nova's disks have steps of their own.
func (r *restoration) keepNewerVolume(v *Volume) {
	if !v.belongsToUser() {
		return
	}
	v.Index = r.freePlace(r.volumeOrder, v.Index)
	v.VolumeType = r.keepType(v.VolumeType)
	r.addVolume(v)
}

// freePlace returns the present place of a record in a list, unless a record of the backup has it.
func (r *restoration) freePlace(order tree.Map[uint64, string], place uint64) uint64 {
	if _, taken := order.Get(place); taken {
		return r.nextIn(order, r.m)
	}
	return place
}

// keepNewerTypes adds the volume types and group types that the backup lacks.
func (r *restoration) keepNewerTypes() {
	// Volumes refer to their type by name, so a name keeps its present meaning.
	for present := range r.now.VolumeTypes() {
		_, saved := r.volumeTypes.Get(present.ID)
		if namesake, taken := r.VolumeType(present.Name); taken && !saved {
			r.dropVolumeType(namesake.ID)
		}
	}

	for present := range r.now.VolumeTypes() {
		saved, isSaved := deref(r.volumeTypes.Get(present.ID))
		_, nameIsTaken := r.VolumeType(present.Name)
		switch {
		case isSaved && r.now.TypeUsed(present.Name): // the storage treats its volumes by these specs
			saved.ExtraSpecs = present.ExtraSpecs
			r.volumeTypes.Set(saved.ID, &saved)
		case !isSaved && !nameIsTaken:
			r.volumeTypes.Set(present.ID, &present)
			r.keepTypeSettings(present.ID)
		}
	}

	for present := range r.now.GroupTypes() {
		if _, saved := r.groupTypes.Get(present.ID); !saved {
			r.groupTypes.Set(present.ID, &present)
		}
	}
}

// keepTypeSettings adds the grants, the defaults and the QoS that name a newer volume type.
func (r *restoration) keepTypeSettings(id string) {
	for _, project := range r.now.TypeProjects(id) {
		r.putGrant(&TypeAccess{TypeID: id, ProjectID: project})
	}
	for d := range tree.Values(r.now.defaults) {
		if d.TypeID == id {
			r.defaults.Set(d.ProjectID, &d)
		}
	}

	present, hasQoS := r.now.QoSOfType(id)
	if _, isAssociated := r.QoSOfType(id); !hasQoS || isAssociated {
		return
	}
	q, saved := r.QoS(present.ID)
	if !saved {
		q = present
		q.Types = nil
	}
	q.Types = append(slices.Clone(q.Types), id)
	r.qos.Set(q.ID, &q)
}

// dropEndedAttachments removes the backup's attachments that the log has seen end. Their servers would
// get a connection to a volume that another server may use now.
func (r *restoration) dropEndedAttachments() {
	for _, saved := range slices.Collect(tree.Values(r.attachments)) {
		_, exists := r.now.attachments.Get(saved.ID)
		_, hasVolume := r.now.volumes.Get(saved.VolumeID)
		if !exists && (r.continues || hasVolume) {
			_ = DeleteAttachments{VolumeID: saved.VolumeID, ID: saved.ID}.apply(r.State, r.m) // both exist
		}
	}
}

// RestoreKeepsNewer reports whether the finalized log format lets a restore keep newer records.
func (s *State) RestoreKeepsNewer() bool { return s.has(keepsNewer) }
