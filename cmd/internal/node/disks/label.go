package disks

import (
	"slices"
	"strings"

	"github.com/lockstep-storage/lockstep/api/instances"
	"github.com/lockstep-storage/lockstep/driverhost"
)

// labelOf returns the label for all disks of an instance: the generation, and then the names without the
// instance's ID, as in "req-1 _disk _disk.swap". The storage keeps it, so its form must not change.
func labelOf(generation string, disks []driverhost.InstanceDisk) string {
	words := []string{generation}
	for _, d := range disks {
		words = append(words, strings.TrimPrefix(d.Name, d.Instance))
	}
	return strings.Join(words, " ")
}

// parseLabel returns the generation of a disk, and the names of the disks that belong to it.
func parseLabel(d driverhost.InstanceDisk) (generation string, names []string) {
	generation, rest, _ := strings.Cut(d.Label, " ")
	for suffix := range strings.FieldsSeq(rest) {
		names = append(names, d.Instance+suffix)
	}
	return generation, names
}

func namesOf(disks []driverhost.InstanceDisk) (names []string) {
	for _, d := range disks {
		names = append(names, d.Name)
	}
	return names
}

// checkSet returns why an instance must not start on the disks that a site has of it, or nil.
func checkSet(site string, disks []driverhost.InstanceDisk, generation string) *instances.DiskError {
	if len(disks) == 0 {
		return &instances.DiskError{Cause: site + " has no disk of the instance"}
	}

	present := namesOf(disks)
	isOutdated := false
	for _, d := range disks {
		labelled, expected := parseLabel(d)
		switch {
		case !d.Writable:
			return &instances.DiskError{Cause: "disk " + d.Name + " is read-only at " + site + ", because no failover has promoted it"}
		case !d.Replicated || len(expected) == 0: // a clone inherits the label of its image
			return &instances.DiskError{Cause: "image " + d.Name + " at " + site + " is no replica of the instance's disk"}
		}

		// Each label names all disks of the instance, so a disk without a replica is noticed.
		var missing []string
		for _, name := range expected {
			if !slices.Contains(present, name) { //mutant:missing-disk-unnoticed
				missing = append(missing, name)
			}
		}
		if len(missing) > 0 {
			return &instances.DiskError{Cause: site + " has no replica of " + instances.ListDisks(d.Instance, missing)}
		}

		isOutdated = isOutdated || labelled != generation //mutant:outdated-disk-unnoticed
	}

	if isOutdated {
		return &instances.DiskError{Cause: site + " has only the disks from before the instance's last rebuild, unshelve or resize", Outdated: true}
	}
	return nil
}
