//go:build ceph

package rbd

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/ceph/go-ceph/rbd"

	"github.com/lockstep-storage/lockstep/driverhost"
)

// With journal mirroring, the first copy reads each version of an object at the last snapshot that the OSD lists
// for it. The OSD lists a removed snapshot until it has trimmed it, but answers a read with ENOENT. rbd-mirror
// takes that for zeros. During a first copy, the driver therefore only renames a snapshot.

// deferredPrefix begins the new name of such a snapshot. Its id follows.
const deferredPrefix = "lockstep.deleted."

func isDeferred(s rbd.SnapInfo) bool { return strings.HasPrefix(s.Name, deferredPrefix) }

// removeSnapshot deletes a snapshot if the image has it, even a protected one that has no clones.
// During a first copy it frees only the name, and [pool.removeDeferred] frees the space.
func removeSnapshot(image *rbd.Image, name string) error {
	all, err := image.GetSnapshotNames()
	if err != nil {
		return fmt.Errorf("list the snapshots of %s: %w", image.GetName(), err)
	}
	i := slices.IndexFunc(all, func(s rbd.SnapInfo) bool { return s.Name == name })
	if i < 0 || isSyncPoint(all[i]) || !slices.ContainsFunc(all, isSyncPoint) {
		return removeSnapshotNow(image, name)
	}

	// A sync point outlasts the mirroring of its image.
	mode, err := modeOf(image)
	switch {
	case err != nil:
		return err
	case mode != Journal:
		return removeSnapshotNow(image, name)
	case isDeferred(all[i]):
		return nil
	}
	newName := deferredPrefix + strconv.FormatUint(all[i].Id, 10)
	return deleteBy(image, name, func(s *rbd.Snapshot) error { return s.Rename(newName) })
}

// removeSnapshotNow is [removeSnapshot] without regard to a first copy.
func removeSnapshotNow(image *rbd.Image, name string) error {
	return deleteBy(image, name, (*rbd.Snapshot).Remove)
}

// deleteBy unprotects a snapshot, and calls remove with it. A missing snapshot is no error.
func deleteBy(image *rbd.Image, name string, remove func(*rbd.Snapshot) error) error {
	s := image.GetSnapshot(name)
	protected, err := s.IsProtected()
	if protected {
		err = s.Unprotect()
	}
	if err == nil {
		err = remove(s)
	}
	switch {
	case err == nil, cephCode(err) == codeNotFound:
		return nil
	case cephCode(err) == codeBusy:
		err = fmt.Errorf("%w: %w", driverhost.ErrBusy, err)
	}
	return fmt.Errorf("delete %s of %s: %w", name, image.GetName(), err)
}

// removeDeferred removes the snapshots that were deleted during an image's first copy, which must have ended.
func (p *pool) removeDeferred(ctx context.Context, name string) error {
	return p.withImage(name, func(image *rbd.Image) error {
		if err := errors.Join(driverhost.Allowed(ctx), p.refuseSilentOwner(image)); err != nil {
			return err
		}
		all, err := image.GetSnapshotNames()
		for _, s := range all {
			if isDeferred(s) {
				err = errors.Join(err, removeSnapshotNow(image, s.Name))
			}
		}
		return err
	})
}
