package staging

import (
	"context"
	"io"
	"sync"

	"github.com/lockstep-storage/lockstep/cmd/internal/backups/blocks"
	"github.com/lockstep-storage/lockstep/driverhost"
	"github.com/lockstep-storage/lockstep/driverhost/backupstore"
	"github.com/lockstep-storage/lockstep/driverhost/worker"
)

var _ worker.ImageStreamer = (*Images)(nil)

// Streams implements [worker.ImageStreamer].
func (*Images) Streams(image driverhost.Image) bool {
	format, _ := formatOf(image)
	return format == raw
}

// Fetch implements [worker.ImageStreamer].
func (s *Images) Fetch(ctx context.Context, image driverhost.Image, size int64, to backupstore.Disk, progress backupstore.Progress) error {
	var imageEnd int64
	store := func(part driverhost.Extent, buffer *blocks.Buffer) error {
		imageEnd = part.End()
		if part.Offset == 0 {
			if err := inspectHead(buffer.At(part), raw); err != nil {
				return err
			}
		}
		progress.Reached(part.Offset, max(image.Size, imageEnd))
		return buffer.Store(ctx, to)
	}
	if err := s.eachPart(ctx, image, size, store); err != nil {
		return err
	}

	// Erase the volume's old data beyond the end of the image.
	oldData, err := to.Extents(ctx, driverhost.Extent{Offset: imageEnd, Length: size - imageEnd})
	if err != nil {
		return err
	}
	for _, extent := range oldData {
		if err := to.Zero(ctx, extent); err != nil {
			return err
		}
	}
	return nil
}

// eachPart calls use for each part of the disk in an image. An image that is not raw is staged and converted first.
func (s *Images) eachPart(ctx context.Context, image driverhost.Image, size int64, use func(driverhost.Extent, *blocks.Buffer) error) error {
	switch {
	case !s.Streams(image):
		return s.Download(ctx, image, size, func(path string) error { return eachPartOf(path, use) })
	case image.Size > size:
		return tooLarge(image.Size, size)
	}
	return s.fetch(ctx, image, use)
}

func eachPartOf(path string, use func(driverhost.Extent, *blocks.Buffer) error) error {
	return withFile(path, func(f *io.SectionReader) error {
		var buffer blocks.Buffer
		for part := range (driverhost.Extent{Length: f.Size()}).Split(driverhost.MaxBlocks) {
			if _, err := io.ReadFull(f, buffer.Move(part)); err != nil {
				return unusable(err)
			}
			if err := use(part, &buffer); err != nil {
				return err
			}
		}
		return nil
	})
}

// Send implements [worker.ImageStreamer].
func (s *Images) Send(ctx context.Context, image driverhost.Image, size int64, from backupstore.Disk, progress backupstore.Progress) error {
	if done, err := s.uploaded(ctx, image, size); done || err != nil {
		return err
	}
	store, err := s.uploadStore(ctx, image)
	if err != nil {
		return err
	}

	r := &readAhead{size: size, load: func(part driverhost.Extent, into *blocks.Buffer) error {
		used, err := from.Extents(ctx, part)
		if err != nil {
			return err
		}
		progress.Reached(part.Offset, size)
		return into.Load(ctx, from, part, blocks.NewSet(part, part.Length, used...))
	}}

	// A failed read of the disk also fails the upload, and is the real cause.
	errUpload := s.glance.Upload(ctx, image.ID, store, io.NewSectionReader(r, 0, size))
	if errRead := r.close(); errRead != nil {
		return errRead
	}
	if errUpload != nil {
		return judged(errUpload)
	}
	return nil
}

// readAhead serves the small reads of an upload from large ones of a disk.
type readAhead struct {
	size int64
	load func(part driverhost.Extent, into *blocks.Buffer) error

	mu       sync.Mutex // the HTTP transport may keep reading after its request has ended
	buffer   blocks.Buffer
	buffered driverhost.Extent
	failure  error
}

// ReadAt implements [io.ReaderAt] for ranges within the size.
func (r *readAhead) ReadAt(into []byte, offset int64) (int, error) {
	r.mu.Lock()
	defer r.mu.Unlock()

	part := driverhost.Extent{Offset: offset, Length: int64(len(into))}
	isBuffered := offset >= r.buffered.Offset && part.End() <= r.buffered.End()
	if r.failure == nil && !isBuffered {
		length := max(part.Length, min(driverhost.MaxBlocks, r.size-offset))
		r.buffered = driverhost.Extent{Offset: offset, Length: length}
		r.buffer.Move(r.buffered)
		r.failure = r.load(r.buffered, &r.buffer)
	}

	if r.failure != nil {
		return 0, r.failure
	}
	return copy(into, r.buffer.At(part)), nil
}

// close makes all further reads fail, and returns the error of an earlier read, if any.
func (r *readAhead) close() error {
	r.mu.Lock()
	defer r.mu.Unlock()
	failure := r.failure
	r.failure = io.ErrClosedPipe
	return failure
}
