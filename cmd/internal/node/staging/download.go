package staging

import (
	"bytes"
	"cmp"
	"context"
	"crypto/md5"
	"crypto/sha256"
	"crypto/sha512"
	"encoding/hex"
	"errors"
	"fmt"
	"hash"
	"io"
	"io/fs"
	"os"
	"strings"

	"github.com/lockstep-storage/lockstep/api/signature"
	"github.com/lockstep-storage/lockstep/cmd/internal/backups/blocks"
	"github.com/lockstep-storage/lockstep/driverhost"
	"github.com/lockstep-storage/lockstep/driverhost/worker"
	"github.com/lockstep-storage/lockstep/fsm"
)

// Download implements [worker.ImageService].
func (s *Images) Download(ctx context.Context, image driverhost.Image, size int64, use func(path string) error) error {
	format, err := s.allowedFormat(image)
	if err != nil {
		return err
	}

	most := image.Size
	if format != raw {
		most += size // how much of it the disk needs is known only after the download
	} else if image.Size > size {
		return tooLarge(image.Size, size)
	}

	r, err := s.folder.reserve(ctx, image.Size, most)
	if err != nil {
		return err
	}
	defer r.release()

	if err := s.save(ctx, image, r.file(format)); err != nil {
		return err
	}
	if err := inspect(r.file(format), format); err != nil { //mutant:image-not-inspected
		return err
	}
	if format != raw {
		if err := s.unpack(ctx, r, format, image.Size, size); err != nil {
			return err
		}
	}

	return use(r.file(raw))
}

// unpack converts an image of packed bytes to a raw file of at most size bytes.
func (s *Images) unpack(ctx context.Context, r *room, format string, packed, size int64) error {
	virtual, err := s.qemu.virtualSize(ctx, r, format)
	if err != nil {
		return err
	}
	if virtual > size {
		return tooLarge(virtual, size)
	}
	if err := r.shrink(packed + virtual); err != nil {
		return err
	}
	if err := s.qemu.convert(ctx, r, format, raw, virtual); err != nil {
		return err
	}
	return inspect(r.file(raw), raw) // an image may hold another
}

func tooLarge(virtual, size int64) error {
	if gib(virtual) == gib(size) && size > 1<<29 { // a header has taken the rest
		return worker.WithCause(fsm.NoRoomForHeader, fmt.Errorf("the image holds a disk of %d bytes", virtual))
	}
	return fmt.Errorf("the image holds a disk of %d bytes, and the volume has %d: use a volume of at least %d GiB", virtual, size, gib(virtual))
}

// fetch passes the parts of an image to use, and then checks its size, its hash and its signature.
func (s *Images) fetch(ctx context.Context, image driverhost.Image, use func(driverhost.Extent, *blocks.Buffer) error) error {
	sum, want, err := digest(image)
	signed, malformed := signature.NewVerifier(fsm.Signature(image.Signature))
	if err := cmp.Or(err, malformed); err != nil {
		return err
	}

	if _, err := s.usable(ctx, image); err != nil {
		return err
	}

	data, err := s.glance.Download(ctx, image.ID)
	if err != nil {
		return judged(err)
	}
	defer data.Close()

	var buffer blocks.Buffer
	for part := range (driverhost.Extent{Length: image.Size}).Split(driverhost.MaxBlocks) {
		into := io.MultiWriter(bytes.NewBuffer(buffer.Move(part)[:0]), sum, signed)
		if err := receive(into, io.LimitReader(data, part.Length), part.Length); err != nil {
			return err
		}
		if err := use(part, &buffer); err != nil {
			return err
		}
	}

	// No data may follow the image's stated size.
	if err := receive(io.Discard, io.LimitReader(data, 1), 0); err != nil {
		return err
	}
	if want != "" && !strings.EqualFold(hex.EncodeToString(sum.Sum(nil)), want) { //mutant:image-hash-unchecked
		return errors.New("the data from Glance does not have the image's hash: upload the image again")
	}
	return worker.WithCause(fsm.SignatureWrong, signed.Verify())
}

// receive copies data that must have a length. Unlike [io.ReadFull], it tells their end from a broken connection.
func receive(into io.Writer, data io.Reader, length int64) error {
	switch got, err := io.Copy(into, data); {
	case err != nil:
		return judged(fmt.Errorf("the download from Glance broke off: %w", err))
	case got != length:
		return errors.New("the data from Glance does not have the image's size: upload the image again")
	}
	return nil
}

// save writes an image into a new file that only this user can read.
func (s *Images) save(ctx context.Context, image driverhost.Image, path string) error {
	f, err := os.OpenFile(path, os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o600)
	if err != nil {
		return unusable(err)
	}
	err = errors.Join(s.fetch(ctx, image, func(part driverhost.Extent, buffer *blocks.Buffer) error {
		_, err := f.Write(buffer.At(part))
		return err
	}), f.Close())
	if _, local := errors.AsType[*fs.PathError](err); local {
		return unusable(err)
	}
	return err
}

// digest returns the best hash that an image has, and its value. That is "" for an image that
// Glance has never read, such as a snapshot that Nova has made inside Ceph.
func digest(image driverhost.Image) (sum hash.Hash, want string, err error) {
	known := map[string]func() hash.Hash{"sha256": sha256.New, "sha384": sha512.New384, "sha512": sha512.New}[image.HashAlgorithm]
	switch {
	case image.Hash != "" && known != nil:
		return known(), image.Hash, nil
	case image.Hash != "" && image.Checksum == "":
		return nil, "", fmt.Errorf("the image has only a hash of the kind %q: set Glance's hashing_algorithm to sha512, and upload it again", image.HashAlgorithm)
	}
	return md5.New(), image.Checksum, nil
}
