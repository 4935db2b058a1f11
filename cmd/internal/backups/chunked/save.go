package chunked

import (
	"cmp"
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"iter"
	"slices"

	"github.com/lockstep-storage/lockstep/cmd/internal/backups/objects"
	"github.com/lockstep-storage/lockstep/cmd/internal/backups/record"
	"github.com/lockstep-storage/lockstep/cmd/internal/blocks"
	"github.com/lockstep-storage/lockstep/driverhost"
)

// Save implements [driverhost.BackupStore].
func (s *Store) Save(ctx context.Context, b driverhost.Backup, from driverhost.Disk, progress driverhost.Progress) (int, error) {
	chain, err := s.chain(b)
	if err != nil {
		return 0, err
	}
	p := chain[len(chain)-1]
	if p.owner != b.ID {
		return 0, fmt.Errorf("service_metadata %q is not allowed: it is the key of another backup", b.Key)
	}
	if err := p.container.Create(ctx); err != nil {
		return 0, fmt.Errorf("create container %q: %w", b.Container, err)
	}
	found, err := p.inspect(ctx)
	if errors.Is(err, objects.ErrMissing) {
		job := &saving{place: p, store: s, disk: from, blockSize: blockSize(b.Size)}
		failure := job.run(ctx, chain[:len(chain)-1], progress)
		if failure != nil && !errors.Is(failure, objects.ErrMissing) {
			return 0, failure
		}
		// A checkpoint is also missing if another writer has finished meanwhile.
		if found, err = p.inspect(ctx); err != nil {
			err = cmp.Or(failure, err)
		}
	}
	if err != nil {
		return 0, err
	}
	return found.chunks, p.sweep(ctx, objects.Scratch+p.Key)
}

// saving is one call of Save.
type saving struct {
	place

	store     *Store
	disk      driverhost.Disk
	parent    *hashList // nil for a full backup
	blockSize int64
	zeroHash  digest

	// These describe the current span.
	span          driverhost.Extent
	used, changed blocks.Set
	sums          []digest // the parent's, until a worker replaces them
}

func (j *saving) run(ctx context.Context, ancestors []place, progress driverhost.Progress) error {
	volume, err := record.EncodeVolume(j.Backup)
	if err != nil {
		return err
	}
	if len(ancestors) > 0 {
		parent := ancestors[len(ancestors)-1]
		if _, err := parent.inspect(ctx); err != nil {
			return err
		}
		j.parent = parent.hashes(ctx)
		defer j.parent.close()
		if err := j.parent.start(parent.owner, j.store.format.ChunkSize); err != nil {
			return fmt.Errorf("hashes of backup %s: %w", parent.ID, err)
		}
		j.blockSize = j.parent.blockSize
	}
	if err := j.saveSpans(ctx, progress); err != nil {
		return err
	}
	return j.finish(ctx, volume)
}

func (j *saving) spans() iter.Seq[driverhost.Extent] {
	return (driverhost.Extent{Length: j.Size}).Split(j.store.format.span())
}

func (j *saving) saveSpans(ctx context.Context, progress driverhost.Progress) error {
	j.zeroHash = sha256.Sum256(make([]byte, j.blockSize))
	workers := make([]*saver, blocks.Workers)
	for i := range workers {
		workers[i] = &saver{saving: j, packer: packer{compression: j.store.format.Compression}}
	}
	for span := range j.spans() {
		if span.End() <= progress.From {
			continue
		}
		if err := j.enter(ctx, span); err != nil {
			return err
		}
		if err := blocks.Share(ctx, workers, slices.Collect(span.Split(j.store.format.ChunkSize)), savePart); err != nil {
			return err
		}
		var chunks []chunk
		for _, w := range workers {
			chunks, w.chunks = append(chunks, w.chunks...), nil
		}
		if err := j.writeCheckpoint(ctx, chunks); err != nil {
			return fmt.Errorf("write a checkpoint: %w", err)
		}
		progress.Reached(span.End(), j.Size)
	}
	return nil
}

// enter makes a span the current one.
func (j *saving) enter(ctx context.Context, span driverhost.Extent) (err error) {
	j.span, j.sums = span, make([]digest, blocks.Count(span.Length, j.blockSize))
	changed := []driverhost.Extent{span}
	if j.parent != nil {
		if err := j.parent.read(j.sums, span.Offset); err != nil {
			return fmt.Errorf("hashes of backup %s: %w", j.Parent.ID, err)
		}
		if changed, err = j.disk.Changed(ctx, span); err != nil {
			return fmt.Errorf("find the volume's changes: %w", err)
		}
	}
	var used []driverhost.Extent
	if len(changed) > 0 {
		if used, err = j.disk.Extents(ctx, span); err != nil {
			return fmt.Errorf("find the volume's data: %w", err)
		}
	}
	j.used, j.changed = blocks.NewSet(span, j.blockSize, used...), blocks.NewSet(span, j.blockSize, changed...)
	return nil
}

// saver is a worker of Save.
type saver struct {
	*saving

	buffer blocks.Buffer
	packer packer
	chunks []chunk // that it has stored of the current span
}

// savePart stores each run of blocks that differ from the parent's. Without a parent, all blocks differ.
func savePart(ctx context.Context, w *saver, part driverhost.Extent) error {
	w.buffer.Move(part)
	return blocks.Select(part, w.blockSize, w.changed.Has, func(run driverhost.Extent) error {
		if err := w.buffer.Load(ctx, w.disk, run, w.used); err != nil {
			return err
		}
		return blocks.Select(run, w.blockSize, w.rehash, func(run driverhost.Extent) error { return w.put(ctx, run) })
	})
}

// rehash replaces the hash of a block, and reports whether it has changed.
func (w *saver) rehash(block driverhost.Extent) bool {
	sum := &w.sums[(block.Offset-w.span.Offset)/w.blockSize]
	old := *sum
	if block.Length == w.blockSize && w.buffer.IsZero(block) {
		*sum = w.zeroHash
	} else {
		*sum = sha256.Sum256(w.buffer.At(block))
	}
	return *sum != old
}

// put stores a chunk. It stores zeros too, because Cinder restores only the listed ranges.
func (w *saver) put(ctx context.Context, run driverhost.Extent) (err error) {
	var content packed
	if run.Length == w.store.format.ChunkSize && w.buffer.IsZero(run) {
		content, err = w.store.zeros()
	} else {
		content, err = w.packer.pack(w.buffer.At(run))
	}
	if err != nil {
		return err
	}
	unit := w.store.format.ChunkSize
	if w.parent != nil {
		unit = w.blockSize
	}
	name := fmt.Sprintf("%s-%05d", w.Key, run.Offset/unit+1)
	if err := w.container.Put(ctx, name, content.data); err != nil {
		return fmt.Errorf("write the chunk at offset %d: %w", run.Offset, err)
	}
	w.chunks = append(w.chunks, chunk{name, run.Offset, run.Length, content.compression, content.sum})
	return nil
}
