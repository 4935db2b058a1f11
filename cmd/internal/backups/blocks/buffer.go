package blocks

import (
	"bytes"
	"context"
	"fmt"
	"slices"

	"github.com/lockstep-storage/lockstep/driverhost"
	"github.com/lockstep-storage/lockstep/driverhost/backupstore"
)

// minHole is the shortest run of zeros that is worth a call of its own.
const minHole = 256 << 10

// Buffer holds the bytes of one range of a disk at a time. Its zero value is empty.
type Buffer struct {
	offset int64
	data   []byte
}

// Move gives the buffer another range, and returns its bytes, which have any value.
func (b *Buffer) Move(to driverhost.Extent) []byte {
	b.offset, b.data = to.Offset, slices.Grow(b.data[:0], int(to.Length))[:to.Length]
	return b.data
}

// At returns the bytes of a part of the range.
func (b *Buffer) At(part driverhost.Extent) []byte {
	return b.data[part.Offset-b.offset:][:part.Length]
}

// IsZero reports whether a part of the range has only zeros. The part is not empty.
func (b *Buffer) IsZero(part driverhost.Extent) bool {
	data := b.At(part)
	return data[0] == 0 && bytes.Equal(data[1:], data[:len(data)-1])
}

// Load fills whole blocks of the range from a disk. It reads only those that are used, and clears the others.
func (b *Buffer) Load(ctx context.Context, from backupstore.Disk, part driverhost.Extent, used Set) error {
	for run, read := range Runs(part, used.size, used.Has) {
		if !read {
			clear(b.At(run))
		} else if err := from.Read(ctx, b.At(run), run.Offset); err != nil {
			return fmt.Errorf("read the volume: %w", err)
		}
	}
	return nil
}

// Store writes the range to a disk, and keeps that sparse.
func (b *Buffer) Store(ctx context.Context, to backupstore.Disk) (err error) {
	for run, zero := range Runs(driverhost.Extent{Offset: b.offset, Length: int64(len(b.data))}, minHole, b.IsZero) {
		if zero {
			err = to.Zero(ctx, run)
		} else {
			err = to.Write(ctx, b.At(run), run.Offset)
		}
		if err != nil {
			return fmt.Errorf("write the volume: %w", err)
		}
	}
	return nil
}
