// Package blocks divides a disk into blocks of one size, of which the last may be shorter.
package blocks

import (
	"context"
	"iter"
	"sync/atomic"

	"golang.org/x/sync/errgroup"

	"github.com/lockstep-storage/lockstep/driverhost"
)

// Workers is how many parts of a disk a job handles at once. Each takes a buffer.
// With four, a job and its driver take more than 256 MiB.
const Workers = 3

// Count returns the number of blocks in a length.
func Count(length, size int64) int64 { return (length + size - 1) / size }

// Set is a set of the blocks of a range.
type Set struct {
	within driverhost.Extent
	size   int64
	has    []bool
}

// NewSet returns the blocks of a range that some extents touch.
func NewSet(within driverhost.Extent, size int64, extents ...driverhost.Extent) Set {
	s := Set{within, size, make([]bool, Count(within.Length, size))}
	for _, e := range extents {
		s.Add(e)
	}
	return s
}

// Add adds the blocks that an extent touches.
func (s Set) Add(e driverhost.Extent) {
	from, to := max(e.Offset-s.within.Offset, 0), min(e.End()-s.within.Offset, s.within.Length)
	for i := from / s.size; from < to && i < Count(to, s.size); i++ {
		s.has[i] = true
	}
}

// Has reports whether the set has a block of its range.
func (s Set) Has(block driverhost.Extent) bool { return s.has[(block.Offset-s.within.Offset)/s.size] }

// Runs returns the longest runs of blocks that get the same answer from a test, with that answer.
func Runs(whole driverhost.Extent, size int64, test func(block driverhost.Extent) bool) iter.Seq2[driverhost.Extent, bool] {
	return func(yield func(driverhost.Extent, bool) bool) {
		run, was := driverhost.Extent{Offset: whole.Offset}, false
		for block := range whole.Split(size) {
			is := test(block)
			if is != was && run.Length > 0 {
				if !yield(run, was) {
					return
				}
				run = driverhost.Extent{Offset: block.Offset}
			}
			run.Length, was = run.Length+block.Length, is
		}
		if run.Length > 0 {
			yield(run, was)
		}
	}
}

// Select calls do for each run of blocks that pass a test.
func Select(whole driverhost.Extent, size int64, test func(block driverhost.Extent) bool, do func(run driverhost.Extent) error) error {
	for run, passed := range Runs(whole, size, test) {
		if !passed {
			continue
		}
		if err := do(run); err != nil {
			return err
		}
	}
	return nil
}

// Share spreads items over workers, which run concurrently. It stops at the first error.
func Share[W, T any](ctx context.Context, workers []W, items []T, do func(context.Context, W, T) error) error {
	group, ctx := errgroup.WithContext(ctx)
	var taken atomic.Int64
	for _, w := range workers {
		group.Go(func() error {
			for n := taken.Add(1); n <= int64(len(items)) && ctx.Err() == nil; n = taken.Add(1) {
				if err := do(ctx, w, items[n-1]); err != nil {
					return err
				}
			}
			return context.Cause(ctx)
		})
	}
	return group.Wait()
}
