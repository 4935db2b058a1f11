//go:build ceph

package rbd

import (
	"github.com/ceph/go-ceph/rados"
	"github.com/ceph/go-ceph/rbd"
)

// SilentOwners returns the clients that have locked an image, and that Ceph does not hear from.
func SilentOwners(io *rados.IOContext, image *rbd.Image) ([]string, error) {
	_, silent, err := (&pool{io: io}).lockOwners(image)
	return silent, err
}
