package fsm

import (
	"slices"

	"github.com/lockstep-storage/lockstep/fsm/internal/tree"
)

// RestoreKeepsRestrictions reports whether a restore keeps read-only flags, and the present access to private types.
func (s *State) RestoreKeepsRestrictions() bool { return s.has(keepsRestrictions) }

// keepRestrictions lets a restore open nothing that a user has closed since the backup.
func (r *restoration) keepRestrictions() {
	if !r.has(keepsRestrictions) { //mutant:restore-opens-what-was-closed
		return
	}

	for present := range r.now.VolumeTypes() {
		saved, isSaved := deref(r.volumeTypes.Get(present.ID))
		if !isSaved || !present.Private {
			continue
		}
		granted := r.now.TypeProjects(present.ID)
		for _, project := range r.TypeProjects(saved.ID) {
			if !slices.Contains(granted, project) {
				r.grants.Delete(tree.ChildKey(saved.ID, project))
			}
		}

		// A type that was public has no grants in the backup, and keeps the present ones.
		if !saved.Private {
			saved.Private = true
			r.volumeTypes.Set(saved.ID, &saved)
			for _, project := range granted {
				r.putGrant(&TypeAccess{TypeID: saved.ID, ProjectID: project})
			}
		}
	}

	r.now.volumes.Scan(func(_ string, present *record) bool {
		r.keepReadOnly(new(present.unpack()))
		return true
	})
}

func (r *restoration) keepReadOnly(present *Volume) {
	if !present.ReadOnly() {
		return
	}
	if v, _, err := r.editVolume(present.ID); err == nil && !v.ReadOnly() {
		v.AdminMetadata = present.AdminMetadata
		r.putVolume(v, r.m)
	}
}
