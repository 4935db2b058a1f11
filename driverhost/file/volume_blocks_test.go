package file_test

import (
	"bytes"
	"io/fs"
	"math/rand/v2"
	"os"
	"testing"

	"github.com/lockstep-storage/lockstep/driverhost"
)

func rangeOf(job driverhost.BlocksJob, offset, length int64) driverhost.BlocksRequest {
	return driverhost.BlocksRequest{Token: job.Token, Job: job.Job, Offset: offset, Length: length}
}

func TestWrittenBlocksFollowAFailoverWithTheirJobOpen(t *testing.T) {
	t.Parallel()
	b, v, ctx := newBackend(t, secondary), replicated("v1"), t.Context()
	d := b.open("a", primary)
	create(t, d, epoch(1), v)
	job := driverhost.BlocksJob{Token: epoch(1), Job: "j", Volume: v, Write: true}
	must(t, failure(d.OpenBlocks(ctx, job)))
	const size = 1 << 20
	source, want := rand.NewChaCha8([32]byte{1}), make([]byte, size)
	random := rand.New(source)
	for i := range 30 {
		req := rangeOf(job, random.Int64N(size/2), random.Int64N(size/16))
		if part := want[req.Offset:req.End()]; i%3 == 2 {
			clear(part)
			must(t, d.ZeroBlocks(ctx, req))
		} else {
			must(t, failure(source.Read(part)))
			must(t, d.WriteBlocks(ctx, req, part))
		}
		if i == 15 {
			b.synced(d, secondary)
		}
	}
	wantErr(t, d.ZeroBlocks(driverhost.WithDeadline(ctx, endedLease{}), rangeOf(job, 0, size)), driverhost.ErrLeaseEnded)
	res, err := planned(ctx, d, epoch(2), primary, secondary, v)
	noneFailed(t, res, err)
	wantErr(t, d.WriteBlocks(ctx, rangeOf(job, 0, block), pattern(1)), driverhost.ErrFenced)
	wantErr(t, d.FlushBlocks(ctx, rangeOf(job, 0, 0)), driverhost.ErrFenced)
	use(t, secondary, epoch(2), d)
	wantErr(t, d.FlushBlocks(ctx, rangeOf(job, 0, 0)), fs.ErrInvalid)

	job.Token, job.Write = epoch(2), false
	must(t, failure(d.OpenBlocks(ctx, job)))
	extents, err := d.Extents(ctx, rangeOf(job, 0, size))
	must(t, err)
	got := make([]byte, size)
	for _, e := range extents {
		must(t, d.ReadBlocks(ctx, rangeOf(job, e.Offset, e.Length), got[e.Offset:e.End()]))
	}
	if !bytes.Equal(got, want) || extents[len(extents)-1].End() == size {
		t.Errorf("the extents %v have other bytes than were written, or include the last hole", extents)
	}
	b.synced(d, primary)
	missing(t, b.path(primary, "aside"))
	missing(t, b.path(primary, "held"))
}

func TestFrozenBlocksOutliveTheirProcessAndLeaveNoOrphan(t *testing.T) {
	t.Parallel()
	for _, end := range []string{"close", "delete", "release", "failover"} {
		t.Run(end, func(t *testing.T) {
			b, v, ctx := newBackend(t, secondary), replicated("v1"), t.Context()
			first, d := b.open("a", primary), b.open("b", primary)
			create(t, first, epoch(1), v)
			write(t, b.volume(primary, v.ID), 0, pattern(1))
			job := driverhost.BlocksJob{Token: epoch(1), Job: "j", Volume: v, Freeze: true}
			must(t, failure(first.OpenBlocks(ctx, job)))
			must(t, first.Close())
			write(t, b.volume(primary, v.ID), 0, pattern(2))
			must(t, d.CloseBlocks(ctx, driverhost.BlocksJob{Token: epoch(1), Job: "other", Volume: v}))
			b.synced(d, secondary)
			job.Resume = true
			must(t, failure(d.OpenBlocks(ctx, job)))
			got := make([]byte, block)
			if must(t, d.ReadBlocks(ctx, rangeOf(job, 0, block), got)); !bytes.Equal(got, pattern(1)) {
				t.Error("the frozen copy has changed")
			}
			switch volume := (driverhost.VolumeRequest{Token: epoch(1), Volume: v}); end {
			case "close":
				must(t, d.CloseBlocks(ctx, job))
			case "delete":
				must(t, d.DeleteVolume(ctx, volume))
			case "release":
				must(t, d.UnmanageVolume(ctx, volume))
			case "failover":
				job.Token = epoch(2)
				must(t, failure(failover(ctx, d, job.Token, secondary, v)))
				use(t, secondary, job.Token, d)
				b.synced(d, primary)
			}
			wantErr(t, failure(d.OpenBlocks(ctx, job)), fs.ErrNotExist)
			if left, err := os.ReadDir(b.path(primary, "frozen")); err != nil || len(left) > 0 {
				t.Errorf("leftover files: %v, %v", left, err)
			}
		})
	}
}

func TestBlocksOfAReplacedVolumeAreNotMixed(t *testing.T) {
	t.Parallel()
	d, v := newBackend(t).quiet(), replicated("v1")
	create(t, d, epoch(1), v)
	job := driverhost.BlocksJob{Token: epoch(1), Job: "j", Volume: v}
	must(t, failure(d.OpenBlocks(t.Context(), job)))
	must(t, failure(d.WriteImage(t.Context(), imageFor(t, v, 1))))
	if d.ReadBlocks(t.Context(), rangeOf(job, 0, 1), []byte{0}) == nil {
		t.Error("the job has read the new file")
	}
}
