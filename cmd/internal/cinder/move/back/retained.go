package back

import (
	"cmp"
	"slices"
	"time"

	"github.com/lockstep-storage/lockstep/fsm"
)

// RetainedProject owns the deleted volumes that Lockstep still retained at an export. Cinder cannot
// retain a volume. Under this project the data stays recoverable, and out of its owner's list and quota.
const RetainedProject = "lockstep-retained"

// reassignRetained returns the records with each retained volume, snapshot, group and backup in
// [RetainedProject], and the number of such volumes. The metadata of volumes and backups name the owner.
func reassignRetained(records []fsm.Record) (reassigned []fsm.Record, volumes int) {
	reassigned = slices.Clone(records)
	retained := map[string]bool{}
	for i := range reassigned { // a volume precedes its snapshots
		r := &reassigned[i]
		switch {
		case r.Group != nil && r.Group.Retained:
			r.Group = new(*r.Group)
			r.Group.ProjectID = RetainedProject
		case r.Volume != nil && r.Volume.Retained():
			retained[r.Volume.ID] = true
			r.Volume = reassignVolume(*r.Volume)
		case r.Snapshot != nil && retained[r.Snapshot.VolumeID]:
			r.Snapshot = new(*r.Snapshot)
			r.Snapshot.ProjectID = RetainedProject
		case r.Backup != nil && r.Backup.Retained():
			r.Backup = reassignBackup(*r.Backup)
		}
	}
	return reassigned, len(retained)
}

func reassignVolume(v fsm.Volume) *fsm.Volume {
	v.Metadata = noteDeletion(v.Metadata, v.ProjectID, v.Retention.DeletedAt)
	v.ProjectID = RetainedProject
	return &v
}

func reassignBackup(b fsm.VolumeBackup) *fsm.VolumeBackup {
	b.Metadata = noteDeletion(b.Metadata, b.ProjectID, b.DeletedAt)
	b.Account = cmp.Or(b.Account, b.ProjectID) // its data stay where they are
	b.ProjectID = RetainedProject
	return &b
}

func noteDeletion(metadata []fsm.KeyValue, owner string, deletedAt fsm.Time) []fsm.KeyValue {
	notes := map[string]string{
		"lockstep_project_id": owner,
		"lockstep_deleted_at": deletedAt.Time().Format(time.RFC3339),
	}
	// An operator acts on these keys, so a user's keys of the same name must not win.
	users := slices.DeleteFunc(slices.Clone(metadata), func(pair fsm.KeyValue) bool { return notes[pair.Key] != "" })
	return overlay(users, notes)
}
