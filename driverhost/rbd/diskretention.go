//go:build ceph

package rbd

import (
	"context"
	"fmt"
	"io/fs"
	"slices"
	"strings"

	"github.com/ceph/go-ceph/rbd"

	"github.com/lockstep-storage/lockstep/driverhost"
)

var _ driverhost.DiskRetainer = (*twoPools)(nil)

// RetainDisk implements [driverhost.DiskRetainer]. Nova deletes every image whose name begins with the ID of its
// instance, so the disk leaves the trash under the ID of an instance that does not exist.
func (t *twoPools) RetainDisk(ctx context.Context, req driverhost.DisksRequest) (result driverhost.DisksResult, err error) {
	if len(req.Names) != 1 {
		return result, fmt.Errorf("%d disks are named, not one: %w", len(req.Names), fs.ErrInvalid)
	}
	name := req.Names[0]
	retained := req.RetainAs + strings.TrimPrefix(name, req.Instance)
	if req.RetainAs != "" && instanceOfDisk(retained) != req.RetainAs {
		return result, fmt.Errorf("%q is no UUID: %w", req.RetainAs, fs.ErrInvalid)
	}

	err = t.changeNovaPool(ctx, req, func(p *pool) error {
		found, err := p.findWithPoints(name, retained, req)
		if found != "" {
			result.Disks = []driverhost.InstanceDisk{newDisk(found)}
		}
		return err
	})
	return result, err
}

// findWithPoints returns the name of the image that has the points of a request, or "". It restores that image if needed.
func (p *pool) findWithPoints(name, retained string, req driverhost.DisksRequest) (string, error) {
	isPresent, err := hasAnyPoint(req.Points, func() (*rbd.Image, error) { return rbd.OpenImageReadOnly(p.io, name, rbd.NoSnapshot) })
	switch {
	case err != nil:
		return "", err
	case isPresent:
		return name, nil
	case req.RetainAs == "":
		return "", nil
	}

	wasRestored, err := hasAnyPoint(req.Points, func() (*rbd.Image, error) { return rbd.OpenImageReadOnly(p.io, retained, rbd.NoSnapshot) })
	if err != nil {
		return "", err
	}
	if !wasRestored {
		id, err := p.findInTrash(name, req.Points)
		if err != nil || id == "" {
			return "", err
		}
		if err := rbd.TrashRestore(p.io, id, retained); err != nil {
			return "", fmt.Errorf("restore %s from the trash: %w", name, err)
		}
	}
	return retained, p.claim([]string{retained})
}

// findInTrash returns the ID of the deleted image with a name that has any of some points, or "".
func (p *pool) findInTrash(name string, points []string) (string, error) {
	trash, err := rbd.GetTrashList(p.io)
	if err != nil {
		return "", fmt.Errorf("list the trash: %w", err)
	}
	for _, entry := range trash {
		if entry.Name != name {
			continue
		}
		found, err := hasAnyPoint(points, func() (*rbd.Image, error) { return rbd.OpenImageByIdReadOnly(p.io, entry.Id, rbd.NoSnapshot) })
		if err != nil || found {
			return entry.Id, err
		}
	}
	return "", nil
}

// hasAnyPoint reports whether an image exists, and has the snapshot of any of some points.
func hasAnyPoint(points []string, open func() (*rbd.Image, error)) (bool, error) {
	image, err := open()
	if cephCode(err) == codeNotFound {
		return false, nil
	}
	if err != nil {
		return false, err
	}
	snapshots, err := image.GetSnapshotNames()
	_ = image.Close() // nothing was written
	return slices.ContainsFunc(snapshots, func(s rbd.SnapInfo) bool {
		return slices.ContainsFunc(points, func(id string) bool { return s.Name == pointSnapshot(id) })
	}), err
}

// DeleteVolume implements [driverhost.Driver]. The only disks that Lockstep deletes are retained ones.
func (t *twoPools) DeleteVolume(ctx context.Context, req driverhost.VolumeRequest) error {
	return t.driverOf(req.Volume).DeleteVolume(ctx, req)
}
