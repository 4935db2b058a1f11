//go:build ceph

package rbd

import (
	"slices"

	"github.com/lockstep-storage/lockstep/driverhost"
)

// mirroringDisabled returns the volumes at the site in use whose mirroring someone has disabled. Ceph's
// reports just omit those. One measurement is not enough, because a retype changes the roster last.
func (d *Driver) mirroringDisabled(here siteView, told driverhost.FailoverCompletedRequest) (names []string) {
	d.mu.Lock()
	defer d.mu.Unlock()
	before := d.unmirrored
	d.unmirrored = map[string]bool{}
	for name := range here.roster {
		_, exists := d.sizes[name]
		if _, on := here.images[name]; on || !exists || !here.stateOf(name, told).expected {
			continue
		}
		if d.unmirrored[name] = true; before[name] {
			names = append(names, name)
		}
	}
	slices.Sort(names)
	return names
}
