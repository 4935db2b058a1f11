package verify

import (
	"bytes"
	"context"
	"encoding/binary"
	"encoding/json"
	"errors"
	"io"
	"os"
	"time"

	"github.com/google/uuid"

	"github.com/lockstep-storage/lockstep/driverhost"
)

// imageSpan is how many bytes at the start of a volume the checks compare.
const imageSpan = 6 << 20

// rawImage returns a disk with zeros in the middle.
func rawImage() []byte {
	image := make([]byte, 5<<20+512)
	copy(image, "the first sector")
	copy(image[5<<20:], "the last sector")
	return image
}

// disguisedImage returns a disk whose bytes are also an empty image in the format qcow2.
func disguisedImage() []byte {
	const clusterBits, cluster = 16, 1 << 16
	image := make([]byte, 4*cluster)
	copy(image, "QFI\xfb\x00\x00\x00\x02")
	binary.BigEndian.PutUint32(image[20:], clusterBits)
	binary.BigEndian.PutUint64(image[24:], imageSpan) // virtual size
	binary.BigEndian.PutUint32(image[36:], 1)         // entries of the L1 table
	binary.BigEndian.PutUint64(image[40:], 3*cluster) // its offset
	binary.BigEndian.PutUint64(image[48:], cluster)   // offset of the refcount table
	binary.BigEndian.PutUint32(image[56:], 1)         // its clusters
	return image
}

// staged calls use with a request for a file that has some content.
func (r *run) staged(v *driverhost.Volume, content []byte, use func(driverhost.ImageRequest) error) error {
	f, err := os.CreateTemp("", "lockstep-image-")
	if err != nil {
		return err
	}
	_, err = f.Write(content)
	err = errors.Join(err, f.Close())
	if err == nil {
		err = use(driverhost.ImageRequest{Token: r.token, Volume: *v, Image: newImage(len(content)), Path: f.Name()})
	}
	return errors.Join(err, os.Remove(f.Name()))
}

func newImage(size int) driverhost.Image {
	return driverhost.Image{ID: uuid.NewString(), DiskFormat: "raw", ContainerFormat: "bare", Size: int64(size)}
}

// writeImage creates a volume from an image, or replaces the content of one that exists.
func (r *run) writeImage(ctx context.Context, copier driverhost.ImageCopier, v *driverhost.Volume, image []byte) error {
	return r.staged(v, image, func(req driverhost.ImageRequest) error {
		req.Replace = v.Status != "creating"
		short, cancel := context.WithTimeout(ctx, 5*time.Millisecond)
		defer cancel()
		_, _ = copier.WriteImage(short, req) // the next call must get over whatever this one leaves
		return twice(func() error {
			update, err := copier.WriteImage(ctx, req)
			note(v, update)
			v.Status = "available"
			return err
		})
	})
}

func (r *run) writesImage(ctx context.Context, copier driverhost.ImageCopier, v *driverhost.Volume) error {
	if err := r.writeImage(ctx, copier, v, rawImage()); err != nil {
		return err
	}
	return ifReachable(errors.Join(r.holdsImage(ctx, v, rawImage()), r.measuresSize(ctx, v)))
}

func (r *run) replacesImage(ctx context.Context, copier driverhost.ImageCopier, v *driverhost.Volume) error {
	for _, image := range [][]byte{bytes.Repeat([]byte("x"), imageSpan), rawImage()} {
		if err := r.writeImage(ctx, copier, v, image); err != nil {
			return err
		}
	}
	return r.holdsImage(ctx, v, rawImage())
}

func (r *run) guessesNoFormat(ctx context.Context, copier driverhost.ImageCopier, v *driverhost.Volume) error {
	if r.writeImage(ctx, copier, v, disguisedImage()) == nil {
		return r.holdsImage(ctx, v, disguisedImage())
	}
	return nil // a refusal is safe, too
}

func (r *run) readsImage(ctx context.Context, copier driverhost.ImageCopier, v *driverhost.Volume) error {
	if err := r.writeImage(ctx, copier, v, rawImage()); err != nil {
		return err
	}
	return r.staged(v, nil, func(req driverhost.ImageRequest) error {
		if err := copier.ReadImage(ctx, req); err != nil {
			return err
		}
		f, err := os.Open(req.Path)
		if err != nil {
			return err
		}
		got, err := io.ReadAll(io.LimitReader(f, imageSpan))
		return errors.Join(err, f.Close(), sameDisk(got, rawImage()))
	})
}

func (r *run) declinesLocation(ctx context.Context, cloner driverhost.ImageCloner, v *driverhost.Volume) error {
	_, err := cloner.CloneImage(ctx, driverhost.ImageRequest{
		Token: r.token, Volume: *v, Image: newImage(imageSpan), Locations: []string{"no-such-store://" + uuid.NewString()},
	})
	return wantError(err, errors.ErrUnsupported)
}

// holdsImage returns an error unless a volume has an image, and zeros after it.
func (r *run) holdsImage(ctx context.Context, v *driverhost.Volume, image []byte) error {
	return r.connected(ctx, v, func(info json.RawMessage) error {
		got, err := r.Lab.read(ctx, info, imageSpan)
		if err != nil {
			return err
		}
		return sameDisk(got, image)
	})
}

// sameDisk returns an error unless two disks differ only by zeros at their ends.
func sameDisk(got, want []byte) error {
	if !bytes.Equal(bytes.TrimRight(got, "\x00"), bytes.TrimRight(want, "\x00")) {
		return errors.New("the copy has other bytes than the image, or no zeros after them")
	}
	return nil
}
