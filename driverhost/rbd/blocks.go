//go:build ceph

package rbd

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"slices"

	"github.com/ceph/go-ceph/rbd"

	"github.com/lockstep-storage/lockstep/driverhost"
)

const (
	blockSize = 4 << 20         // that of Ceph's objects, by default
	spanSize  = 256 * blockSize // so much is searched for data at once
)

// disk is a file or an image. It counts as zeros after its end.
type disk struct {
	data io.ReaderAt
	size int64
}

func diskOf(image *rbd.Image) (disk, error) {
	size, err := image.GetSize()
	if err != nil {
		return disk{}, fmt.Errorf("read the size of %s: %w", image.GetName(), err)
	}
	return disk{image, int64(size)}, nil
}

// read fills a block.
func (d disk) read(block []byte, at int64) error {
	n := max(0, min(int64(len(block)), d.size-at))
	clear(block[n:])
	if n == 0 {
		return nil
	}
	_, err := d.data.ReadAt(block[:n], at)
	return err
}

// addAllocatedBlocks adds the offsets of the blocks of one span that may hold data.
func (d disk) addAllocatedBlocks(span int64, used map[int64]bool) error {
	length := min(spanSize, d.size-span)
	if length <= 0 {
		return nil
	}
	note := func(offset, length uint64, _ int, _ any) int {
		for at := offset - offset%blockSize; at < offset+length; at += blockSize {
			used[int64(at)] = true
		}
		return 0
	}
	if image, ok := d.data.(*rbd.Image); ok {
		return image.DiffIterate(rbd.DiffIterateConfig{Offset: uint64(span), Length: uint64(length), IncludeParent: rbd.IncludeParent, Callback: note})
	}
	note(uint64(span), uint64(length), 0, nil)
	return nil
}

// writeDifferences turns what w has into what is wanted. It writes only the blocks that differ, so holes
// stay, and a repeated call skips what is done. Unlike a flatten or a rollback, it can be cancelled.
func writeDifferences(ctx context.Context, w io.WriterAt, has, wanted disk) error {
	return forEachDifferentBlock(ctx, has, wanted, func(block []byte, at int64) error { _, err := w.WriteAt(block, at); return err })
}

// forEachDifferentBlock calls found with each block of wanted that differs. It reads no common hole.
func forEachDifferentBlock(ctx context.Context, has, wanted disk, found func(block []byte, at int64) error) error {
	size := max(has.size, wanted.size)
	old, fresh := make([]byte, blockSize), make([]byte, blockSize)
	compareBlock := func(at int64) error {
		n := min(blockSize, size-at)
		err := errors.Join(has.read(old[:n], at), wanted.read(fresh[:n], at), driverhost.Allowed(ctx))
		if err == nil && !bytes.Equal(old[:n], fresh[:n]) {
			err = found(fresh[:n], at)
		}
		return err
	}
	for span := int64(0); span < size; span += spanSize {
		used := map[int64]bool{}
		if err := errors.Join(has.addAllocatedBlocks(span, used), wanted.addAllocatedBlocks(span, used), driverhost.Allowed(ctx)); err != nil {
			return err
		}
		for _, at := range slices.Sorted(maps.Keys(used)) {
			if err := compareBlock(at); err != nil {
				return err
			}
			driverhost.ReportProgress(ctx)
		}
		driverhost.ReportProgress(ctx)
	}
	return nil
}

// fillImage gives an image the bytes of a source that is not larger.
func fillImage(ctx context.Context, image *rbd.Image, source disk) error {
	has, err := diskOf(image)
	if err == nil {
		err = writeDifferences(ctx, image, has, source)
	}
	if err == nil {
		err = image.Flush()
	}
	if err != nil {
		return fmt.Errorf("write %s: %w", image.GetName(), err)
	}
	return nil
}
