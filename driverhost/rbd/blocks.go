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
	blockSize = 4 << 20         // Ceph's default object size
	spanSize  = 256 * blockSize // the range that one request searches for allocated blocks
)

// disk is the data of a file or an image. It reads as zeros after its end.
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

// read fills block with the data at an offset.
func (d disk) read(block []byte, at int64) error {
	n := max(0, min(int64(len(block)), d.size-at))
	clear(block[n:])
	if n == 0 {
		return nil
	}
	_, err := d.data.ReadAt(block[:n], at)
	return err
}

// addAllocatedBlocks adds the offsets of the blocks that may hold data, in the span that begins at start.
func (d disk) addAllocatedBlocks(start int64, allocated map[int64]bool) error {
	length := min(spanSize, d.size-start)
	if length <= 0 {
		return nil
	}
	addExtent := func(offset, length uint64, _ int, _ any) int {
		for at := offset - offset%blockSize; at < offset+length; at += blockSize {
			allocated[int64(at)] = true
		}
		return 0
	}
	image, isImage := d.data.(*rbd.Image)
	if !isImage { // all of a file counts as allocated
		addExtent(uint64(start), uint64(length), 0, nil)
		return nil
	}
	return image.DiffIterate(rbd.DiffIterateConfig{Offset: uint64(start), Length: uint64(length), IncludeParent: rbd.IncludeParent, Callback: addExtent})
}

// writeDifferences changes the data of w from current to wanted. It writes only the blocks that differ, so
// holes stay, and a repeated call skips what is done. Unlike a flatten or a rollback, it can be cancelled.
func writeDifferences(ctx context.Context, w io.WriterAt, current, wanted disk) error {
	return forEachDifferentBlock(ctx, current, wanted, func(block []byte, at int64) error {
		_, err := w.WriteAt(block, at)
		return err
	})
}

// forEachDifferentBlock calls do with each block of wanted that differs from current. It does not read
// blocks that are holes in both.
func forEachDifferentBlock(ctx context.Context, current, wanted disk, do func(block []byte, at int64) error) error {
	size := max(current.size, wanted.size)
	currentBuffer := make([]byte, blockSize)
	wantedBuffer := make([]byte, blockSize)
	compareBlock := func(at int64) error {
		length := min(blockSize, size-at)
		currentBlock := currentBuffer[:length]
		wantedBlock := wantedBuffer[:length]
		err := errors.Join(current.read(currentBlock, at), wanted.read(wantedBlock, at), driverhost.Allowed(ctx))
		if err != nil || bytes.Equal(currentBlock, wantedBlock) {
			return err
		}
		return do(wantedBlock, at)
	}

	for span := int64(0); span < size; span += spanSize {
		allocated := map[int64]bool{}
		err := errors.Join(current.addAllocatedBlocks(span, allocated), wanted.addAllocatedBlocks(span, allocated), driverhost.Allowed(ctx))
		if err != nil {
			return err
		}
		for _, at := range slices.Sorted(maps.Keys(allocated)) {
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
	current, err := diskOf(image)
	if err == nil {
		err = writeDifferences(ctx, image, current, source)
	}
	if err == nil {
		err = image.Flush()
	}
	if err != nil {
		return fmt.Errorf("write %s: %w", image.GetName(), err)
	}
	return nil
}
