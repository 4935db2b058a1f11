//go:build ceph

package rbd

import (
	"context"
	"errors"
	"fmt"
	"net/url"
	"strings"

	"github.com/ceph/go-ceph/rados"
	"github.com/ceph/go-ceph/rbd"

	"github.com/lockstep-storage/lockstep/driverhost"
)

// errNotCloneable means that Ceph refuses to clone a Glance image that the driver can read.
var errNotCloneable = errors.New("the image needs layering and a protected snapshot, and the Ceph user 'profile rbd-read-only' in its pool")

// glanceImage is the open snapshot in which Glance stores an image.
type glanceImage struct {
	io       *rados.IOContext
	name     string
	snapshot string
	data     disk
}

// CloneImage implements [driverhost.ImageCloner]. A new, unreplicated volume is a copy-on-write
// clone of the image, unless [Config.FullCopies] is set. Any other volume gets a copy of the data.
func (d *Driver) CloneImage(ctx context.Context, req driverhost.ImageRequest) (driverhost.VolumeUpdate, error) {
	ctx = allowLockBreaking(ctx)
	err := d.withTokenForCreate(ctx, req.Token, req.Volume, func(p *pool) error {
		for _, location := range req.Locations {
			found := false
			err := p.viewLocation(location, req.Image, func(source glanceImage) error {
				found = true
				return d.cloneOrCopy(ctx, p, req, source)
			})
			if found {
				return err
			}
			d.log.Debug("location of an image not used", "image", req.Image.ID, "error", err)
		}
		return fmt.Errorf("image %s cannot be read in this Ceph cluster: %w", req.Image.ID, errors.ErrUnsupported)
	})
	return driverhost.VolumeUpdate{ProviderID: new(d.imageOf(req.Volume))}, err
}

// viewLocation calls do with the image at rbd://FSID/POOL/IMAGE/SNAPSHOT. Glance may let users set
// locations, so one that is not named after the image could be another project's volume.
func (p *pool) viewLocation(location string, image driverhost.Image, do func(glanceImage) error) error {
	fsid, _, _ := strings.Cut(p.identity, "/")
	address, err := url.Parse(location)
	if err != nil || address.Scheme != "rbd" || address.Host != fsid {
		return errors.New("the location is not in this cluster")
	}

	parts := strings.Split(strings.TrimPrefix(address.Path, "/"), "/")
	if len(parts) != 3 || parts[1] != image.ID || parts[2] == "" {
		return errors.New("the location is not a snapshot of an image with this id")
	}

	io, err := p.conn.OpenIOContext(parts[0])
	if err != nil {
		return fmt.Errorf("open pool %q: %w", parts[0], err)
	}
	defer io.Destroy()
	return viewSnapshot(io, parts[1], parts[2], func(data disk) error {
		if data.size != image.Size {
			return fmt.Errorf("the snapshot has %d bytes, not %d", data.size, image.Size)
		}
		return do(glanceImage{io: io, name: parts[1], snapshot: parts[2], data: data})
	})
}

// cloneOrCopy gives the volume of a request the data of a Glance image.
func (d *Driver) cloneOrCopy(ctx context.Context, p *pool, req driverhost.ImageRequest, source glanceImage) error {
	v := req.Volume
	if !d.mayBeClone(v) || req.Replace || p.mayExist(d.imageOf(v)) {
		return d.writeVolumeData(ctx, p, req, source.data)
	}
	if err := checkFits(source.data, v); err != nil {
		return err
	}

	err := p.cloneGlanceImage(ctx, source, incomingPrefix+v.ID)
	if errors.Is(err, errNotCloneable) {
		d.log.Warn("copying an image that Ceph cannot clone", "image", req.Image.ID, "error", err)
		return d.writeVolumeData(ctx, p, req, source.data)
	}
	if err != nil {
		return err
	}

	return p.finishIncoming(ctx, v, func(i *rbd.Image) error {
		if err := growImage(ctx, i, v.SizeGiB); err != nil {
			return err
		}
		return d.applyVolumeType(ctx, p, i, v)
	})
}

// cloneGlanceImage makes a clone, in place of what an interrupted call has left. Like Cinder, it
// leaves the clone format to the cluster, because Glance may rely on format 1 to refuse the
// deletion of an image that is in use.
func (p *pool) cloneGlanceImage(ctx context.Context, source glanceImage, name string) error {
	options, err := newOptions()
	if err != nil {
		return err
	}
	defer options.Destroy()
	if err := p.removeIncomplete(ctx, name); err != nil {
		return err
	}
	err = rbd.CloneImage(source.io, source.name, source.snapshot, p.io, name, options)
	switch cephCode(err) {
	case codeDenied, codeInvalid, codeNoFeature:
		err = fmt.Errorf("%w: %w", err, errNotCloneable)
	}
	if err != nil {
		return fmt.Errorf("clone image %s: %w", source.name, err)
	}
	return nil
}
