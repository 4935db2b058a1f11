package rbd

import (
	"regexp"

	"github.com/google/uuid"
)

// diskName matches the images that Nova's libvirt driver keeps for an instance, except those of a rescue.
var diskName = regexp.MustCompile(`^([0-9a-f]{8}(?:-[0-9a-f]{4}){3}-[0-9a-f]{12})_disk(?:\.(?:local|eph[0-9]+|swap|config))?$`)

// instanceOfDisk returns the UUID of the instance that has a disk, or "" for any other name.
func instanceOfDisk(name string) string {
	if match := diskName.FindStringSubmatch(name); match != nil {
		return match[1]
	}
	return ""
}

func rootDiskOf(instance string) string { return instance + "_disk" }

// diskID returns the ID of a disk's record, or "" for any other name. The log stores it, so it must never change.
func diskID(name string) string {
	instance, err := uuid.Parse(instanceOfDisk(name))
	if err != nil {
		return ""
	}
	return uuid.NewSHA1(instance, []byte(name)).String()
}
