//go:build ceph

package rbd

import (
	"context"
	"fmt"
	"io/fs"
	"slices"

	"github.com/ceph/go-ceph/rbd"

	"github.com/lockstep-storage/lockstep/driverhost"
	"github.com/lockstep-storage/lockstep/driverhost/internal/blockjobs"
)

var _ driverhost.BlockDriver = (*Driver)(nil)

// blockJob is an open job of blocks.
type blockJob struct {
	sharedImage

	id     string       // of the image
	size   int64        // in bytes
	source rbd.SnapInfo // zero: the image itself
	base   rbd.SnapInfo // for ChangedExtents; zero if there is no reliable one
	link   parentLink   // zero unless the source is a snapshot of a clone
}

// OpenBlocks implements [driverhost.BlockDriver].
func (d *Driver) OpenBlocks(ctx context.Context, req driverhost.BlocksJob) (driverhost.OpenedBlocks, error) {
	d.forgetJob(req.Job)
	s, err := d.siteOf(req.Volume)
	if err == nil {
		err = blockjobs.Check(req)
	}
	j := &blockJob{sharedImage: sharedImage{site: s, name: d.imageOf(req.Volume), writable: req.Write}}
	if err == nil && req.Draft {
		j.name, err = d.beginDraft(ctx, req)
	}
	if err == nil {
		err = d.withToken(ctx, req.Token, req.Volume, func(p *pool) error { return j.prepare(ctx, p, req) })
	}
	if err != nil {
		return driverhost.OpenedBlocks{}, fmt.Errorf("open the blocks of %s: %w", j.name, err)
	}
	d.jobs.Open(req, j.size, j)
	return driverhost.OpenedBlocks{Size: j.size}, nil
}

func (d *Driver) forgetJob(id string) {
	if j, open := d.jobs.Forget(id); open {
		j.closeIfIdle()
	}
}

// prepare chooses the source and the base of a job.
func (j *blockJob) prepare(ctx context.Context, p *pool, req driverhost.BlocksJob) error {
	if replica, err := p.isReplica(j.name); err != nil {
		return err
	} else if replica {
		return fmt.Errorf("site %s has only a replica, which may lack data", j.site.id)
	}
	h, err := p.takeJobSnapshot(ctx, j.name, req)
	if err != nil {
		return err
	}
	if req.Snapshot != nil {
		j.source = h.oldest(func(s rbd.SnapInfo) bool { return s.Name == p.snapshotOf(*req.Snapshot) })
	} else if !req.Write {
		j.source = h.takenFor(req.Job)
	}
	j.id, j.size, j.snapshot, j.base = h.id, int64(h.size), j.source.Name, h.incrementalBase(req.Since, j.source)
	if j.source.Name != "" {
		j.size = int64(j.source.Size)
		j.link, err = p.parentLinkOf(j.name)
		return err
	}
	if req.Freeze || req.Snapshot != nil {
		return fmt.Errorf("site %s lacks the snapshot that job %s reads: %w", j.site.id, req.Job, fs.ErrNotExist)
	}
	return nil
}

func (p *pool) isReplica(name string) (bool, error) {
	state, err := p.readMirrorInfo(name)
	return state.State == rbd.MirrorImageEnabled && !state.Primary, err
}

// takeJobSnapshot takes the snapshot of a new job that needs one. It is both the frozen copy and the mark.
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

// closeJob removes what the volume's own image has for a job.
func (p *pool) closeJob(ctx context.Context, req driverhost.BlocksJob) error {
	name := p.imageOf(req.Volume)
	if replica, err := p.isReplica(name); err != nil || replica {
		return err
	}
	h, err := p.historyOf(name, req.Token)
	if err == nil {
		err = driverhost.Allowed(ctx)
	}
	switch {
	case err == nil && req.Write:
		return p.withImage(name, func(i *rbd.Image) error { return p.endWrites(ctx, i) })
	case err == nil && slices.ContainsFunc(h.snapshots, h.obsoleteAfter(req)):
		return p.withImage(name, func(i *rbd.Image) error { return dropSnapshots(i, h.obsoleteAfter(req)) })
	}
	return err
}

// endWrites breaks the lock that a killed writer has left, and sends the writes on their way.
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
