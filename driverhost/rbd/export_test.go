//go:build ceph

package rbd

import (
	"context"

	"github.com/ceph/go-ceph/rados"
	"github.com/ceph/go-ceph/rbd"
)

// SilentOwners returns the clients that have locked an image, and that Ceph does not hear from.
func SilentOwners(io *rados.IOContext, image *rbd.Image) ([]string, error) {
	_, silent, err := (&pool{io: io}).lockOwners(image)
	return silent, err
}

// RemoveListedReplica is the step of a resync that has listed an image as the replica of a deleted volume.
func (d *Driver) RemoveListedReplica(ctx context.Context, io *rados.IOContext, name string) error {
	return d.removeDeleted(ctx, &pool{io: io}, map[string]mirrored{name: {name: name}}, nil)
}
