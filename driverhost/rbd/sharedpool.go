//go:build ceph

package rbd

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	"github.com/ceph/go-ceph/rados"
	"github.com/ceph/go-ceph/rbd"

	"github.com/lockstep-storage/lockstep/driverhost"
)

// Several backends may name the same pool of Nova's, and each fails over by itself. This file keeps them
// apart: each has its own record there, and claims the instances whose disks it replicates.

// claimsObject is the RADOS object in Nova's pool whose omap maps each instance to the backend that has claimed it last.
const claimsObject = "lockstep.instances"

// backendIn returns how Nova's pool knows the backend: by the id of its pool of volumes, which no other
// backend may use. It is empty for the pool of the volumes itself.
func backendIn(conn *rados.Conn, cfg SiteConfig) (string, error) {
	if cfg.volumesPool == "" {
		return "", nil
	}
	id, err := conn.GetPoolByName(cfg.volumesPool)
	if err != nil {
		return "", fmt.Errorf("find pool %s: %w", cfg.volumesPool, err)
	}
	return strconv.FormatInt(id, 10), nil
}

// ownName returns the name of an object or a key that each backend in the pool has for itself.
func (p *pool) ownName(name string) string {
	if p.backend == "" {
		return name
	}
	return name + "." + p.backend
}

// claims tells which backend an image belongs to. In a pool of volumes, all belong to the one backend.
type claims struct {
	backend    string
	byInstance map[string]string
}

func (p *pool) readClaims() (c claims, err error) {
	if p.backend == "" {
		return c, nil
	}
	c.backend = p.backend
	c.byInstance, err = p.readOmap(claimsObject)
	return c, err
}

// isOwn reports whether this backend has claimed an image. Only then may it demote or remove the image.
func (c claims) isOwn(image string) bool { return c.byInstance[instanceOfImage(image)] == c.backend }

// mayBeOwn also accepts an image without a claim, such as a disk that an earlier release has mirrored.
func (c claims) mayBeOwn(image string) bool {
	return c.byInstance[instanceOfImage(image)] == "" || c.isOwn(image)
}

// omitForeign deletes the images of other backends from a map.
func omitForeign[M ~map[string]V, V any](p *pool, byImage M) error {
	c, err := p.readClaims()
	maps.DeleteFunc(byImage, func(name string, _ V) bool { return !c.mayBeOwn(name) })
	return err
}

// withoutForeign omits the images of other backends from a list.
func (p *pool) withoutForeign(images []string) ([]string, error) {
	if len(images) == 0 {
		return images, nil
	}
	c, err := p.readClaims()
	return filterImages(images, c.mayBeOwn), err
}

// claim records that the instances of some disks belong to this backend. The Raft log has an instance in only
// one cluster, so a call that names a disk may replace another backend's claim.
func (p *pool) claim(disks []string) error {
	if p.backend == "" {
		return nil
	}
	for some := range slices.Chunk(disks, listPage) {
		entries := map[string][]byte{}
		for _, name := range some {
			entries[instanceOfImage(name)] = []byte(p.backend)
		}
		if err := p.writeRecord(claimsObject, func(op *rados.WriteOp) { op.SetOmap(entries) }); err != nil {
			return fmt.Errorf("add to %s: %w", claimsObject, err)
		}
	}
	return nil
}

// claimedAtEither returns the images that this backend has claimed at one of two sites, and no other backend at
// the other. A site that was lost may have missed a claim.
func claimedAtEither(a, b *pool) (imageSet, error) {
	first, err := a.readClaims()
	if err != nil {
		return nil, err
	}
	second, err := b.readClaims()
	return func(name string) bool {
		return (first.isOwn(name) && second.mayBeOwn(name)) || (second.isOwn(name) && first.mayBeOwn(name))
	}, err
}

// dropUnusedClaims removes this backend's claims of the instances of which no site has an image. A claim must
// outlast its instance, because a resync removes the disks that a former primary still has.
func dropUnusedClaims(ctx context.Context, pools ...*pool) error {
	// The claims come first, so each is older than the lists of images.
	all := make([]claims, len(pools))
	for i, p := range pools {
		var err error
		if all[i], err = p.readClaims(); err != nil {
			return err
		}
	}
	hasImage := map[string]bool{}
	for _, p := range pools {
		names, err := rbd.GetImageNames(p.io)
		if err != nil {
			return fmt.Errorf("list the images: %w", err)
		}
		for _, name := range names {
			hasImage[instanceOfImage(name)] = true
		}
	}

	for i, p := range pools {
		maps.DeleteFunc(all[i].byInstance, func(instance, backend string) bool { return backend != p.backend || hasImage[instance] })
		for unused := range slices.Chunk(slices.Collect(maps.Keys(all[i].byInstance)), listPage) {
			if err := driverhost.Allowed(ctx); err != nil {
				return err
			}
			if err := p.writeRecord(claimsObject, func(op *rados.WriteOp) { op.RmOmapKeys(unused) }); err != nil {
				return fmt.Errorf("remove from %s: %w", claimsObject, err)
			}
		}
	}
	return nil
}

// instanceOfImage returns the instance of any image in Nova's pool, also of a quarantined one.
func instanceOfImage(name string) string {
	instance, _, _ := strings.Cut(strings.TrimPrefix(name, quarantinePrefix), "_")
	return instance
}
