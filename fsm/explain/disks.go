package explain

import (
	"cmp"
	"strings"

	"github.com/lockstep-storage/lockstep/fsm"
)

// VolumeName returns the name of a volume. That of a disk is its name on the storage, with the name of
// its instance in place of the ID, as in web_disk.swap.
func VolumeName(v *fsm.Volume) string {
	if v.Disk == nil {
		return v.Name
	}
	owner := &v.Disk.Owner
	return cmp.Or(owner.Name, owner.ID) + strings.TrimPrefix(v.Name, owner.ID)
}

// DiskName is [VolumeName] for a disk of Nova. It is empty for any other id.
func DiskName(state *fsm.State, id string) string {
	if v, _ := state.Volume(id); v.Disk != nil {
		return VolumeName(&v)
	}
	return ""
}
