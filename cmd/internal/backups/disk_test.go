package backups_test

import (
	"bytes"
	"context"
	"errors"
	"math/rand/v2"
	"sync/atomic"

	"github.com/lockstep-storage/lockstep/driverhost"
)

const (
	kib = 1 << 10
	mib = 1 << 20
)

// disk is a [backupstore.Disk] in memory.
type disk struct {
	data         []byte
	changed      []driverhost.Extent
	vague        bool  // it knows neither its holes nor its changes
	breakAt      int64 // unless zero, it fails beyond this offset
	read, zeroed atomic.Int64
}

var errDisk = errors.New("the disk broke")

// newDisk returns a disk with an eighth of random bytes, an eighth of text, a hole, and a random end.
func newDisk(size int64) *disk {
	d := &disk{data: make([]byte, size)}
	eighth := min(size/8, 2*mib)
	d.scribble(1, 0, eighth)
	copy(d.data[eighth:], bytes.Repeat([]byte("lockstep"), int(eighth/8)))
	d.scribble(2, size-100, 100)
	return d
}

// usedDisk returns a disk whose old content a restore must replace.
func usedDisk(size int64) *disk { return &disk{data: bytes.Repeat([]byte{0xee}, int(size))} }

func (d *disk) change(offset, length int64) []byte {
	d.changed = append(d.changed, driverhost.Extent{Offset: offset, Length: length})
	return d.data[offset:][:length]
}

func (d *disk) scribble(seed byte, offset, length int64) {
	_, _ = rand.NewChaCha8([32]byte{seed}).Read(d.change(offset, length))
}

func (d *disk) Extents(_ context.Context, within driverhost.Extent) (used []driverhost.Extent, _ error) {
	for at := within.Offset; at < within.End(); at += 20 * kib { // not aligned with any block
		if page := d.data[at:min(at+20*kib, within.End())]; d.vague || bytes.Count(page, []byte{0}) < len(page) {
			used = append(used, driverhost.Extent{Offset: at, Length: int64(len(page))})
		}
	}
	return used, nil
}

func (d *disk) Changed(_ context.Context, within driverhost.Extent) (changed []driverhost.Extent, _ error) {
	if d.vague {
		return []driverhost.Extent{within}, nil
	}
	for _, e := range d.changed {
		if from, to := max(e.Offset, within.Offset), min(e.End(), within.End()); from < to {
			changed = append(changed, driverhost.Extent{Offset: from, Length: to - from})
		}
	}
	return changed, nil
}

func (d *disk) broken(end int64) error {
	if d.breakAt > 0 && end > d.breakAt {
		return errDisk
	}
	return nil
}

func (d *disk) Read(_ context.Context, into []byte, offset int64) error {
	d.read.Add(int64(copy(into, d.data[offset:][:len(into)])))
	return d.broken(offset + int64(len(into)))
}

func (d *disk) Write(_ context.Context, data []byte, offset int64) error {
	copy(d.data[offset:][:len(data)], data)
	return d.broken(offset + int64(len(data)))
}

func (d *disk) Zero(_ context.Context, part driverhost.Extent) error {
	clear(d.data[part.Offset:part.End()])
	d.zeroed.Add(part.Length)
	return d.broken(part.End())
}
