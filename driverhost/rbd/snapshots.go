//go:build ceph

package rbd

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"slices"
	"strings"
	"sync"
	"unicode/utf8"

	"github.com/ceph/go-ceph/rados"
	"github.com/ceph/go-ceph/rbd"

	"github.com/lockstep-storage/lockstep/driverhost"
)

// RevertVolume implements [driverhost.Reverter].
func (d *Driver) RevertVolume(ctx context.Context, req driverhost.SnapshotRequest) (driverhost.VolumeUpdate, error) {
	ctx = allowLockBreaking(ctx)
	v := req.Snapshot.Volume
	return driverhost.VolumeUpdate{}, d.withToken(ctx, req.Token, v, func(p *pool) error {
		err := d.revert(ctx, p, req.Snapshot)
		if errors.Is(err, errFlattened) {
			return d.revert(ctx, p, req.Snapshot)
		}
		return err
	})
}

func (d *Driver) revert(ctx context.Context, p *pool, s driverhost.Snapshot) error {
	name := d.imageOf(s.Volume)
	link, err := p.parentLinkOf(name)
	if err != nil {
		return err
	}
	err = viewSnapshot(p.io, name, d.snapshotOf(s), func(source disk) error { return d.rewriteInPlace(ctx, p, s.Volume, source) })
	return errors.Join(err, p.confirmParent(link))
}

// viewSnapshot calls do with the data of an image at a snapshot.
func viewSnapshot(io *rados.IOContext, name, snapshot string, do func(disk) error) error {
	image, err := rbd.OpenImageReadOnly(io, name, snapshot)
	if err != nil {
		return fmt.Errorf("open %s@%s: %w", name, snapshot, err)
	}
	defer func() { _ = image.Close() }()
	source, err := diskOf(image)
	if err != nil {
		return err
	}
	return do(source)
}

// ManageSnapshot implements [driverhost.SnapshotAdopter]. A reference is the name of a snapshot of
// the volume's image.
func (d *Driver) ManageSnapshot(ctx context.Context, req driverhost.ManageSnapshotRequest) (driverhost.ManagedSnapshot, error) {
	ctx = allowLockBreaking(ctx)
	v := req.Snapshot.Volume
	name := d.snapshotOf(req.Snapshot)
	managed := driverhost.ManagedSnapshot{ProviderID: &name}
	err := d.withToken(ctx, req.Token, v, func(p *pool) error {
		return p.withImage(d.imageOf(v), func(i *rbd.Image) (err error) {
			if managed.SizeGiB, err = adoptSnapshot(ctx, i, req.Reference, name); err != nil {
				return fmt.Errorf("adopt snapshot %q of %s: %w", req.Reference, i.GetName(), err)
			}
			// Cinder protects all its snapshots, and earlier releases delete no protected one.
			if err := i.GetSnapshot(name).Unprotect(); err != nil && cephCode(err) != codeInvalid {
				d.log.Warn("adopted snapshot stays protected", "snapshot", name, "error", err)
			}
			// applyMirroring takes a mirror snapshot, or the new name would wait for the next one.
			return errors.Join(p.protectIfInherited(i, name), d.applyMirroring(ctx, p, i, v))
		})
	})
	return managed, err
}

// adoptSnapshot renames a snapshot, unless an earlier attempt has done so.
func adoptSnapshot(ctx context.Context, image *rbd.Image, reference, name string) (sizeGiB int64, err error) {
	sizes, err := userSnapshots(image)
	switch {
	case err != nil || sizes[name] > 0:
		return sizes[name], err
	case sizes[reference] == 0:
		return 0, fs.ErrNotExist
	}
	if err := driverhost.Allowed(ctx); err != nil {
		return 0, err
	}
	return sizes[reference], image.GetSnapshot(reference).Rename(name)
}

// isInternal reports whether Cinder or the driver has taken a snapshot for its own use.
func isInternal(s rbd.SnapInfo) bool {
	return isCinderSnapshot(s) || isDrillSnapshot(s) || isDeferred(s) || isPoint(s) || strings.HasPrefix(s.Name, copyPrefix)
}

// userSnapshots returns the sizes in GiB of an image's snapshots by name, except for those that
// Ceph, Cinder or the driver have taken for their own use.
func userSnapshots(image *rbd.Image) (map[string]int64, error) {
	all, err := image.GetSnapshotNames()
	if err != nil {
		return nil, err
	}
	sizes := map[string]int64{}
	for _, s := range all {
		kind, err := image.GetSnapNamespaceType(s.Id)
		if err != nil && cephCode(err) != codeNotFound {
			return nil, err
		}
		own := kind != rbd.SnapNamespaceTypeUser || isSyncPoint(s) || isInternal(s)
		if err == nil && !own && utf8.ValidString(s.Name) {
			sizes[s.Name] = wholeGiB(s.Size)
		}
	}
	return sizes, nil
}

// UnmanageSnapshot implements [driverhost.SnapshotAdopter]. The snapshot keeps its name.
func (d *Driver) UnmanageSnapshot(ctx context.Context, req driverhost.SnapshotRequest) error {
	ctx = allowLockBreaking(ctx)
	return d.withToken(ctx, req.Token, req.Snapshot.Volume, func(*pool) error { return nil })
}

// ManageableSnapshots implements [driverhost.SnapshotAdopter]. It lists the snapshots of all
// volumes, because it cannot tell which of them the log knows.
func (d *Driver) ManageableSnapshots(ctx context.Context, req driverhost.ManageableSnapshotsRequest) ([]driverhost.ManageableSnapshot, error) {
	all, err := runCancellable(ctx, func() (all []driverhost.ManageableSnapshot, err error) {
		err = d.activeSite().withPool(ctx, func(p *pool) error {
			all, err = p.listUserSnapshots(ctx)
			return err
		})
		return all, err
	})
	if err != nil {
		return nil, fmt.Errorf("list the snapshots: %w", err)
	}
	all = slices.DeleteFunc(all, func(s driverhost.ManageableSnapshot) bool { return s.Reference <= req.After })
	slices.SortFunc(all, func(a, b driverhost.ManageableSnapshot) int {
		return cmp.Or(cmp.Compare(a.Reference, b.Reference), cmp.Compare(a.Source, b.Source))
	})
	return all[:min(len(all), req.Limit)], nil
}

// listUserSnapshots returns the users' snapshots of all volumes, in any order.
func (p *pool) listUserSnapshots(ctx context.Context) (all []driverhost.ManageableSnapshot, err error) {
	names, err := p.listVolumes()
	if err != nil {
		return nil, err
	}
	var mu sync.Mutex
	errs := inParallel(names, func(name string) error {
		defer driverhost.ReportProgress(ctx)
		return p.viewImage(name, func(i *rbd.Image) error {
			sizes, err := userSnapshots(i)
			mu.Lock()
			defer mu.Unlock()
			for reference, size := range sizes {
				all = append(all, driverhost.ManageableSnapshot{Reference: reference, Source: strings.ToValidUTF8(name, "?"), SizeGiB: size})
			}
			return err
		})
	})
	return all, errors.Join(slices.DeleteFunc(errs, func(err error) bool { return cephCode(err) == codeNotFound })...)
}
