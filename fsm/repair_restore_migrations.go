package fsm

import "slices"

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
		_, unknown := r.migrationTo(&v)
		if exists || r.deleted(v.Index) || v.Role == RoleCopy && !unknown {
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
		if _, saved := r.volumes.Get(v.ID); !saved && !r.forgets(&mg) {
			v.Index, v.VolumeType = r.nextIn(r.volumeOrder, r.m), r.keepType(v.VolumeType)
			r.addVolume(&v)
		}
	}
	for mg := range r.now.Migrations() {
		if !r.forgets(&mg) {
			mg.Type = r.keepType(mg.Type)
			r.putMigration(&mg)
		}
	}
}

// forgets reports whether the backup lacks the volume of a migration whose other side may have its only
// whole data. The storage then keeps both.
func (r *restoration) forgets(mg *Migration) bool {
	_, saved := r.volumes.Get(mg.VolumeID)
	return !saved && (mg.Connected || mg.copyComplete())
}

// keepHome gives the backup's record the storage to which its volume has migrated since, and its present key.
// The backup's snapshots were deleted before that.
func (r *restoration) keepHome(v, is *Volume) {
	_, migrates := r.now.Migration(v.ID)
	if !r.has(migratesVolumes) || v.home() == is.home() && !migrates && v.MigrationStatus != migrating {
		return
	}
	v.setHome(is.home()) //mutant:restore-undoes-a-migration
	v.CreatedZone = is.CreatedZone
	v.MigrationStatus, v.Reference, v.AdminMetadata = is.MigrationStatus, is.Reference, is.AdminMetadata
	if !is.busy() {
		v.Status, v.Nominal = is.Status, is.Nominal
	}
	if g, ok := r.groups.Get(v.GroupID); ok && g.Cluster != v.clusterName() {
		r.volumesOfGroup.Delete(childKey(v.GroupID, v.ID))
		v.GroupID = ""
	}
	r.dropAttachments(v.ID) // the present ones come back
	r.replaceVolume(v, r.m)
}
