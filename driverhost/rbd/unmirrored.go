//go:build ceph

package rbd

import (
	"fmt"
	"slices"

	"github.com/lockstep-storage/lockstep/driverhost"
)

// turnedOff returns the volumes at the site in use whose mirroring someone has disabled. Ceph's
// reports just omit those. One measurement is not enough, because a retype changes the roster last.
func (d *Driver) turnedOff(here sight, told driverhost.FailoverCompletedRequest) (names []string) {
	d.mu.Lock()
	defer d.mu.Unlock()
	before := d.unmirrored
	d.unmirrored = map[string]bool{}
	for name := range here.roster {
		_, exists := d.sizes[name]
		if _, on := here.images[name]; on || !exists || !here.standing(name, told).due {
			continue
		}
		if d.unmirrored[name] = true; before[name] {
			names = append(names, name)
		}
	}
	slices.Sort(names)
	return names
}

// without counts images that are not mirrored at all as broken.
func (has progress) without(images []string) progress {
	if len(images) == 0 {
		return has
	}
	has.volumes += uint64(len(images))
	has.broken += uint64(len(images))
	off := fmt.Errorf("%d of %d images are no longer mirrored, such as %s: run rbd mirror image enable", len(images), has.volumes, images[0])
	if has.problem != nil {
		off = fmt.Errorf("%w; %w", off, has.problem)
	}
	has.problem = off
	return has
}
