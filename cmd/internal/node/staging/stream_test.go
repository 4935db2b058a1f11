package staging_test

import (
	"bytes"
	"context"
	"io"
	"testing"

	"github.com/lockstep-storage/lockstep/cmd/internal/node/staging"
	"github.com/lockstep-storage/lockstep/driverhost"
	"github.com/lockstep-storage/lockstep/driverhost/backupstore"
)

const diskSize = 3 * driverhost.MaxBlocks

// disk is a volume in memory.
type disk struct {
	backupstore.Disk

	data    []byte
	failure error
}

func usedDisk() disk { return disk{data: bytes.Repeat([]byte("old"), diskSize/3)} }

func (disk) Extents(_ context.Context, within driverhost.Extent) ([]driverhost.Extent, error) {
	return []driverhost.Extent{within}, nil
}

func (d disk) Read(_ context.Context, into []byte, offset int64) error {
	copy(into, d.data[offset:])
	return d.failure
}

func (d disk) Write(_ context.Context, data []byte, offset int64) error {
	copy(d.data[offset:], data)
	return d.failure
}

func (d disk) Zero(ctx context.Context, part driverhost.Extent) error {
	return d.Write(ctx, make([]byte, part.Length), part.Offset)
}

// withoutRoom returns a service that could stage nothing.
func (g *glance) withoutRoom(t *testing.T) (*staging.Images, backupstore.Progress) {
	t.Helper()
	cfg := g.config(t)
	cfg.Size = 0
	return staging.New(cfg), backupstore.Progress{Reached: func(int64, int64) {}}
}

func TestARawImageGoesStraightToItsVolume(t *testing.T) {
	t.Parallel()
	for want, change := range map[string]func(*glance, *disk){
		success:        func(*glance, *disk) {},
		"image's hash": func(g *glance, _ *disk) { g.data[5<<20]++ },
		"image's size": func(g *glance, _ *disk) { g.data = g.data[:5<<20] },
		"again":        func(g *glance, _ *disk) { g.data, g.breaks = g.data[:5<<20], true },
		"holds qcow2":  func(g *glance, _ *disk) { copy(g.data, "QFI\xfb") },
		"closed pipe":  func(_ *glance, d *disk) { d.failure = io.ErrClosedPipe },
	} {
		g, to := &glance{status: "active", data: append(bytes.Repeat(volume("boot"), 6), "end"...)}, usedDisk()
		image := g.image("raw")
		change(g, &to)
		s, progress := g.withoutRoom(t)
		err := s.Fetch(t.Context(), image, diskSize, to, progress)
		if ends(t, want, err, want); err == nil && !bytes.Equal(bytes.TrimRight(to.data, "\x00"), g.data) {
			t.Error("the volume has other bytes than the image")
		}
	}
}

func TestAVolumeGoesStraightToItsRawImage(t *testing.T) {
	t.Parallel()
	g, from := &glance{status: "queued"}, usedDisk()
	s, progress := g.withoutRoom(t)
	send := func(from disk) error { return s.Send(t.Context(), g.image("raw"), diskSize, from, progress) }
	broken := disk{data: from.data, failure: io.ErrNoProgress}
	ends(t, "the driver fails", send(broken), io.ErrNoProgress.Error())
	g.status, g.breaks = "queued", true
	ends(t, "the answer is lost", send(from), "again")
	ends(t, "after that", send(broken), success)
	if !bytes.Equal(g.data, from.data) {
		t.Errorf("Glance has %d bytes, which differ from the volume", len(g.data))
	}
}
