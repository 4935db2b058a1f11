package worker

import (
	"bytes"
	"context"
	"fmt"
	"slices"
	"sync"

	"github.com/cespare/xxhash/v2"
	"golang.org/x/sync/errgroup"

	"github.com/lockstep-storage/lockstep/driverhost"
	"github.com/lockstep-storage/lockstep/driverhost/backupstore"
	"github.com/lockstep-storage/lockstep/fsm"
)

const (
	// copyConcurrency is how many chunks a migration copies or verifies at once.
	copyConcurrency = 3
	// copySpanSize is how many bytes one query for extents covers. After an interruption, the copy resumes at
	// the start of a span.
	copySpanSize = 128 << 20
)

// chunk is the same range of both disks. Where it is not allocated, it reads as zeros.
type chunk struct {
	driverhost.Extent

	sourceAllocated      bool
	destinationAllocated bool
}

// chunkFunc copies or verifies one chunk. It may use the buffer until it returns.
type chunkFunc func(ctx context.Context, c chunk, buffer []byte) error

// diskCopier makes the destination equal to the source. The source counts as zeros beyond its end.
type diskCopier struct {
	source, destination sizedDisk
	buffers             chan []byte // one for each concurrent chunk
}

// copyAndVerify copies a disk in one pass. In a second pass, it reads both disks again and compares them.
func copyAndVerify(
	ctx context.Context, source, destination sizedDisk, flush func(context.Context) error, progress backupstore.Progress,
) error {
	copier := diskCopier{source: source, destination: destination, buffers: make(chan []byte, copyConcurrency)}
	for range copyConcurrency {
		copier.buffers <- make([]byte, driverhost.MaxBlocks)
	}

	whole := driverhost.Extent{Length: destination.size}
	passes := []chunkFunc{copier.copyChunk, copier.verifyChunk} //mutant:copy-not-compared
	for i, pass := range passes {
		// Each pass counts as half of the progress. Repeating a span must not move the progress back.
		progressAt := func(offset int64) int64 { return (int64(i)*whole.Length + offset) / 2 }
		reached := func(offset int64) { progress.Reached(max(progressAt(offset), progress.From), whole.Length) }
		for span := range whole.Split(copySpanSize) {
			if progressAt(span.End()) <= progress.From {
				continue
			}
			if err := copier.processSpan(ctx, span, pass, reached); err != nil {
				return err
			}
		}
		if err := flush(ctx); err != nil {
			return err
		}
	}
	return nil
}

// processSpan processes the allocated chunks of a span concurrently. It calls reached with the offset below
// which all chunks are done.
func (d diskCopier) processSpan(ctx context.Context, span driverhost.Extent, process chunkFunc, reached func(int64)) error {
	chunks, err := d.allocatedChunks(ctx, span)
	if err != nil {
		return err
	}

	// Chunks finish out of order, so the progress ends at the first pending one.
	var mu sync.Mutex
	pending := slices.Clone(chunks)
	markDone := func(finished chunk) {
		mu.Lock()
		defer mu.Unlock()
		pending = slices.DeleteFunc(pending, func(c chunk) bool { return c == finished })
		if len(pending) > 0 {
			reached(pending[0].Offset)
		}
	}

	group, ctx := errgroup.WithContext(ctx)
	group.SetLimit(copyConcurrency)
	for _, c := range chunks {
		group.Go(func() error {
			buffer := <-d.buffers
			defer func() { d.buffers <- buffer }()
			if err := process(ctx, c, buffer); err != nil {
				return err
			}
			markDone(c)
			return nil
		})
	}
	if err := group.Wait(); err != nil {
		return err
	}
	reached(span.End())
	return nil
}

// allocatedChunks splits a span into chunks, and omits those that are holes in both disks.
func (d diskCopier) allocatedChunks(ctx context.Context, span driverhost.Extent) ([]chunk, error) {
	sourceExtents, err := d.source.allocatedExtents(ctx, span)
	if err != nil {
		return nil, err
	}
	destinationExtents, err := d.destination.allocatedExtents(ctx, span)
	if err != nil {
		return nil, err
	}

	var chunks []chunk
	for part := range span.Split(driverhost.MaxBlocks) {
		overlaps := func(e driverhost.Extent) bool { return e.Offset < part.End() && part.Offset < e.End() }
		c := chunk{
			Extent:               part,
			sourceAllocated:      slices.ContainsFunc(sourceExtents, overlaps),
			destinationAllocated: slices.ContainsFunc(destinationExtents, overlaps),
		}
		if c.sourceAllocated || c.destinationAllocated {
			chunks = append(chunks, c)
		}
	}
	return chunks, nil
}

// readSource returns the data that the destination must have in a chunk.
func (d diskCopier) readSource(ctx context.Context, c chunk, buffer []byte) ([]byte, error) {
	data := buffer[:c.Length]
	if !c.sourceAllocated {
		clear(data)
		return data, nil
	}
	readable := min(c.Length, d.source.size-c.Offset)
	clear(data[readable:])
	return data, d.source.Read(ctx, data[:readable], c.Offset)
}

// copyChunk does not write zeros as data, so that a thin volume stays thin.
func (d diskCopier) copyChunk(ctx context.Context, c chunk, buffer []byte) error {
	data, err := d.readSource(ctx, c, buffer)
	if err != nil {
		return err
	}
	if !isAllZeros(data) {
		return d.destination.Write(ctx, data, c.Offset)
	}
	if c.destinationAllocated { // a new volume may contain old data
		return d.destination.Zero(ctx, c.Extent)
	}
	return nil
}

// isAllZeros compares each byte with its predecessor, because [bytes.Equal] is much faster than a loop.
func isAllZeros(data []byte) bool {
	return len(data) == 0 || (data[0] == 0 && bytes.Equal(data[1:], data[:len(data)-1]))
}

func (d diskCopier) verifyChunk(ctx context.Context, c chunk, buffer []byte) error {
	got, err := d.destination.checksum(ctx, c.Extent, buffer)
	if err != nil {
		return err
	}
	want, err := d.sourceChecksum(ctx, c, buffer)
	if err != nil {
		return err
	}
	if got != want {
		return WithCause(fsm.CopyDiffers, fmt.Errorf(
			"the %d bytes at %d: check both backends, and that no instance writes to the volume", c.Length, c.Offset))
	}
	return nil
}

// sourceChecksum leaves the work to the source's node, unless the chunk needs padding with zeros.
func (d diskCopier) sourceChecksum(ctx context.Context, c chunk, buffer []byte) (uint64, error) {
	if c.sourceAllocated && c.End() <= d.source.size {
		return d.source.checksum(ctx, c.Extent, buffer)
	}
	data, err := d.readSource(ctx, c, buffer)
	return xxhash.Sum64(data), err
}
