package chunked

import (
	"bufio"
	"bytes"
	"cmp"
	"context"
	"crypto/md5"
	"encoding/hex"
	"errors"
	"fmt"
	"io"
	"strings"

	"github.com/lockstep-storage/lockstep/cmd/internal/backups/blocks"
	"github.com/lockstep-storage/lockstep/driverhost/backupstore"
)

// maxBatch is the most chunks between two reports of progress.
const maxBatch = 1024

// Restore implements [backupstore.Store]. It writes the chain from the full backup on, and counts
// the volume's size for each. Repeating the work from any point gives the same bytes.
func (s *Store) Restore(ctx context.Context, b backupstore.Backup, to backupstore.Disk, progress backupstore.Progress) error {
	chain, err := s.resolveChain(b)
	if err != nil {
		return err
	}

	// Validate the whole chain before the volume is overwritten.
	for _, p := range chain {
		if _, err := p.validateMetadata(ctx); err != nil {
			return err
		}
	}

	zeros, err := s.zeroChunk()
	if err != nil {
		return err
	}
	job := &restoreJob{format: s.format, disk: to, zeroChunk: zeros}
	for range blocks.Workers {
		job.workers = append(job.workers, &restoreWorker{restoreJob: job, stored: bufio.NewReaderSize(nil, 256<<10)})
	}

	// Apply each backup over its parent, and skip what an earlier call has finished.
	for i, p := range chain {
		before := int64(i) * b.Size
		if before+b.Size <= progress.From {
			continue
		}
		reached := func(offset int64) { progress.Reached(before+offset, int64(len(chain))*b.Size) }
		if err := job.applyBackup(ctx, p, progress.From-before, reached); err != nil {
			return p.blame(err)
		}
	}
	return nil
}

// restoreJob is one call of Restore.
type restoreJob struct {
	format    Format
	disk      backupstore.Disk
	zeroChunk encodedChunk
	workers   []*restoreWorker
	current   location
}

// applyBackup writes the chunks of one backup that end after an offset.
func (j *restoreJob) applyBackup(ctx context.Context, p location, from int64, reached func(offset int64)) error {
	j.current = p

	// The workers restore one batch at a time, so all chunks before the reported offset are written.
	var batch []chunk
	var length int64
	flush := func(end int64) error {
		if err := blocks.Share(ctx, j.workers, batch, restoreChunk); err != nil {
			return err
		}
		batch = batch[:0]
		length = 0
		reached(end)
		return nil
	}

	_, err := p.walkChunks(ctx, func(c chunk) error {
		if c.extent().End() > from {
			batch = append(batch, c)
			length += c.Length
		}
		if length < j.format.spanSize() && len(batch) < maxBatch {
			return nil
		}
		return flush(c.extent().End())
	})
	if err != nil {
		return err
	}
	return flush(p.Size)
}

// restoreWorker is a worker of Restore.
type restoreWorker struct {
	*restoreJob

	stored  *bufio.Reader
	decoder chunkDecoder
	buffer  blocks.Buffer
}

func restoreChunk(ctx context.Context, w *restoreWorker, c chunk) (err error) {
	d := w.current.openObject(ctx, c.Name)
	defer d.close()
	w.stored.Reset(d)
	if w.isZeroChunk(c) {
		err = w.disk.Zero(ctx, c.extent())
	} else {
		err = w.writeChunk(ctx, c, d)
	}
	if err != nil {
		return fmt.Errorf("chunk %s of backup %s: %w", strings.TrimPrefix(c.Name, w.current.Key+"-"), w.current.ID, err)
	}
	return nil
}

// isZeroChunk checks a chunk of zeros by its compressed bytes, which is far cheaper than by its MD5.
func (w *restoreWorker) isZeroChunk(c chunk) bool {
	if c.Length != w.format.ChunkSize || c.MD5 != w.zeroChunk.sum || c.Compression != w.zeroChunk.compression {
		return false
	}
	whole, err := w.stored.Peek(len(w.zeroChunk.data) + 1)
	return errors.Is(err, io.EOF) && bytes.Equal(whole, w.zeroChunk.data)
}

// writeChunk checks a chunk before it writes its last part. Only Cinder's chunks have several parts.
func (w *restoreWorker) writeChunk(ctx context.Context, c chunk, d *objectReader) error {
	plain, err := w.decoder.decode(c.Compression, w.stored)
	if err != nil {
		return d.decodeError(err)
	}
	sum := md5.New()
	plain = io.TeeReader(plain, sum)
	for part := range c.extent().Split(w.format.ChunkSize) {
		_, err := io.ReadFull(plain, w.buffer.Move(part))
		if err == nil && part.End() == c.extent().End() {
			err = c.verify(sum.Sum(nil), plain)
		}
		if err != nil {
			return d.decodeError(err)
		}
		if err := w.buffer.Store(ctx, w.disk); err != nil {
			return err
		}
	}
	return nil
}

// verify returns an error unless the checksum matches and the object has no further data.
func (c chunk) verify(sum []byte, rest io.Reader) error {
	if hex.EncodeToString(sum) != c.MD5 {
		return errors.New("the MD5 differs from that in the metadata")
	}
	if _, err := io.ReadFull(rest, make([]byte, 1)); !errors.Is(err, io.EOF) {
		return cmp.Or(err, fmt.Errorf("the chunk has more than %d bytes", c.Length))
	}
	return nil
}
