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

	"github.com/lockstep-storage/lockstep/cmd/internal/blocks"
	"github.com/lockstep-storage/lockstep/driverhost"
)

// maxBatch is the most chunks between two reports of progress.
const maxBatch = 1024

// Restore implements [driverhost.BackupStore]. It writes the chain from the full backup on, and counts
// the volume's size for each. Repeating the work from any point gives the same bytes.
func (s *Store) Restore(ctx context.Context, b driverhost.Backup, to driverhost.Disk, progress driverhost.Progress) error {
	chain, err := s.chain(b)
	if err != nil {
		return err
	}
	for _, p := range chain { // bad metadata must not cost the volume its old content
		if _, err := p.inspect(ctx); err != nil {
			return err
		}
	}
	job := &restoring{format: s.format, disk: to}
	if job.zeros, err = s.zeros(); err != nil {
		return err
	}
	for range blocks.Workers {
		job.workers = append(job.workers, &restorer{restoring: job, stored: bufio.NewReaderSize(nil, 256<<10)})
	}
	for i, p := range chain {
		before := int64(i) * b.Size
		if before+b.Size <= progress.From {
			continue
		}
		reached := func(offset int64) { progress.Reached(before+offset, int64(len(chain))*b.Size) }
		if err := job.apply(ctx, p, progress.From-before, reached); err != nil {
			return err
		}
	}
	return nil
}

// restoring is one call of Restore.
type restoring struct {
	format  Format
	disk    driverhost.Disk
	zeros   packed
	workers []*restorer
	current place
}

// apply writes the chunks of one backup that end after an offset.
func (j *restoring) apply(ctx context.Context, p place, from int64, reached func(offset int64)) error {
	j.current = p
	var batch []chunk
	var length int64
	flush := func(end int64) error {
		if err := blocks.Share(ctx, j.workers, batch, restoreChunk); err != nil {
			return err
		}
		batch, length = batch[:0], 0
		reached(end)
		return nil
	}
	_, err := p.walk(ctx, func(c chunk) error {
		if c.extent().End() > from {
			batch, length = append(batch, c), length+c.Length
		}
		if length < j.format.span() && len(batch) < maxBatch {
			return nil
		}
		return flush(c.extent().End())
	})
	if err != nil {
		return err
	}
	return flush(p.Size)
}

// restorer is a worker of Restore.
type restorer struct {
	*restoring

	stored   *bufio.Reader
	unpacker unpacker
	buffer   blocks.Buffer
}

func restoreChunk(ctx context.Context, w *restorer, c chunk) (err error) {
	d := w.current.download(ctx, c.Name)
	defer d.close()
	w.stored.Reset(d)
	if w.holdsZeros(c) {
		err = w.disk.Zero(ctx, c.extent())
	} else {
		err = w.write(ctx, c, d)
	}
	if err != nil {
		return fmt.Errorf("chunk %s of backup %s: %w", strings.TrimPrefix(c.Name, w.current.Key+"-"), w.current.ID, err)
	}
	return nil
}

// holdsZeros checks a chunk of zeros by its compressed bytes, which is far cheaper than by its MD5.
func (w *restorer) holdsZeros(c chunk) bool {
	if c.Length != w.format.ChunkSize || c.MD5 != w.zeros.sum || c.Compression != w.zeros.compression {
		return false
	}
	whole, err := w.stored.Peek(len(w.zeros.data) + 1)
	return errors.Is(err, io.EOF) && bytes.Equal(whole, w.zeros.data)
}

// write checks a chunk before it writes its last part. Only Cinder's chunks have several parts.
func (w *restorer) write(ctx context.Context, c chunk, d *download) error {
	plain, err := w.unpacker.unpack(c.Compression, w.stored)
	if err != nil {
		return d.blame(err)
	}
	sum := md5.New()
	plain = io.TeeReader(plain, sum)
	for part := range c.extent().Split(w.format.ChunkSize) {
		_, err := io.ReadFull(plain, w.buffer.Move(part))
		if err == nil && part.End() == c.extent().End() {
			err = c.check(sum.Sum(nil), plain)
		}
		if err != nil {
			return d.blame(err)
		}
		if err := w.buffer.Store(ctx, w.disk); err != nil {
			return err
		}
	}
	return nil
}

// check returns an error unless a chunk has a checksum and no further byte.
func (c chunk) check(sum []byte, rest io.Reader) error {
	if hex.EncodeToString(sum) != c.MD5 {
		return errors.New("its MD5 differs from that in the metadata")
	}
	if _, err := io.ReadFull(rest, make([]byte, 1)); !errors.Is(err, io.EOF) {
		return cmp.Or(err, fmt.Errorf("it has more than %d bytes", c.Length))
	}
	return nil
}
