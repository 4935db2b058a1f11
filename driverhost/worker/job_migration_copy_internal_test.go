package worker

import (
	"bytes"
	"context"
	"errors"
	"io"
	"slices"
	"testing"

	"github.com/lockstep-storage/lockstep/driverhost"
	"github.com/lockstep-storage/lockstep/driverhost/backupstore"
)

// brokenAt fails the write at one offset.
type brokenAt struct {
	backupstore.Disk

	offset int64
}

func (d brokenAt) Write(ctx context.Context, data []byte, offset int64) error {
	if offset == d.offset {
		return io.ErrShortWrite
	}
	return d.Disk.Write(ctx, data, offset)
}

func TestACopyReportsTheChunksBeforeItsFirstGapAndContinues(t *testing.T) {
	t.Parallel()
	const size, gap = 5 * driverhost.MaxBlocks, 2 * driverhost.MaxBlocks
	source, want := filledWith("new ", size)
	made, got := filledWith("old ", size)
	var reports []int64
	flush := func(context.Context) error { return nil }
	progress := backupstore.Progress{Reached: func(done, _ int64) { reports = append(reports, done) }}
	err := copyAndVerify(t.Context(), source, sizedDisk{brokenAt{made.Disk, gap}, size}, flush, progress)
	if !errors.Is(err, io.ErrShortWrite) || len(reports) == 0 || slices.Max(reports) != gap/2 {
		t.Fatalf("a broken copy ends with %v, after the reports %v", err, reports)
	}
	progress.From = gap / 2
	err = copyAndVerify(t.Context(), source, made, flush, progress)
	if err != nil || !bytes.Equal(got, want) || !slices.IsSorted(reports) || slices.Max(reports) != size {
		t.Errorf("the next try ends with %v, after the reports %v", err, reports)
	}
}
