package file

import (
	"context"
	"errors"
	"fmt"
	"os"

	"github.com/lockstep-storage/lockstep/driverhost"
)

// WriteImage implements [driverhost.ImageCopier].
func (d *Driver) WriteImage(ctx context.Context, req driverhost.ImageRequest) (driverhost.VolumeUpdate, error) {
	v := req.Volume
	if err := errors.Join(checkID("volume", v.StorageID()), checkSize(v.SizeGiB)); err != nil {
		return driverhost.VolumeUpdate{}, err
	}
	e := d.volumeEntry(CallWriteImage, req.Token, v)
	s, err := d.siteToCreate(ctx, v, req.Token)
	if err == nil {
		// The agent's own file is not a part of a site, so its path may have links.
		err = d.rewrite(ctx, s, req.Token, e, v, func(dst *os.File) error { return copyFile(ctx, dst, os.Open, req.Path) })
	}
	if err != nil {
		return driverhost.VolumeUpdate{}, fmt.Errorf("write image %s to volume %s: %w", req.Image.ID, v.ID, err)
	}
	return s.update(v), nil
}

// ReadImage implements [driverhost.ImageCopier].
func (d *Driver) ReadImage(ctx context.Context, req driverhost.ImageRequest) error {
	if err := d.readImage(ctx, req); err != nil {
		return fmt.Errorf("read volume %s for image %s: %w", req.Volume.ID, req.Image.ID, err)
	}
	return nil
}

func (d *Driver) readImage(ctx context.Context, req driverhost.ImageRequest) error {
	s, path, err := d.locate(req.Volume, req.Token)
	if err != nil {
		return err
	}
	dst, err := os.OpenFile(req.Path, os.O_WRONLY, 0)
	if err != nil {
		return err
	}
	return errors.Join(s.captureFile(ctx, dst, path), dst.Close())
}
