package fsm

import (
	"slices"

	"github.com/lockstep-storage/lockstep/fsm/internal/tree"
)

// dropInternalVolumes removes the backup's migrations and internal volumes, as far as the present state
// knows what has become of them.
func (r *restoration) dropInternalVolumes() {
	for _, mg := range slices.Collect(r.Migrations()) {
		v, _ := r.stored(mg.VolumeID)
		if _, exists := r.now.volumes.Get(v.ID); exists || r.deleted(v.Index) {
			r.dropMigration(v.ID)
		}
	}
	for _, v := range slices.Collect(r.InternalVolumes()) {
		_, exists := r.now.VolumeStoredAs(v.ID)
		_, hasMigration := r.migrationTo(&v)
		isOrphanedCopy := v.Role == RoleCopy && !hasMigration
		if exists || r.deleted(v.Index) || isOrphanedCopy {
			r.dropAttachments(v.ID)
			r.removeVolume(&v)
		}
	}
}

// keepInternalVolumes continues the present migrations, and ends those that only the backup knows.
func (r *restoration) keepInternalVolumes() {
	r.abandonMigrations(r.m)
	for seen := range r.now.InternalVolumes() {
		v, _ := r.now.stored(seen.ID)
		mg, _ := r.now.migrationTo(&v)
		if _, saved := r.volumes.Get(v.ID); !saved && !r.forgetsMigration(&mg) {
			v.Index = r.nextIn(r.volumeOrder, r.m)
			v.VolumeType = r.keepType(v.VolumeType)
			r.addVolume(&v)
		}
	}
	for mg := range r.now.Migrations() {
		if !r.forgetsMigration(&mg) {
			mg.Type = r.keepType(mg.Type)
			r.putMigration(&mg)
		}
	}
}

// forgetsMigration reports whether the restore drops a present migration, and leaves both its volumes on the storage.
// It does if the backup lacks the volume, and the destination may have the only complete data.
func (r *restoration) forgetsMigration(mg *Migration) bool {
	_, saved := r.volumes.Get(mg.VolumeID)
	return !saved && (mg.Connected || mg.copyComplete())
}

// keepHome gives the backup's record the storage to which its volume has migrated since, and its present key.
// The backup's snapshots were deleted before that.
func (r *restoration) keepHome(v, present *Volume) {
	_, migrates := r.now.Migration(v.ID)
	unaffected := v.dataLocation() == present.dataLocation() && !migrates && v.MigrationStatus != migrating
	if !r.has(migratesVolumes) || unaffected {
		return
	}

	v.setDataLocation(present.dataLocation()) //mutant:restore-undoes-a-migration
	v.CreatedZone = present.CreatedZone
	v.MigrationStatus = present.MigrationStatus
	v.Reference = present.Reference
	v.AdminMetadata = present.AdminMetadata
	if !present.busy() {
		v.Status = present.Status
		v.Nominal = present.Nominal
	}

	// A group has only volumes of its own cluster, so a volume that has migrated away leaves it.
	if g, ok := r.groups.Get(v.GroupID); ok && g.Cluster != v.ClusterName() {
		r.volumesOfGroup.Delete(tree.ChildKey(v.GroupID, v.ID))
		v.GroupID = ""
	}

	r.dropAttachments(v.ID) // the present ones come back
	r.replaceVolume(v, r.m)
}
