package driverhost

import (
	"bytes"
	"context"
	"fmt"
	"slices"
	"sync"

	"github.com/cespare/xxhash/v2"
	"golang.org/x/sync/errgroup"

	"github.com/lockstep-storage/lockstep/fsm"
)

const (
	// mirrorWorkers is how many chunks a migration handles at once.
	mirrorWorkers = 3
	// mirrorSpan is for how many bytes it asks the extents at once. An interruption repeats the begun span.
	mirrorSpan = 128 << 20
)

// chunk is a part of two disks, with whether each may have other bytes than zeros there.
type chunk struct {
	Extent

	inSource, inCopy bool
}

// mirroring makes a disk equal to another, which counts as zeros beyond its end.
type mirroring struct {
	from, to sizedDisk
	buffers  chan []byte // one for each worker
}

// mirror copies a disk, and then reads both again and compares them. Its progress counts each pass as half.
func mirror(ctx context.Context, from, to sizedDisk, flush func(context.Context) error, progress Progress) error {
	m := mirroring{from, to, make(chan []byte, mirrorWorkers)}
	for range mirrorWorkers {
		m.buffers <- make([]byte, MaxBlocks)
	}
	for i, pass := range []func(context.Context, chunk, []byte) error{m.write, m.compare} { //mutant:copy-not-compared
		bytesAt := func(offset int64) int64 { return (int64(i)*to.size + offset) / 2 }
		reached := func(offset int64) { progress.Reached(max(bytesAt(offset), progress.From), to.size) }
		for span := range (Extent{Length: to.size}).Split(mirrorSpan) {
			if bytesAt(span.End()) <= progress.From {
				continue
			}
			if err := m.eachChunk(ctx, span, pass, reached); err != nil {
				return err
			}
		}
		if err := flush(ctx); err != nil {
			return err
		}
	}
	return nil
}

// eachChunk skips the chunks that are holes in both disks. It tells reached the offset before which all are done.
func (m mirroring) eachChunk(ctx context.Context, span Extent, do func(context.Context, chunk, []byte) error, reached func(int64)) error {
	chunks, err := m.chunksOf(ctx, span)
	if err != nil {
		return err
	}
	var mu sync.Mutex
	owed := slices.Clone(chunks)
	strike := func(done chunk) {
		mu.Lock()
		defer mu.Unlock()
		if owed = slices.DeleteFunc(owed, func(c chunk) bool { return c == done }); len(owed) > 0 {
			reached(owed[0].Offset)
		}
	}
	group, ctx := errgroup.WithContext(ctx)
	group.SetLimit(mirrorWorkers)
	for _, c := range chunks {
		group.Go(func() error {
			buffer := <-m.buffers
			defer func() { m.buffers <- buffer }()
			err := do(ctx, c, buffer)
			if err == nil {
				strike(c)
			}
			return err
		})
	}
	if err = group.Wait(); err == nil {
		reached(span.End())
	}
	return err
}

func (m mirroring) chunksOf(ctx context.Context, span Extent) (chunks []chunk, _ error) {
	source, err := m.from.used(ctx, span)
	if err != nil {
		return nil, err
	}
	made, err := m.to.used(ctx, span)
	if err != nil {
		return nil, err
	}
	for part := range span.Split(MaxBlocks) {
		touches := func(e Extent) bool { return e.Offset < part.End() && part.Offset < e.End() }
		if c := (chunk{part, slices.ContainsFunc(source, touches), slices.ContainsFunc(made, touches)}); c.inSource || c.inCopy {
			chunks = append(chunks, c)
		}
	}
	return chunks, nil
}

func (d sizedDisk) used(ctx context.Context, span Extent) ([]Extent, error) {
	if span.Length = min(span.Length, d.size-span.Offset); span.Length <= 0 {
		return nil, nil
	}
	return d.Extents(ctx, span)
}

// source returns the bytes that a chunk must have.
func (m mirroring) source(ctx context.Context, c chunk, buffer []byte) ([]byte, error) {
	if !c.inSource {
		clear(buffer[:c.Length])
		return buffer[:c.Length], nil
	}
	stored := min(c.Length, m.from.size-c.Offset)
	clear(buffer[stored:c.Length])
	return buffer[:c.Length], m.from.Read(ctx, buffer[:stored], c.Offset)
}

func (m mirroring) write(ctx context.Context, c chunk, buffer []byte) error {
	switch data, err := m.source(ctx, c, buffer); {
	case err != nil:
		return err
	case data[0] != 0 || !bytes.Equal(data[1:], data[:len(data)-1]):
		return m.to.Write(ctx, data, c.Offset)
	case c.inCopy: // a new volume need not read as zeros
		return m.to.Zero(ctx, c.Extent)
	}
	return nil
}

func (m mirroring) compare(ctx context.Context, c chunk, buffer []byte) error {
	got, err := m.to.sum(ctx, c.Extent, buffer)
	if err != nil {
		return err
	}
	if want, err := m.sourceSum(ctx, c, buffer); err != nil || got == want {
		return err
	}
	return Because(fsm.CopyDiffers, fmt.Errorf("the %d bytes at %d: check both storages, and that no server writes to the volume", c.Length, c.Offset))
}

func (m mirroring) sourceSum(ctx context.Context, c chunk, buffer []byte) (uint64, error) {
	if c.inSource && c.End() <= m.from.size {
		return m.from.sum(ctx, c.Extent, buffer)
	}
	want, err := m.source(ctx, c, buffer)
	return xxhash.Sum64(want), err
}
