package fsm

import "slices"

// keepVolumeBackups adds the backups of volumes that only the restored state knows. The present
// records all stay, because they describe the stores, and may be the last copies of lost volumes.
func (r *restoration) keepVolumeBackups(from *State) {
	for b := range values(from.backups) {
		if _, exists := r.backups.Get(b.ID); exists || r.deleted(b.Index) {
			continue
		}
		if _, taken := r.backupOrder.Get(b.Index); taken {
			b.Index = r.nextIn(r.backupOrder, r.m)
		}
		r.addBackup(&b)
	}
	for _, b := range slices.Collect(values(r.backups)) {
		if b.Status.busy() && len(r.JobsOf(b.ID)) == 0 {
			b.Status, b.Problem = StatusError, refuse(ErrConflict, OperationAbandoned)
			r.putBackup(&b, r.m)
		}
	}
	for _, last := range slices.Collect(values(r.restores)) {
		if _, exists := r.volumes.Get(last.VolumeID); !exists {
			r.restores.Delete(last.VolumeID)
		}
	}
}
