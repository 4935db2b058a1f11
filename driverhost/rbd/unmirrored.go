//go:build ceph

package rbd

import (
	"slices"

	"github.com/lockstep-storage/lockstep/driverhost"
)

// mirroringDisabled returns the images at the active site whose mirroring someone has disabled. Ceph's
// reports just omit those. An image counts only if two measurements in a row find it, because a retype
// disables the mirroring before it changes the roster.
func (d *Driver) mirroringDisabled(view siteView, completed driverhost.FailoverCompletedRequest) (names []string) {
	d.mu.Lock()
	defer d.mu.Unlock()
	foundBefore := d.unmirrored
	d.unmirrored = map[string]bool{}
	for name := range view.roster {
		_, exists := d.sizes[name]
		_, isMirrored := view.images[name]
		if isMirrored || !exists || !view.stateOf(name, completed).expected {
			continue
		}
		d.unmirrored[name] = true
		if foundBefore[name] {
			names = append(names, name)
		}
	}
	slices.Sort(names)
	return names
}
