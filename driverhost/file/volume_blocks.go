package file

import (
	"context"
	"errors"
	"os"

	"github.com/lockstep-storage/lockstep/driverhost"
)

// Extents implements [driverhost.BlockDriver].
func (d *Driver) Extents(_ context.Context, req driverhost.BlocksRequest) (extents []driverhost.Extent, err error) {
	err = d.viewBlocks(req, func(f *os.File) error {
		extents, err = dataExtents(f, req.Extent)
		return err
	})
	return extents, err
}

// ChangedExtents returns the whole range, because a file keeps no record of its writes.
func (d *Driver) ChangedExtents(_ context.Context, req driverhost.BlocksRequest) ([]driverhost.Extent, error) {
	if _, err := d.jobs.Readable(req); err != nil || req.Length == 0 {
		return nil, err
	}
	return []driverhost.Extent{req.Extent}, nil
}

// ReadBlocks implements [driverhost.BlockDriver].
func (d *Driver) ReadBlocks(_ context.Context, req driverhost.BlocksRequest, into []byte) error {
	return d.viewBlocks(req, func(f *os.File) error {
		_, err := f.ReadAt(into, req.Offset)
		return about("read", f.Name(), errShort(err))
	})
}

// WriteBlocks implements [driverhost.BlockDriver].
func (d *Driver) WriteBlocks(ctx context.Context, req driverhost.BlocksRequest, data []byte) error {
	return d.changeBlocks(ctx, req, func(f *os.File) error {
		_, err := f.WriteAt(data, req.Offset)
		return err
	})
}

// ZeroBlocks implements [driverhost.BlockDriver].
func (d *Driver) ZeroBlocks(ctx context.Context, req driverhost.BlocksRequest) error {
	return d.changeBlocks(ctx, req, func(f *os.File) error {
		extents, err := dataExtents(f, req.Extent)
		for _, e := range extents {
			// A file system without holes gets zeros, which takes memory and time.
			for at := e.Offset; at < e.End() && err == nil; at += driverhost.MaxBlocks {
				err = errors.Join(punch(f, at, min(driverhost.MaxBlocks, e.End()-at)), driverhost.Allowed(ctx))
			}
		}
		return about("zero", f.Name(), err)
	})
}

// FlushBlocks only confirms that the site is still open, because each write is durable.
func (d *Driver) FlushBlocks(_ context.Context, req driverhost.BlocksRequest) error {
	req.Extent = driverhost.Extent{}
	return d.viewBlocks(req, func(*os.File) error { return nil })
}

// viewBlocks calls view with the file of a job, if its site admits the token.
func (d *Driver) viewBlocks(req driverhost.BlocksRequest, view func(*os.File) error) error {
	j, err := d.jobs.Readable(req)
	if err != nil {
		return err
	}
	defer d.need(j.site.id)()
	st, err := j.site.state()
	if err != nil {
		return err
	}
	if err := st.admit(j.site.id, req.Token); err != nil {
		return err
	}
	f, err := j.open(os.O_RDONLY)
	if err != nil {
		return err
	}
	return errors.Join(view(f), j.checkUnwritten(f), f.Close())
}

// changeBlocks changes the file of a job under the site's lock, and then syncs it. A later sync
// would not do: the kernel may have told a failed write to a round of replication instead.
func (d *Driver) changeBlocks(ctx context.Context, req driverhost.BlocksRequest, change func(*os.File) error) error {
	j, err := d.jobs.Writable(req)
	if err != nil {
		return err
	}
	var f *os.File
	err = j.site.exclusive(ctx, func(st siteState) (err error) {
		if err := st.admit(j.site.id, req.Token); err != nil {
			return err
		}
		if f, err = j.open(os.O_WRONLY); err != nil {
			return err
		}
		return change(f)
	})
	if f == nil {
		return err
	}
	return j.site.closeSynced(f, err)
}

// dataExtents returns the parts of a range that are not holes.
func dataExtents(f *os.File, within driverhost.Extent) (extents []driverhost.Extent, _ error) {
	for at := within.Offset; at < within.End(); {
		start, end, err := dataExtent(f, at, within.End())
		if err != nil {
			return nil, err
		}
		if start < end {
			extents = append(extents, driverhost.Extent{Offset: start, Length: end - start})
		}
		at = end
	}
	return extents, nil
}
