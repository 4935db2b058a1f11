package replica

import (
	"slices"

	"github.com/lockstep-storage/lockstep/driverhost/rbd/internal/cls"
)

// ObjectsToCompare returns the objects in which a replica may differ, if it was equal at a snapshot of its source.
// It gets the maps of the source as [ChangedObjects] does, up to the snapshot that the replica has now, and the
// map of the replica. The objects are in ascending order.
func ObjectsToCompare(source []cls.ObjectMap, replica cls.ObjectMap) []uint64 {
	objects := ChangedObjects(source)

	// An object that was written, copied and discarded again leaves no mark once the snapshot in between is
	// removed. rbd-mirror does not copy the discard, so only the replica's map has the object.
	latest := source[len(source)-1]
	for object := range latest.Len() {
		if replica.MayExist(object) && !latest.MayExist(object) {
			objects = append(objects, object)
		}
	}
	slices.Sort(objects)
	return slices.DeleteFunc(slices.Compact(objects), func(object uint64) bool { return object >= latest.Len() })
}
