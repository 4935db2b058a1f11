//go:build ceph

package rbd

import (
	"time"

	"github.com/ceph/go-ceph/rados"
	"github.com/ceph/go-ceph/rbd"
)

// AwaitLastData changes how long a forced failover waits for the data of a site that it has closed.
func (d *Driver) AwaitLastData(within time.Duration) (was time.Duration) {
	was, d.lastData = d.lastData, within
	return was
}

// SilentOwners returns the clients that have locked an image, and that Ceph does not hear from.
func SilentOwners(io *rados.IOContext, image *rbd.Image) ([]string, error) {
	_, silent, err := (&pool{io: io}).lockOwners(image)
	return silent, err
}
