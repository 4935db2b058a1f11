//go:build ceph

package rbd

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"strings"
	"unicode/utf8"

	"github.com/ceph/go-ceph/rbd"

	"github.com/lockstep-storage/lockstep/driverhost"
)

// nameKey is the key in an image's metadata for the name that it had before its adoption.
const nameKey = "lockstep.name"

// unmanagedPrefix begins the name of a released volume that had no name before.
const unmanagedPrefix = "unmanaged-"

// ManageVolume implements [driverhost.Driver]. A reference is the name of an image in the pool. Lockstep rejects
// the name of a volume that its state has. An image with such a name is therefore missing from the state, for
// example after a state restore.
func (d *Driver) ManageVolume(ctx context.Context, req driverhost.ManageVolumeRequest) (driverhost.ManagedVolume, error) {
	ctx = allowLockBreaking(ctx)
	if err := checkSupported(req.Volume); err != nil {
		return driverhost.ManagedVolume{}, err
	}

	name := d.imageOf(req.Volume)
	managed := driverhost.ManagedVolume{ProviderID: &name}
	err := d.withToken(ctx, req.Token, req.Volume, func(p *pool) error {
		if err := p.adoptImage(ctx, req.Reference, name); err != nil {
			return err
		}
		if req.Volume.Replicated {
			if err := p.flattenClones(ctx, name, rbd.NoSnapshot); err != nil {
				return err
			}
		}

		return p.withImage(name, func(i *rbd.Image) error {
			size, err := i.GetSize()
			if err != nil {
				return err
			}
			managed.SizeGiB = wholeGiB(size)
			if err := growImage(ctx, i, managed.SizeGiB); err != nil {
				return err
			}
			return d.applyVolumeType(ctx, p, i, req.Volume)
		})
	})
	return managed, err
}

// wholeGiB rounds a size in bytes up to GiB, and to at least one.
func wholeGiB(size uint64) int64 { return max(1, int64((size+gib-1)/gib)) }

// adoptImage renames an image, unless an earlier attempt has done so.
func (p *pool) adoptImage(ctx context.Context, reference, name string) error {
	var was string
	err := p.viewImage(name, func(i *rbd.Image) (err error) {
		was, err = i.GetMetadata(nameKey)
		return err
	})
	switch {
	case err == nil && was == reference:
		return nil
	case cephCode(err) != codeNotFound:
		return fmt.Errorf("adopt %q: %s exists already: %w", reference, name, err)
	}

	if m := p.describeManageable(reference); m.Unsafe != "" {
		return fmt.Errorf("adopt %q: %s: %w", reference, m.Unsafe, fs.ErrInvalid)
	}
	if err := driverhost.Allowed(ctx); err != nil {
		return err
	}

	err = p.withImage(reference, func(i *rbd.Image) error { return i.SetMetadata(nameKey, reference) })
	if err == nil {
		err = rbd.GetImage(p.io, reference).Rename(name)
	}
	if err != nil {
		return fmt.Errorf("adopt %q: %w", reference, err)
	}
	return nil
}

// UnmanageVolume implements [driverhost.Driver]. The image gets its old name back, unless
// that is a volume's, and is not mirrored any more.
func (d *Driver) UnmanageVolume(ctx context.Context, req driverhost.VolumeRequest) error {
	ctx = allowLockBreaking(ctx)
	name := d.imageOf(req.Volume)
	return d.withToken(ctx, req.Token, req.Volume, func(p *pool) error {
		released := req.Volume
		released.Replicated = false
		if err := p.beforeReplicationChange(ctx, req.Volume, released); err != nil {
			return err
		}

		fallbackName := unmanagedPrefix + req.Volume.ID
		formerName := fallbackName
		err := p.withImage(name, func(i *rbd.Image) error {
			if stored, err := i.GetMetadata(nameKey); err == nil && !d.isVolume(stored) {
				formerName = stored
			}
			return errors.Join(d.applyMirroring(ctx, p, i, released), dropSnapshots(i, isOwnBackup))
		})
		if cephCode(err) == codeNotFound {
			return nil
		}
		if err != nil {
			return err
		}
		return p.restoreName(ctx, name, formerName, fallbackName)
	})
}

