package file

import (
	"context"
	"errors"
	"fmt"

	"github.com/lockstep-storage/lockstep/driverhost"
)

// modeVolume is the file mode of a volume.
const modeVolume = 0o600

// CreateVolumeFrom creates a volume at the active site from the bytes of another volume
// or of a snapshot. It copies without the site's lock, and takes the lock only to publish
// the copy.
func (d *Driver) CreateVolumeFrom(ctx context.Context, req driverhost.CopyRequest) (driverhost.VolumeUpdate, error) {
	v := req.Volume
	source, err := sourceName(req)
	if err := errors.Join(err, checkID("volume", v.StorageID()), checkSize(v.SizeGiB)); err != nil {
		return driverhost.VolumeUpdate{}, err
	}
	s, from, err := d.copySites(ctx, req)
	if err == nil {
		err = d.createCopy(ctx, s, req.Token, v, from.place(source))
	}
	if err != nil {
		return driverhost.VolumeUpdate{}, fmt.Errorf("create volume %s of %s: %w", v.ID, source, err)
	}
	return s.update(v), nil
}

// createCopy creates a volume from the file at a path, unless the volume exists.
func (d *Driver) createCopy(ctx context.Context, s *site, token driverhost.Token, v driverhost.Volume, source string) error {
	name := volumePrefix + v.StorageID()
	draft, failed := s.stageCopy(ctx, token, name, source)
	defer draft.discard()
	e := d.volumeEntry(CallCreateVolume, token, v)
	return d.callAt(ctx, s, token, e, func(s *site) error {
		if failed == nil && draft != nil {
			failed = s.fitCopy(draft.Name(), v.SizeGiB*gib)
		}
		if failed != nil {
			return failed
		}
		if err := s.writeSidecar(volumeSidecar(v)); err != nil {
			return err
		}
		return s.publishDraft(draft, name, modeVolume)
	})
}

// copySites returns the site that gets the copy, and the site of its source. Both are in
// the same site of the backend.
func (d *Driver) copySites(ctx context.Context, req driverhost.CopyRequest) (to, from *site, err error) {
	if to, err = d.siteToCreate(ctx, req.Volume, req.Token); err != nil {
		return nil, nil, err
	}
	sites, err := d.sitesOf(sourceVolume(req).Group)
	if err != nil {
		return nil, nil, err
	}
	return to, sites[to.id], nil
}

func sourceName(req driverhost.CopyRequest) (string, error) {
	if req.Snapshot != nil {
		return snapshotPrefix + req.Snapshot.ID, checkID("snapshot", req.Snapshot.ID)
	}
	id := sourceVolume(req).StorageID()
	return volumePrefix + id, checkID("source volume", id)
}

// sourceVolume returns the volume that is copied, or whose snapshot is.
func sourceVolume(req driverhost.CopyRequest) driverhost.Volume {
	switch {
	case req.Snapshot != nil:
		return req.Snapshot.Volume
	case req.Source != nil:
		return *req.Source
	}
	return driverhost.Volume{}
}

// fitCopy extends a copy to the size of its volume, and rejects a copy that is larger.
func (d disk) fitCopy(path string, size int64) error {
	fi, err := lstat(path)
	if err != nil {
		return err
	}
	if fi.Size() > size {
		return fmt.Errorf("the source has %d bytes, more than the %d of the volume", fi.Size(), size)
	}
	return d.growFile(path, size)
}
