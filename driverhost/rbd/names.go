//go:build ceph

package rbd

import (
	"fmt"
	"strings"

	"github.com/google/uuid"

	"github.com/lockstep-storage/lockstep/driverhost"
)

func (n naming) imageOf(v driverhost.Volume) string {
	if v.Disk {
		return v.Name
	}
	return fmt.Sprintf(n.volume, v.StorageID())
}

func (n naming) snapshotOf(s driverhost.Snapshot) string { return fmt.Sprintf(n.snapshot, s.ID) }

func (n naming) imagesOf(volumes []driverhost.Volume) []string {
	names := make([]string, len(volumes))
	for i, v := range volumes {
		names[i] = n.imageOf(v)
	}
	return names
}

// isVolume reports whether an image has the name of a volume. An image that Cinder has deleted, and kept
// for its clones, has another name, so no failover or resync touches it.
func (n naming) isVolume(image string) bool { return n.storageID(image) != "" }

// storageID returns the UUID in the name of a volume's image, or the ID of a disk in Nova's pool. It is
// empty for any other name.
func (n naming) storageID(image string) string {
	if n.isNovaPool {
		return diskID(image)
	}
	return idIn(n.volume, image)
}

// snapshotID returns the UUID in the name of a tenant's snapshot, or "" for any other name.
func (n naming) snapshotID(snapshot string) string { return idIn(n.snapshot, snapshot) }

func idIn(template, name string) string {
	prefix, suffix, _ := strings.Cut(template, "%s")
	id, begins := strings.CutPrefix(name, prefix)
	id, ends := strings.CutSuffix(id, suffix)
	if !begins || !ends || uuid.Validate(id) != nil {
		return ""
	}
	return id
}