// restoreName gives an image its former name, or the fallback name if that is taken.
func (p *pool) restoreName(ctx context.Context, name, formerName, fallbackName string) error {
	if err := driverhost.Allowed(ctx); err != nil {
		return err
	}
	err := rbd.GetImage(p.io, name).Rename(formerName)
	if cephCode(err) == codeExists {
		err = rbd.GetImage(p.io, name).Rename(fallbackName)
	}
	if err != nil {
		return fmt.Errorf("release %s: %w", name, err)
	}
	return nil
}

// ManageableVolumes implements [driverhost.Driver]. It lists volumes, too, because it cannot tell which of them
// Lockstep's state has.
func (d *Driver) ManageableVolumes(ctx context.Context, req driverhost.ManageableRequest) ([]driverhost.Manageable, error) {
	return runCancellable(ctx, func() (all []driverhost.Manageable, err error) {
		err = d.activeSite().withPool(ctx, func(p *pool) error {
			names, err := rbd.GetImageNames(p.io)
			if err != nil {
				return fmt.Errorf("list the images: %w", err)
			}
			names = filterImages(names, utf8.ValidString) // a reference is text
			all = inParallel(driverhost.NamesAfter(names, req.After, req.Limit), func(name string) driverhost.Manageable {
				defer driverhost.ReportProgress(ctx)
				return p.describeManageable(name)
			})
			return nil
		})
		return all, err
	})
}

// describeManageable describes an image that could become a volume. Clients may use an image that is a volume
// already: the mirror daemon of the other site, and the servers to which it was attached before Lockstep's state
// lost it.
func (p *pool) describeManageable(name string) driverhost.Manageable {
	m := driverhost.Manageable{Reference: name}
	err := p.viewImage(name, func(i *rbd.Image) error {
		size, err := i.GetSize()
		if err != nil {
			return err
		}
		m.SizeGiB = wholeGiB(size)

		info, err := i.GetMirrorImageInfo()
		if err != nil {
			return err
		}
		users, err := i.ListWatchers()
		switch {
		case err != nil:
			return err
		case info.State == rbd.MirrorImageEnabled && !info.Primary:
			return errors.New("it is a copy of an image at the other site")
		case strings.HasPrefix(name, incomingPrefix):
			return errors.New("it is an incomplete copy of an image")
		case strings.HasSuffix(name, deletedSuffix):
			return errors.New("it is a deleted volume that has copies")
		case len(users) > 0 && !p.isVolume(name):
			return fmt.Errorf("a client at %s uses it", users[0].Addr)
		}
		return nil
	})
	if err != nil {
		m.Unsafe = err.Error()
	}
	return m
}

// RetypeVolume implements [driverhost.Driver].
func (d *Driver) RetypeVolume(ctx context.Context, req driverhost.RetypeVolumeRequest) (driverhost.VolumeUpdate, error) {
	ctx = allowLockBreaking(ctx)
	v := req.Volume
	v.Replicated = req.Replicated
	v.Type = req.Type
	v.Multiattach = isMultiattach(req.Type)

	// An earlier release has made volumes that are unsupported already. Those may still change their type.
	if err := checkSupported(v); err != nil && checkSupported(req.Volume) == nil {
		return driverhost.VolumeUpdate{}, err
	}
	err := d.withToken(ctx, req.Token, req.Volume, func(p *pool) error {
		if err := p.beforeReplicationChange(ctx, req.Volume, v); err != nil {
			return err
		}
		return p.withImage(d.imageOf(v), func(i *rbd.Image) error {
			if err := d.applyVolumeType(ctx, p, i, v); err != nil {
				return err
			}
			return dropLimits(i, req.Volume.Type, v.Type)
		})
	})
	return driverhost.VolumeUpdate{}, err
}
