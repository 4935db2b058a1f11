package file

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"os"

	"golang.org/x/sys/unix"

	"github.com/lockstep-storage/lockstep/driverhost"
)

// eachBlock calls visit with every block in the first size bytes of f that is not all
// zeros, in ascending order. It does not read holes. The last block may be short. visit
// must not keep data.
func eachBlock(ctx context.Context, f *os.File, size, blockSize int64, visit func(index int64, data []byte) error) error {
	return eachBlockFrom(ctx, f, 0, size, blockSize, visit)
}

// eachBlockFrom is like [eachBlock], and begins with the block that has the index first.
func eachBlockFrom(ctx context.Context, f *os.File, first, size, blockSize int64, visit func(index int64, data []byte) error) error {
	b := blockReader{f: f, size: size, blockSize: blockSize}
	return b.each(ctx, first, visit)
}

// blockReader reads the blocks of a file, and keeps its buffers from one pass to the next.
type blockReader struct {
	f               *os.File
	size, blockSize int64
	buf, zero       []byte
}

func (b *blockReader) each(ctx context.Context, first int64, visit func(index int64, data []byte) error) error {
	for next := first; next*b.blockSize < b.size; {
		start, end, err := dataExtent(b.f, next*b.blockSize, b.size)
		if err != nil || start >= b.size {
			return err
		}
		for next = start / b.blockSize; next*b.blockSize < end; next++ {
			if err := ctx.Err(); err != nil {
				return err
			}
			if err := b.read(next, visit); err != nil {
				return err
			}
			driverhost.ReportProgress(ctx)
		}
	}
	return nil
}

func (b *blockReader) read(index int64, visit func(index int64, data []byte) error) error {
	if b.buf == nil {
		b.buf, b.zero = make([]byte, b.blockSize), make([]byte, b.blockSize)
	}
	block := b.buf[:min(b.blockSize, b.size-index*b.blockSize)]
	if _, err := b.f.ReadAt(block, index*b.blockSize); err != nil {
		return fmt.Errorf("read %s at %d: %w", b.f.Name(), index*b.blockSize, errShort(err))
	}
	if bytes.Equal(block, b.zero[:len(block)]) {
		return nil
	}
	return visit(index, block)
}

// errShort replaces io.EOF. The file was longer a moment ago, so its end does not
// complete the scan.
func errShort(err error) error {
	if errors.Is(err, io.EOF) {
		return io.ErrUnexpectedEOF
	}
	return err
}

// dataExtent returns the first range with data at or after offset. It returns size, size
// if no data is left, and the whole rest if the file system cannot tell.
func dataExtent(f *os.File, offset, size int64) (start, end int64, err error) {
	start, err = f.Seek(offset, unix.SEEK_DATA)
	switch {
	case errors.Is(err, unix.ENXIO):
		return size, size, nil
	case errors.Is(err, unix.EINVAL), errors.Is(err, unix.EOPNOTSUPP):
		return offset, size, nil
	case err != nil:
		return 0, 0, err
	}
	end, err = f.Seek(start, unix.SEEK_HOLE)
	if err != nil {
		return 0, 0, err
	}
	return min(start, size), min(end, size), nil
}

// punch fills a range of f with zeros, and frees its space if the file system can.
func punch(f *os.File, offset, length int64) error {
	err := unix.Fallocate(int(f.Fd()), unix.FALLOC_FL_PUNCH_HOLE|unix.FALLOC_FL_KEEP_SIZE, offset, length)
	if errors.Is(err, unix.EOPNOTSUPP) || errors.Is(err, unix.ENOSYS) {
		_, err = f.WriteAt(make([]byte, length), offset)
	}
	return err
}

// createSparse creates a file of the given size that is one hole.
func createSparse(path string, size int64) (*os.File, error) {
	f, err := openFile(path, os.O_RDWR|os.O_CREATE|os.O_TRUNC, modeWritable)
	if err != nil {
		return nil, err
	}
	if err := f.Truncate(size); err != nil {
		return nil, errors.Join(err, f.Close())
	}
	return f, nil
}
