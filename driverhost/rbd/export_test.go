//go:build ceph

package rbd

import (
	"context"
	"time"

	"github.com/ceph/go-ceph/rados"
	"github.com/ceph/go-ceph/rbd"

	"github.com/lockstep-storage/lockstep/driverhost"
)

// SilentOwners returns the clients that have locked an image, and that Ceph does not hear from.
func SilentOwners(io *rados.IOContext, image *rbd.Image) ([]string, error) {
	_, silent, err := (&pool{io: io}).lockOwners(image)
	return silent, err
}

// RemoveListedReplica is the step of a resync that has listed an image as the replica of a deleted volume.
func (d *Driver) RemoveListedReplica(ctx context.Context, io *rados.IOContext, name string) error {
	return d.removeDeleted(ctx, &pool{io: io, kind: breakingConnection}, map[string]mirroredImage{name: {name: name}}, nil)
}

// TimeRollback blocklists the clients of a replica, and returns how long its rollback then takes.
func (d *Driver) TimeRollback(ctx context.Context, site, name string) (took time.Duration, err error) {
	err = d.sites[site].withPool(allowLockBreaking(ctx), func(p *pool) error {
		if err := d.blocklistClients(ctx, p, []string{name}, atTarget); err != nil {
			return err
		}
		return p.viewImage(name, func(i *rbd.Image) error {
			began := time.Now()
			_, err := (&poolPromotion{d: d, p: p}).rollBack(ctx, i)
			took = time.Since(began)
			return err
		})
	})
	return took, err
}

// LibrbdSparesLocks is what the driver has found out about the loaded librbd.
func LibrbdSparesLocks() bool { return librbdSparesLocks() }

// DistrustLibrbd makes the drivers of this process act as with a librbd that breaks locks, until undo is called.
func DistrustLibrbd() (undo func()) {
	detect := librbdSparesLocks
	librbdSparesLocks = func() bool { return false }
	return func() { librbdSparesLocks = detect }
}

// OpenPools opens the driver that [Serve] would.
func OpenPools(options []byte, req driverhost.OpenRequest) (driverhost.Driver, error) {
	cfg, sites, err := (&sharedSites{parse: ParseConfig}).sitesOf(options)
	if err != nil {
		return nil, err
	}
	return openPools(cfg, sites.volumes, sites.disks, req)
}
