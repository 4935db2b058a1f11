package file

import (
	"context"
	"fmt"
	"path/filepath"

	"github.com/lockstep-storage/lockstep/driverhost"
)

// beginDraft makes the empty file that a job fills, unless it exists. It lies among the frozen copies,
// because it outlives a process and ends as they do.
func (s *site) beginDraft(ctx context.Context, req driverhost.BlocksJob) error {
	if err := checkSize(req.Volume.SizeGiB); err != nil {
		return err
	}
	return s.unlessFrozen(ctx, req, func() error {
		if err := s.dropFrozen(volumePrefix + req.Volume.StorageID()); err != nil { // of a job that a restored log has forgotten
			return err
		}

		f, err := s.newDraft(frozenName(req))
		if err != nil {
			return err
		}
		defer f.discard()
		if err := s.fitCopy(f.Name(), req.Volume.SizeGiB*gib); err != nil {
			return err
		}

		if err := s.makeDir(s.file(frozenDir)); err != nil {
			return err
		}
		return s.publish(f.Name(), s.frozen(req))
	})
}

// PublishBlocks implements [driverhost.Drafter]. A crash and a round of replication find all old bytes or all new ones.
func (d *Driver) PublishBlocks(ctx context.Context, req driverhost.BlocksJob) (update driverhost.VolumeUpdate, _ error) {
	v := req.Volume
	if err := checkJob(req); err != nil {
		return update, err
	}

	err := d.onVolume(ctx, v, req.Token, d.volumeEntry(CallPublishBlocks, req.Token, v), func(s *site) error {
		d.jobs.Forget(req.Job)
		update = s.update(v)
		switch there, err := exists(s.frozen(req)); {
		case err != nil:
			return err
		case there:
			return s.replaceVolume(s.frozen(req), v)
		}

		path := s.place(volumePrefix + v.StorageID())
		if _, err := lstat(path); err != nil {
			return err
		}
		return s.syncDir(filepath.Dir(path)) // an earlier call may have died after the rename
	})
	if err != nil {
		return driverhost.VolumeUpdate{}, fmt.Errorf("publish the draft of volume %s: %w", v.ID, err)
	}
	return update, nil
}
