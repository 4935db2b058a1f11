//go:build ceph

package images

import (
	"bytes"
	"cmp"
	"context"
	"fmt"

	"github.com/ceph/go-ceph/rbd"

	"github.com/lockstep-storage/lockstep/cmd/internal/backups/blocks"
	"github.com/lockstep-storage/lockstep/cmd/internal/backups/ceph"
	"github.com/lockstep-storage/lockstep/cmd/internal/backups/objects"
	"github.com/lockstep-storage/lockstep/cmd/internal/backups/record"
	"github.com/lockstep-storage/lockstep/driverhost"
)

func (j *job) describe() ([]byte, error) {
	opened, err := j.open(rbd.OpenImageReadOnly)
	if err != nil {
		return nil, err
	}
	defer opened.release()
	return j.seek(opened)
}

// seek makes an image show the finished backup, and returns the volume's metadata.
func (j *job) seek(i image) ([]byte, error) {
	volume, err := j.readVolume()
	if err != nil {
		return nil, err
	}
	if _, err := record.DecodeVolume(volume, j.Place.VolumeID); err != nil {
		return nil, err
	}

	snapshots, err := i.snapshots()
	if err != nil {
		return nil, err
	}
	plain := j.Place.Image == "" && len(snapshots) == 0 // Cinder's copy of a snapshot, or of a volume outside Ceph
	switch name := snapshots[j.Place.Owner]; {
	case len(volume) == 0 && (plain || j.Place.Checksums):
		err = fmt.Errorf("the metadata is %w", objects.ErrMissing)
	case name != "":
		err = i.SetSnapshot(name)
	case !plain:
		err = fmt.Errorf("the snapshot is %w", objects.ErrMissing)
	}

	if size, unknown := i.GetSize(); j.Verb == ceph.Measure {
		return fmt.Append(nil, size), cmp.Or(err, unknown)
	}
	return volume, cmp.Or(err, i.checkSize(j.Size))
}

func (j *job) restore(ctx context.Context) error {
	opened, err := j.open(rbd.OpenImageReadOnly)
	if err != nil {
		return err
	}
	defer opened.release()
	if _, err := j.seek(opened); err != nil {
		return err
	}

	workers := newWorkers()
	return j.eachSpan(j.From, func(span driverhost.Extent) (err error) {
		r := restoring{job: j, image: opened, sums: newChecksums(span)}
		r.written, err = opened.written(span, rbd.NoSnapshot)
		if err == nil && j.Place.Checksums {
			err = j.readChecksums(j.Place, r.sums)
		}
		if err != nil {
			return err
		}
		return blocks.Share(ctx, workers, parts(span), r.restorePart)
	})
}

// restoring is the restore of one span.
type restoring struct {
	*job

	image   image
	written blocks.Set
	sums    checksums
}

// restorePart checks holes too, because a lost object reads as zeros.
func (r restoring) restorePart(ctx context.Context, w *worker, part driverhost.Extent) error {
	if err := r.image.load(&w.stored, part, r.written); err != nil {
		return fmt.Errorf("read the image at offset %d: %w", part.Offset, err)
	}
	for block := range part.Split(blockSize) {
		if r.Place.Checksums && !bytes.Equal(r.sums.of(block), checksum(w.stored.At(block))) {
			return fmt.Errorf("the block at offset %d is damaged: wrong checksum", block.Offset)
		}
	}
	return w.stored.Store(ctx, r.agent)
}
