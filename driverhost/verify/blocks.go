package verify

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"

	"github.com/google/uuid"

	"github.com/lockstep-storage/lockstep/driverhost"
)

// blocksChecks are the checks of the capability blocks.
func (r *run) blocksChecks() []check {
	return []check{
		{"written and zeroed blocks are read back, also by a server", r.onBlocks(r.keepsBlocks)},
		{"the extents of a volume have all its data", r.onBlocks(r.listsExtents)},
		{"the changed extents have all changes, also without a mark", r.onBlocks(r.listsChanges)},
		{"the blocks of a snapshot lack later writes", r.onBlocks(r.readsSnapshotBlocks)},
		{"frozen blocks lack later writes, also in a second process", r.onBlocks(r.freezesBlocks)},
		{"a closed job has no frozen copy, and an unknown one is closed", r.onBlocks(r.closesBlocks)},
		{"a second process publishes a draft, for a new and an existing volume", r.needs(r.driver.Capabilities().Drafts, "drafts", r.publishesDrafts)},
	}
}

// onBlocks returns a check that gets a volume of its own, which a job has written, and its first bytes.
func (r *run) onBlocks(use func(ctx context.Context, v *driverhost.Volume, model []byte) error) func(context.Context) error {
	return r.needs(r.driver.Capabilities().Blocks, "blocks", func(ctx context.Context) error {
		return r.scratch(ctx, func(v *driverhost.Volume) error {
			if err := r.createScratch(ctx, v); err != nil {
				return err
			}
			model := make([]byte, blocksSpan)
			err := r.withJob(ctx, driverhost.BlocksJob{Volume: *v, Write: true}, func(j *blocksJob) error {
				return errors.Join(j.zero(ctx, model, 0, blocksSpan), j.write(ctx, model, 1001, 5<<20), j.write(ctx, model, 11<<20, 3), j.flush(ctx))
			})
			if err != nil {
				return err
			}
			return use(ctx, v, model)
		})
	})
}

// changeBlocks writes and zeroes ranges that are not aligned.
func (r *run) changeBlocks(ctx context.Context, v *driverhost.Volume, model []byte) error {
	return r.withJob(ctx, driverhost.BlocksJob{Volume: *v, Write: true}, func(j *blocksJob) error {
		return errors.Join(j.zero(ctx, model, 2000, 333), j.zero(ctx, model, 3<<20-1, 6<<20),
			j.write(ctx, model, 1<<20, 1), j.write(ctx, model, 10<<20-7, 5000), j.flush(ctx))
	})
}

func (r *run) keepsBlocks(ctx context.Context, v *driverhost.Volume, model []byte) error {
	if err := r.changeBlocks(ctx, v, model); err != nil {
		return err
	}

	err := r.connected(ctx, v, func(info json.RawMessage) error {
		got, err := r.Lab.read(ctx, info, blocksSpan)
		if err != nil {
			return err
		}
		return sameBytes("a server reads", got, model)
	})
	if err := ifReachable(err); err != nil {
		return err
	}

	// Write data that look like an image header, and the last bytes of the disk. Both must read back unchanged.
	end := []byte("the last bytes")
	err = r.withJob(ctx, driverhost.BlocksJob{Volume: *v, Write: true}, func(j *blocksJob) error {
		copy(model, disguisedImage())
		return errors.Join(j.pieces(ctx, j.driver.WriteBlocks, 0, disguisedImage()), j.pieces(ctx, j.driver.WriteBlocks, j.size-int64(len(end)), end), j.flush(ctx))
	})
	if err != nil {
		return err
	}

	return r.withJob(ctx, driverhost.BlocksJob{Volume: *v}, func(j *blocksJob) error {
		return errors.Join(j.holds(ctx, 0, model), j.holds(ctx, j.size-int64(len(end)), end))
	})
}

func (r *run) listsExtents(ctx context.Context, v *driverhost.Volume, model []byte) error {
	return r.withJob(ctx, driverhost.BlocksJob{Volume: *v}, func(j *blocksJob) error {
		return j.covers(ctx, j.driver.Extents, make([]byte, blocksSpan), model)
	})
}

