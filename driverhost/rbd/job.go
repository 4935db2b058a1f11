//go:build ceph

package rbd

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"slices"

	"github.com/ceph/go-ceph/rbd"

	"github.com/lockstep-storage/lockstep/driverhost"
	"github.com/lockstep-storage/lockstep/driverhost/internal/blockjobs"
)

var _ driverhost.BlockDriver = (*Driver)(nil)

// blockJob is an open job that reads or writes the blocks of a volume, such as a backup or a restore.
type blockJob struct {
	sharedImage
	id     string       // of the image
	size   int64        // in bytes
	source rbd.SnapInfo // the snapshot that the job reads; zero for the image itself
	base   rbd.SnapInfo // the snapshot with which ChangedExtents compares; zero if there is no reliable one
	link   parentLink   // zero unless the source is a snapshot of a clone
}

// OpenBlocks implements [driverhost.BlockDriver].
func (d *Driver) OpenBlocks(ctx context.Context, req driverhost.BlocksJob) (driverhost.OpenedBlocks, error) {
	d.forgetJob(req.Job)
	j := &blockJob{name: d.imageOf(req.Volume), writable: req.Write}
	if err := d.openJob(ctx, j, req); err != nil {
		err = fmt.Errorf("open the blocks of %s: %w", j.name, err)
		if errors.Is(err, errNoMonitors) { // the snapshot has given up early, for the guest's sake
			err = driverhost.RetryAfter(monitorsWithin, err)
		}
		return driverhost.OpenedBlocks{}, err
	}
	d.jobs.Open(req, j.size, j)
	return driverhost.OpenedBlocks{Size: j.size}, nil
}

// openJob checks a request, and fills in the rest of its job.
func (d *Driver) openJob(ctx context.Context, j *blockJob, req driverhost.BlocksJob) (err error) {
	if j.site, err = d.siteOf(req.Volume); err != nil {
		return err
	}
	if err := blockjobs.Check(req); err != nil {
		return err
	}
	if req.Draft {
		if j.name, err = d.beginDraft(ctx, req); err != nil {
			return err
		}
	}
	return d.withToken(ctx, req.Token, req.Volume, func(p *pool) error { return j.prepare(ctx, p, req) })
}

func (d *Driver) forgetJob(id string) {
	if j, open := d.jobs.Forget(id); open {
		j.closeIfIdle()
	}
}

// prepare chooses the source and the base of a job.
func (j *blockJob) prepare(ctx context.Context, p *pool, req driverhost.BlocksJob) error {
	isReplica, err := p.isReplica(j.name)
	if err != nil {
		return err
	}
	if isReplica {
		return fmt.Errorf("site %s has only a replica, which may lack data", j.site.id)
	}
	history, err := p.takeJobSnapshot(ctx, j.name, req)
	if err != nil {
		return err
	}

	// A job reads the requested snapshot, or else its own.
	if req.Snapshot != nil {
		j.source = history.oldest(func(s rbd.SnapInfo) bool { return s.Name == p.snapshotOf(*req.Snapshot) })
	} else if !req.Write {
		j.source = history.takenFor(req.Job)
	}
	j.id = history.id
	j.size = int64(history.size)
	j.snapshot = j.source.Name
	j.base = history.incrementalBase(req.Since, j.source)
	if j.source.Name != "" {
		j.size = int64(j.source.Size)
		j.link, err = p.parentLinkOf(j.name)
		return err
	}

	// Without a snapshot it uses the image itself, if the request allows that.
	if req.Freeze || req.Snapshot != nil {
		return fmt.Errorf("site %s lacks the snapshot that job %s reads: %w", j.site.id, req.Job, fs.ErrNotExist)
	}
	return nil
}

func (p *pool) isReplica(name string) (bool, error) {
	state, err := p.readMirrorInfo(name)
	return state.State == rbd.MirrorImageEnabled && !state.Primary, err
}

// takeJobSnapshot takes the snapshot of a new job that needs one, and returns the image's snapshots. The
// job reads that snapshot, and the next incremental backup compares with it.
func (p *pool) takeJobSnapshot(ctx context.Context, name string, req driverhost.BlocksJob) (snapshotHistory, error) {
	h, err := p.historyOf(name, req.Token)
	needed := (req.Freeze || req.Track) && req.Snapshot == nil && !req.Write && !req.Resume
	if err != nil || !needed || h.takenFor(req.Job).Name != "" {
		return h, err
	}
	if err := driverhost.Allowed(ctx); err != nil {
		return h, err
	}
	if err := p.takeSnapshot(ctx, snapshotRequest{image: name, name: h.newName(req.Job)}); err != nil {
		return h, err
	}
	return p.historyOf(name, req.Token)
}

// CloseBlocks implements [driverhost.BlockDriver]. A volume that has missed a failover is read-only,
// so it keeps the job's snapshot until its next backup or its deletion.
func (d *Driver) CloseBlocks(ctx context.Context, req driverhost.BlocksJob) error {
	if req.Write {
		ctx = allowLockBreaking(ctx)
	}
	err := d.withToken(ctx, req.Token, req.Volume, func(p *pool) error {
		d.forgetJob(req.Job)
		if err := p.dropDraft(ctx, req); err != nil {
			return err
		}
		return p.closeJob(ctx, req)
	})
	if err != nil && cephCode(err) != codeNotFound {
		return fmt.Errorf("close the blocks of %s: %w", d.imageOf(req.Volume), err)
	}
	return nil
}

// closeJob releases what a job holds in the volume's own image: a writer's lock, or a reader's snapshots.
func (p *pool) closeJob(ctx context.Context, req driverhost.BlocksJob) error {
	name := p.imageOf(req.Volume)
	isReplica, err := p.isReplica(name)
	if err != nil || isReplica {
		return err
	}
	history, err := p.historyOf(name, req.Token)
	if err != nil {
		return err
	}
	if err := driverhost.Allowed(ctx); err != nil {
		return err
	}

	if req.Write {
		return p.withImage(name, func(i *rbd.Image) error { return p.endWrites(ctx, i) })
	}
	isObsolete := history.obsoleteAfter(req)
	if !slices.ContainsFunc(history.snapshots, isObsolete) {
		return nil
	}
	return p.withImage(name, func(i *rbd.Image) error { return dropSnapshots(i, isObsolete) })
}

// endWrites breaks the lock that a killed writer has left, and starts the replication of the writes.
func (p *pool) endWrites(ctx context.Context, image *rbd.Image) error {
	_, owners, err := image.ListLockers()
	if err == nil && len(owners) > 0 {
		err = checkExclusiveLock(image)
	}
	if err != nil {
		return err
	}
	mode, err := modeOf(image)
	if mode == Snapshot {
		err = p.createMirrorSnapshot(ctx, image)
	}
	return err
}
