package replica

import "github.com/lockstep-storage/lockstep/driverhost/rbd/internal/cls"

// ChangedObjects returns the objects that may have changed after a snapshot, in ascending order.
// It gets that snapshot's map, followed by those of all later snapshots and of the image. The maps
// must be valid.
func ChangedObjects(maps []cls.ObjectMap) []uint64 {
	var count uint64
	for _, m := range maps {
		count = max(count, m.Len())
	}
	changed := []uint64{}
	for object := range count {
		if hasChanged(maps, object) {
			changed = append(changed, object)
		}
	}
	return changed
}

func hasChanged(maps []cls.ObjectMap, object uint64) bool {
	// A discard removes an object without marking it as changed.
	unchanged := cls.ObjectAbsent
	if maps[0].MayExist(object) {
		unchanged = cls.ObjectClean
	}
	for _, later := range maps[1:] {
		if later.State(object) != unchanged { //mutant:rbd-discard-is-no-change
			return true
		}
	}
	return false
}
