package explain

import (
	"cmp"
	"strings"

	"github.com/lockstep-storage/lockstep/fsm"
)

// VolumesAndDisks names a total that includes some of Nova's disks, or none. The adjective may be empty.
func VolumesAndDisks[N int | uint64](total, disks N, adjective string) string {
	count := func(noun string) string { return Count(total, strings.TrimSpace(adjective+" "+noun)) }
	switch {
	case disks == 0:
		return count("volume")
	case disks >= total:
		return count("disk")
	}
	return count("volume") + " and disks"
}

// VolumeName returns the name of a volume. That of a disk is its name on the storage, with the name of
// its instance in place of the ID, as in web_disk.swap.
func VolumeName(v *fsm.Volume) string {
	if v.Disk == nil {
		return strings.TrimSpace(v.Name) // an empty one is stored as a space
	}
	owner := &v.Disk.Owner
	if _, kind, _ := strings.Cut(v.Name, "_"); v.Retained() { // its name on the storage begins with another ID
		return cmp.Or(owner.Name, owner.ID) + "_" + kind
	}
	return cmp.Or(owner.Name, owner.ID) + strings.TrimPrefix(v.Name, owner.ID)
}

// DiskName is [VolumeName] for a disk of Nova. It is empty for any other id.
func DiskName(state *fsm.State, id string) string {
	if v, _ := state.Volume(id); v.Disk != nil {
		return VolumeName(&v)
	}
	return ""
}
