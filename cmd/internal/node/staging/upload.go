package staging

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"os"

	"github.com/lockstep-storage/lockstep/cmd/internal/openstack"
	"github.com/lockstep-storage/lockstep/driverhost"
)

// packedSize bounds the file that holds a full disk of size bytes, with the tables of any format,
// and what qemu-img allocates ahead.
func packedSize(size int64) int64 { return size + size/100 + 256<<20 }

// Upload implements [worker.ImageService].
func (s *Images) Upload(ctx context.Context, image driverhost.Image, size int64, fill func(path string) error) error {
	format, err := s.allowedFormat(image)
	if err != nil {
		return err
	}
	if done, err := s.uploaded(ctx, image, size); done || err != nil {
		return err
	}
	store, err := s.uploadStore(ctx, image)
	if err != nil {
		return err
	}

	need := size
	if format != raw {
		need += packedSize(size)
	}
	r, err := s.folder.reserve(ctx, need, need)
	if err != nil {
		return err
	}
	defer r.release()

	if err := s.pack(ctx, r, format, size, fill); err != nil {
		return err
	}

	// Hours may have passed. This also renews the node's token before the data depends on it.
	if done, err := s.uploaded(ctx, image, size); done || err != nil {
		return err
	}
	return s.send(ctx, image.ID, store, r.file(format))
}

// uploadStore returns the store that gets an image. It asks Glance before the volume is read, which may take hours.
func (s *Images) uploadStore(ctx context.Context, image driverhost.Image) (string, error) {
	store, err := s.glance.UploadStore(ctx, image.Store)
	if _, unusable := errors.AsType[*openstack.UnusableStoreError](err); unusable {
		return "", fmt.Errorf("%w: correct image_service:store_id in the volume type", err)
	}
	if err != nil {
		return "", judged(err)
	}
	return store, nil
}

// uploaded reports whether an earlier attempt has given an image the size bytes of its volume.
func (s *Images) uploaded(ctx context.Context, image driverhost.Image, size int64) (bool, error) {
	now, err := s.glance.Describe(ctx, image.ID)
	switch {
	case err != nil:
		return false, judged(err)
	case now.Status == queued:
		return false, nil
	case now.Status == saving: // Glance queues it again when it notices that the sender is gone
		return false, driverhost.RetryAfter(pause, errors.New("an earlier upload to the image has not ended in Glance"))
	case now.Status != active:
		return false, fmt.Errorf("the image is %.40s, and takes no data: upload the volume again", now.Status)
	case image.DiskFormat == raw && now.Size != size:
		return false, fmt.Errorf("the image has got %d bytes, and the volume has %d: delete the image, and upload the volume again", now.Size, size)
	}
	return true, nil
}

// pack makes the file of a format from what fill writes.
func (s *Images) pack(ctx context.Context, r *room, format string, size int64, fill func(path string) error) error {
	if err := os.WriteFile(r.file(raw), nil, 0o600); err != nil {
		return unusable(err)
	}
	if err := fill(r.file(raw)); err != nil || format == raw {
		return err
	}
	return s.qemu.convert(ctx, r, raw, format, packedSize(size))
}

func (s *Images) send(ctx context.Context, id, store, path string) error {
	return withFile(path, func(f *io.SectionReader) error {
		if err := s.glance.Upload(ctx, id, store, f); err != nil {
			return judged(err)
		}
		return nil
	})
}

func withFile(path string, read func(*io.SectionReader) error) error {
	f, err := os.Open(path)
	if err != nil {
		return unusable(err)
	}
	defer func() { _ = f.Close() }() // it is only read
	info, err := f.Stat()
	if err != nil {
		return unusable(err)
	}
	return read(io.NewSectionReader(f, 0, info.Size()))
}

// Abandon implements [worker.ImageService].
func (s *Images) Abandon(ctx context.Context, image driverhost.Image) error {
	now, err := s.glance.Describe(ctx, image.ID)
	if err == nil && (now.Status == queued || now.Status == saving) { //mutant:whole-image-abandoned
		err = s.glance.Discard(ctx, image.ID)
	}
	if err != nil && openstack.Status(err) != http.StatusNotFound {
		return judged(err)
	}
	return nil
}