// listsChanges leaves a mark, which must not hinder the deletion of the volume.
func (r *run) listsChanges(ctx context.Context, v *driverhost.Volume, model []byte) error {
	since, before := uuid.NewString(), bytes.Repeat([]byte("?"), blocksSpan)
	backUp := func() error {
		return r.withJob(ctx, driverhost.BlocksJob{Volume: *v, Track: true, Since: since}, func(j *blocksJob) error {
			err := j.covers(ctx, j.driver.ChangedExtents, before, model)
			since, before = j.Job, bytes.Clone(model)
			return err
		})
	}
	return errors.Join(backUp(), r.changeBlocks(ctx, v, model), backUp())
}

func (r *run) readsSnapshotBlocks(ctx context.Context, v *driverhost.Volume, model []byte) error {
	req := driverhost.SnapshotRequest{Token: r.token, Snapshot: newSnapshot(v)}
	update, err := r.driver.CreateSnapshot(ctx, req)
	if err != nil {
		return err
	}
	noteSnapshot(&req.Snapshot, update)
	err = r.changeBlocks(ctx, v, bytes.Clone(model))
	if err == nil || errors.Is(err, errors.ErrUnsupported) { // as for a chain of qcow2 files
		err = r.withJob(ctx, driverhost.BlocksJob{Volume: *v, Snapshot: &req.Snapshot}, func(j *blocksJob) error { return j.holds(ctx, 0, model) })
	}
	return joinCleanup(err, r.driver.DeleteSnapshot(ctx, req))
}

func (r *run) freezesBlocks(ctx context.Context, v *driverhost.Volume, model []byte) error {
	return r.withJob(ctx, driverhost.BlocksJob{Volume: *v, Freeze: true}, func(j *blocksJob) error {
		if err := errors.Join(r.changeBlocks(ctx, v, bytes.Clone(model)), j.holds(ctx, 0, model), j.resume(ctx)); err != nil {
			return err
		}
		return j.holds(ctx, 0, model)
	})
}

func (r *run) closesBlocks(ctx context.Context, v *driverhost.Volume, _ []byte) error {
	return r.withJob(ctx, driverhost.BlocksJob{Volume: *v, Freeze: true}, func(j *blocksJob) error {
		unknown := driverhost.BlocksJob{Token: r.token, Job: uuid.NewString(), Volume: *v}
		if err := errors.Join(j.driver.CloseBlocks(ctx, unknown), j.driver.CloseBlocks(ctx, j.BlocksJob)); err != nil {
			return err
		}
		j.Resume = true
		if j.open(ctx) == nil {
			return errors.New("a closed job was resumed: its frozen copy is left, or was made anew")
		}
		return nil
	})
}

func (r *run) publishesDrafts(ctx context.Context) error {
	return r.scratch(ctx, func(v *driverhost.Volume) error {
		if err := r.publishDraft(ctx, v, 1001); err != nil {
			return err
		}
		return r.publishDraft(ctx, v, 6<<20)
	})
}

// publishDraft gives a volume some bytes at an offset, and zeros around them.
func (r *run) publishDraft(ctx context.Context, v *driverhost.Volume, offset int64) error {
	model := make([]byte, blocksSpan)
	err := r.withJob(ctx, driverhost.BlocksJob{Volume: *v, Write: true, Draft: true}, func(j *blocksJob) error {
		if err := errors.Join(j.zero(ctx, model, 0, blocksSpan), j.write(ctx, model, offset, 5000), j.flush(ctx), j.resume(ctx)); err != nil {
			return err
		}

		drafter, able := j.driver.(driverhost.Drafter)
		if !able {
			return errors.ErrUnsupported
		}
		return twice(func() error {
			update, err := drafter.PublishBlocks(ctx, j.BlocksJob)
			note(v, update)
			v.Status = "available"
			return err
		})
	})
	if err != nil {
		return err
	}

	return r.withJob(ctx, driverhost.BlocksJob{Volume: *v}, func(j *blocksJob) error { return j.holds(ctx, 0, model) })
}
