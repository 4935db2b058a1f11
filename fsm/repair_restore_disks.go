package fsm

import "slices"

// dropOutdatedDisks removes the backup's records of Nova's disks, as far as the present state knows the
// instance or has seen the record end. A member compares the remaining ones with Nova and the storage.
func (r *restoration) dropOutdatedDisks() {
	for _, v := range slices.Collect(r.Disks()) {
		_, idIsTaken := r.now.volumes.Get(v.ID)
		isKnown := len(r.now.DisksOf(v.Disk.Owner.ID)) > 0
		if isKnown || idIsTaken || r.deleted(v.Index) {
			r.removeVolume(&v)
		}
	}
}

// keepDisks carries over the present records of Nova's disks. They describe the storage, and no user has made them.
func (r *restoration) keepDisks() {
	for seen := range r.now.Disks() {
		if _, idIsTaken := r.volumes.Get(seen.ID); idIsTaken {
			continue
		}
		v, _ := r.now.stored(seen.ID)
		v.Index = r.nextIn(r.volumeOrder, r.m)
		r.addVolume(&v)
	}
}
