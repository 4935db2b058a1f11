//go:build ceph

package rbd

import (
	"context"
	"fmt"
	"sync"
	"time"

	"github.com/lockstep-storage/lockstep/driverhost"
	"github.com/lockstep-storage/lockstep/driverhost/internal/sleep"
)

const (
	// parallelImages is the number of images that a call works on at once. More do not make the OSDs faster.
	parallelImages = 16
	// parallelCommits replaces it for work that waits for the monitors, such as blocklisting and
	// mirror snapshots. They commit all pending changes together, by default once a second.
	parallelCommits = 64
)

// inParallel calls do for all images, [parallelImages] at a time, and returns the results in order.
func inParallel[T any](images []string, do func(string) T) []T {
	return inParallelN(parallelImages, images, do)
}

// inParallelN is [inParallel] for any items, and a given number of workers.
func inParallelN[I, T any](workers int, items []I, do func(I) T) []T {
	results := make([]T, len(items))
	next := make(chan int)
	var wg sync.WaitGroup
	for range min(workers, len(items)) {
		wg.Go(func() {
			for i := range next {
				results[i] = do(items[i])
			}
		})
	}
	for i := range items {
		next <- i
	}
	close(next)
	wg.Wait()
	return results
}

// withProgress wraps the work on one image. The work begins only while the service has its lease, and
// its success is reported to the agent as progress.
func withProgress(ctx context.Context, do func(name string) error) func(name string) error {
	return func(name string) error {
		if err := driverhost.Allowed(ctx); err != nil {
			return err
		}
		if err := do(name); err != nil {
			return err
		}
		driverhost.ReportProgress(ctx)
		return nil
	}
}

// retryPause is the shortest time between two tries.
const retryPause = 100 * time.Millisecond

// retryEach calls try for all images, and again for those that ask for it. It gives up only after
// a round that began when no image had succeeded for the stall time. So the last of many images
// gets as much time as the first. It returns the last error of each image.
func retryEach(ctx context.Context, images []string, stall time.Duration, try func(name string) (again bool, err error)) []error {
	type outcome struct {
		again bool
		err   error
	}
	tryOne := func(name string) (o outcome) {
		run := withProgress(ctx, func(name string) (err error) {
			o.again, err = try(name)
			return err
		})
		o.err = run(name)
		return o
	}

	last := make(map[string]error, len(images))
	pending := images
	lastSuccess := time.Now()
	for {
		began := time.Now()
		var toRetry []string
		for i, o := range inParallelN(parallelCommits, pending, tryOne) {
			last[pending[i]] = o.err
			if o.err == nil {
				lastSuccess = time.Now()
			} else if o.again {
				toRetry = append(toRetry, pending[i])
			}
		}
		pending = toRetry
		if len(pending) == 0 || began.Sub(lastSuccess) >= stall {
			break
		}

		// A longer round gets a longer pause, which leaves the OSDs time for the awaited data.
		_ = sleep.For(ctx, min(retryPause+time.Since(began), time.Second)) // if ctx has ended, the next round fails at once
	}

	errs := make([]error, len(images))
	for i, name := range images {
		errs[i] = last[name]
	}
	return errs
}

// retry calls try until it succeeds, its error is final, or the time is up.
func retry(ctx context.Context, within time.Duration, try func() (again bool, err error)) error {
	end := time.Now().Add(within)
	return retryWhile(ctx, func() (bool, error) {
		again, err := try()
		return again && time.Now().Before(end), err
	})
}

// retryWhile calls try until it succeeds, or its error is final.
func retryWhile(ctx context.Context, try func() (again bool, err error)) error {
	for {
		if err := driverhost.Allowed(ctx); err != nil {
			return err
		}
		again, err := try()
		if err == nil || !again {
			return err
		}
		if sleep.For(ctx, retryPause) != nil {
			return fmt.Errorf("%w: %w", context.Cause(ctx), err)
		}
	}
}

// runCancellable runs read in a goroutine, because calls of librados cannot be cancelled. It returns the
// result, or an error as soon as ctx ends. In that case read continues in the background.
func runCancellable[T any](ctx context.Context, read func() (T, error)) (T, error) {
	type answer struct {
		value T
		err   error
	}
	answers := make(chan answer, 1)
	go func() {
		value, err := read()
		answers <- answer{value, err}
	}()
	select {
	case a := <-answers:
		return a.value, a.err
	case <-ctx.Done():
		var none T
		return none, context.Cause(ctx)
	}
}
