package chunked

import (
	"cmp"
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"iter"
	"slices"

	"github.com/lockstep-storage/lockstep/cmd/internal/backups/blocks"
	"github.com/lockstep-storage/lockstep/cmd/internal/backups/objects"
	"github.com/lockstep-storage/lockstep/cmd/internal/backups/record"
	"github.com/lockstep-storage/lockstep/driverhost"
	"github.com/lockstep-storage/lockstep/driverhost/backupstore"
)

// Save implements [backupstore.Store].
func (s *Store) Save(ctx context.Context, b backupstore.Backup, from backupstore.Disk, progress backupstore.Progress) (int, error) {
	chain, err := s.resolveChain(b)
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

	// Existing metadata means that an earlier call has finished the backup. Only the cleanup is then left.
	found, err := p.validateMetadata(ctx)
	if errors.Is(err, objects.ErrMissing) {
		job := &saveJob{location: p, store: s, disk: from, blockSize: blockSize(b.Size)}
		failure := job.run(ctx, chain[:len(chain)-1], progress)
		if failure != nil && !errors.Is(failure, objects.ErrMissing) {
			return 0, failure
		}
		// A checkpoint is also missing if another writer has finished meanwhile.
		found, err = p.validateMetadata(ctx)
		if err != nil {
			err = cmp.Or(failure, err)
		}
	}
	if err != nil {
		return 0, err
	}

	// The backup is complete. An append-only store keeps the checkpoints, which no reader looks at.
	if err := p.removeByPrefix(ctx, objects.TempPrefix+p.Key); objects.IsUnavailable(err) {
		return 0, err
	}
	return found.chunks, context.Cause(ctx)
}

// saveJob is one call of Save.
type saveJob struct {
	location

	store     *Store
	disk      backupstore.Disk
	parent    *hashList // nil for a full backup
	blockSize int64
	zeroHash  digest

	// These describe the current span.
	span          driverhost.Extent
	used, changed blocks.Set
	sums          []digest // the parent's, until a worker replaces them
}

func (j *saveJob) run(ctx context.Context, ancestors []location, progress backupstore.Progress) error {
	volume, err := record.EncodeVolume(j.Backup)
	if err != nil {
		return err
	}

	// An incremental backup compares with its parent's hashes, and so must use the same block size.
	if len(ancestors) > 0 {
		parent := ancestors[len(ancestors)-1]
		if _, err := parent.validateMetadata(ctx); err != nil {
			return err
		}
		j.parent = parent.openHashes(ctx)
		defer j.parent.close()
		if err := j.parent.readHeader(parent.owner, j.store.format.ChunkSize); err != nil {
			return fmt.Errorf("hashes of backup %s: %w", parent.ID, err)
		}
		j.blockSize = j.parent.blockSize
	}

	if err := j.saveSpans(ctx, progress); err != nil {
		return err
	}
	return j.writeDocuments(ctx, volume)
}

func (j *saveJob) spans() iter.Seq[driverhost.Extent] {
	return (driverhost.Extent{Length: j.Size}).Split(j.store.format.spanSize())
}

func (j *saveJob) saveSpans(ctx context.Context, progress backupstore.Progress) error {
	j.zeroHash = sha256.Sum256(make([]byte, j.blockSize))
	workers := make([]*saveWorker, blocks.Workers)
	for i := range workers {
		workers[i] = &saveWorker{saveJob: j, encoder: chunkEncoder{compression: j.store.format.Compression}}
	}
	for span := range j.spans() {
		if span.End() <= progress.From {
			continue
		}
		if err := j.beginSpan(ctx, span); err != nil {
			return err
		}
		parts := slices.Collect(span.Split(j.store.format.ChunkSize))
		if err := blocks.Share(ctx, workers, parts, savePart); err != nil {
			return err
		}

		// Report the span only once its checkpoint is durable, because the next call skips it.
		var chunks []chunk
		for _, w := range workers {
			chunks = append(chunks, w.chunks...)
			w.chunks = nil
		}
		if err := j.writeCheckpoint(ctx, chunks); err != nil {
			return fmt.Errorf("write a checkpoint: %w", err)
		}
		progress.Reached(span.End(), j.Size)
	}
	return nil
}

// beginSpan loads the parent's hashes for a span, and asks the disk which blocks are changed and allocated.
func (j *saveJob) beginSpan(ctx context.Context, span driverhost.Extent) (err error) {
	j.span = span
	j.sums = make([]digest, blocks.Count(span.Length, j.blockSize))

	changed := []driverhost.Extent{span}
	if j.parent != nil {
		if err := j.parent.read(j.sums, span.Offset); err != nil {
			return fmt.Errorf("hashes of backup %s: %w", j.Parent.ID, err)
		}
		changed, err = j.disk.Changed(ctx, span)
		if err != nil {
			return fmt.Errorf("find the volume's changes: %w", err)
		}
	}

	var used []driverhost.Extent
	if len(changed) > 0 {
		used, err = j.disk.Extents(ctx, span)
		if err != nil {
			return fmt.Errorf("find the volume's data: %w", err)
		}
	}

	j.used = blocks.NewSet(span, j.blockSize, used...)
	j.changed = blocks.NewSet(span, j.blockSize, changed...)
	return nil
}

// saveWorker is a worker of Save.
type saveWorker struct {
	*saveJob

	buffer  blocks.Buffer
	encoder chunkEncoder
	chunks  []chunk // that it has stored of the current span
}

// savePart stores each run of blocks that differ from the parent's. Without a parent, all blocks differ.
func savePart(ctx context.Context, w *saveWorker, part driverhost.Extent) error {
	w.buffer.Move(part)
	return blocks.Select(part, w.blockSize, w.changed.Has, func(run driverhost.Extent) error {
		if err := w.buffer.Load(ctx, w.disk, run, w.used); err != nil {
			return err
		}
		return blocks.Select(run, w.blockSize, w.rehash, func(run driverhost.Extent) error { return w.putChunk(ctx, run) })
	})
}

// rehash replaces the hash of a block, and reports whether it has changed.
func (w *saveWorker) rehash(block driverhost.Extent) bool {
	sum := &w.sums[(block.Offset-w.span.Offset)/w.blockSize]
	old := *sum
	if block.Length == w.blockSize && w.buffer.IsZero(block) {
		*sum = w.zeroHash
	} else {
		*sum = sha256.Sum256(w.buffer.At(block))
	}
	return *sum != old
}

// putChunk stores a chunk. It stores zeros too, because Cinder restores only the listed ranges.
func (w *saveWorker) putChunk(ctx context.Context, run driverhost.Extent) (err error) {
	var content encodedChunk
	if run.Length == w.store.format.ChunkSize && w.buffer.IsZero(run) {
		content, err = w.store.zeroChunk()
	} else {
		content, err = w.encoder.encode(w.buffer.At(run))
	}
	if err != nil {
		return err
	}

	// The name follows from the offset, so a repeated write replaces the same object. The chunks of an
	// incremental backup can start at any block.
	unit := w.store.format.ChunkSize
	if w.parent != nil {
		unit = w.blockSize
	}
	name := fmt.Sprintf("%s-%05d", w.Key, run.Offset/unit+1)
	if err := w.container.Put(ctx, name, content.data); err != nil {
		return fmt.Errorf("write the chunk at offset %d: %w", run.Offset, err)
	}
	w.chunks = append(w.chunks, chunk{
		Name: name, Offset: run.Offset, Length: run.Length, Compression: content.compression, MD5: content.sum,
	})
	return nil
}
