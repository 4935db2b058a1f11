package file

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"

	"github.com/lockstep-storage/lockstep/driverhost"
	"github.com/lockstep-storage/lockstep/driverhost/internal/blockjobs"
)

var _ driverhost.BlockDriver = (*Driver)(nil)

// jobFile is the file of an open job. Each call opens it anew. A descriptor between calls would
// count as a writer in a failover, and keep the space of a deleted volume.
type jobFile struct {
	site *site
	path string
	was  fs.FileInfo

	inPlace bool // the job only reads, and its file is the volume itself
}

// checkUnwritten returns an error if someone writes to a volume that a job reads in place, although
// no server has it attached. The blocks that the job has read would not belong together.
func (j jobFile) checkUnwritten(f *os.File) error {
	if !j.inPlace {
		return nil
	}
	now, err := f.Stat()
	if err == nil && !now.ModTime().Equal(j.was.ModTime()) {
		return fmt.Errorf("%w: it has no attachment, but changed while it was read, so the copy would not be "+
			"crash-consistent: stop the process that writes to it, and try again", driverhost.ErrBusy)
	}
	return err
}

func (j jobFile) open(flag int) (*os.File, error) {
	f, err := openFile(j.path, flag, 0)
	if err != nil {
		return nil, err
	}
	now, err := f.Stat()
	if err == nil && (!os.SameFile(now, j.was) || now.Size() < j.was.Size()) {
		err = fmt.Errorf("%s was replaced or truncated during the job", j.path)
	}
	if err != nil {
		return nil, errors.Join(err, f.Close())
	}
	return f, nil
}

// OpenBlocks implements [driverhost.BlockDriver].
func (d *Driver) OpenBlocks(ctx context.Context, req driverhost.BlocksJob) (driverhost.OpenedBlocks, error) {
	d.jobs.Forget(req.Job)
	j, err := d.prepareJob(ctx, req)
	if err != nil {
		return driverhost.OpenedBlocks{}, fmt.Errorf("open the blocks of volume %s: %w", req.Volume.ID, err)
	}
	d.jobs.Open(req, j.was.Size(), j)
	return driverhost.OpenedBlocks{Size: j.was.Size()}, nil
}

func (d *Driver) prepareJob(ctx context.Context, req driverhost.BlocksJob) (j jobFile, err error) {
	j.site, err = d.siteFor(req.Volume)
	if err := errors.Join(err, checkJob(req), blockjobs.Check(req)); err != nil {
		return j, err
	}

	switch {
	case req.Snapshot != nil:
		j.path, err = j.site.place(snapshotPrefix+req.Snapshot.ID), checkID("snapshot", req.Snapshot.ID)
	case req.Draft:
		_, err = d.siteToCreate(ctx, req.Volume, req.Token)
		if err == nil {
			j.path, err = j.site.frozen(req), j.site.beginDraft(ctx, req)
		}
	case req.Freeze:
		j.path, err = j.site.frozen(req), j.site.freeze(ctx, req)
	default:
		j.path = j.site.place(volumePrefix + req.Volume.StorageID())
		j.inPlace = !req.Write
	}
	if err != nil {
		return j, err
	}

	err = d.callAt(ctx, j.site, req.Token, d.volumeEntry(CallOpenBlocks, req.Token, req.Volume), func(*site) (err error) {
		j.was, err = lstat(j.path)
		if err == nil && !j.was.Mode().IsRegular() {
			return fmt.Errorf("%s is not a regular file", j.path)
		}
		return err
	})
	return j, err
}

// CloseBlocks implements [driverhost.BlockDriver]. It keeps no mark.
func (d *Driver) CloseBlocks(ctx context.Context, req driverhost.BlocksJob) error {
	if err := checkJob(req); err != nil {
		return err
	}
	err := d.onVolume(ctx, req.Volume, req.Token, d.volumeEntry(CallCloseBlocks, req.Token, req.Volume), func(s *site) error {
		d.jobs.Forget(req.Job)
		return errors.Join(s.dropFrozenIf(func(name string) bool { return name == frozenName(req) }), s.dropLeftDrafts())
	})
	if err != nil {
		return fmt.Errorf("close the blocks of volume %s: %w", req.Volume.ID, err)
	}
	return nil
}

func checkJob(req driverhost.BlocksJob) error {
	return errors.Join(checkID("job", req.Job), checkID("volume", req.Volume.StorageID()))
}
