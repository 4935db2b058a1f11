package file

import (
	"context"
	"errors"
	"fmt"
	"io/fs"

	"github.com/lockstep-storage/lockstep/driverhost"
)

// importedFile is a volume or a snapshot that an import names.
type importedFile struct {
	sidecar

	id      string
	sizeGiB int64
	volume  driverhost.Volume
}

// Inherit implements [driverhost.Inheritor]. The files must be where this driver would have
// created them. Each gets its sidecar, without which it is not replicated.
func (d *Driver) Inherit(ctx context.Context, req driverhost.InheritRequest) (flaws []driverhost.Flaw, err error) {
	var all []importedFile
	for _, v := range req.Volumes {
		all = append(all, importedFile{volumeSidecar(v), v.ID, v.SizeGiB, v})
	}
	for _, sn := range req.Snapshots {
		all = append(all, importedFile{snapshotSidecar(sn), sn.ID, sn.SizeGiB, sn.Volume})
	}
	for _, h := range all {
		flaw, err := d.inherit(ctx, req.Token, h)
		if err != nil {
			return nil, fmt.Errorf("inherit %.80q: %w", h.Name, err)
		}
		driverhost.ReportProgress(ctx)
		if flaw.Kind != "" {
			flaw.ID = h.id
			flaws = append(flaws, flaw)
		}
	}
	return flaws, nil
}

// inherit returns the zero flaw for a sound file.
func (d *Driver) inherit(ctx context.Context, token driverhost.Token, h importedFile) (flaw driverhost.Flaw, err error) {
	s, err := d.siteFor(h.volume)
	if err = errors.Join(err, checkID("volume", h.Volume), checkID("snapshot", h.id)); err != nil {
		return flaw, err
	}
	if _, err := d.sites[s.id].state(); err != nil { // no file is missing because its site is away
		return flaw, err
	}

	path := s.place(h.Name)
	fi, err := lstat(path)
	switch {
	case errors.Is(err, fs.ErrNotExist), err == nil && !fi.Mode().IsRegular():
		return driverhost.Flaw{Kind: driverhost.FlawMissing, Problem: "there is no file " + path}, nil
	case err != nil:
		return flaw, err
	case h.id == h.Volume && !d.cfg.exported() && h.volume.ProviderLocation != path:
		flaw = driverhost.Flaw{Kind: driverhost.FlawMissing, Problem: "servers would not find it: set its provider_location to " + path}
	case gibOf(fi.Size()) != h.sizeGiB:
		flaw = driverhost.Flaw{Kind: driverhost.FlawSize, Problem: fmt.Sprintf("%s has %d GiB, not %d", path, gibOf(fi.Size()), h.sizeGiB)}
	}

	return flaw, s.exclusive(ctx, func(st siteState) error {
		if err := s.enter(st, token); err != nil {
			return err
		}
		if err := s.writeSidecar(h.sidecar); err != nil {
			return err
		}
		return s.noteRetype()
	})
}
