//go:build ceph

package rbd

import (
	"context"
	"fmt"
	"sync"
	"time"

	"github.com/lockstep-storage/lockstep/driverhost"
)

// parallel is the number of images that a call works on at once. More make it no faster.
const parallel = 16

// each calls do for all images, several at once, and returns the results in order.
func each[T any](images []string, do func(string) T) []T {
	results := make([]T, len(images))
	next := make(chan int)
	var wg sync.WaitGroup
	for range min(parallel, len(images)) {
		wg.Go(func() {
			for i := range next {
				results[i] = do(images[i])
			}
		})
	}
	for i := range images {
		next <- i
	}
	close(next)
	wg.Wait()
	return results
}

// retry calls try until it succeeds, its error is final, or the time is up.
func retry(ctx context.Context, within time.Duration, try func() (again bool, err error)) error {
	end := time.Now().Add(within)
	for {
		if err := driverhost.Allowed(ctx); err != nil {
			return err
		}
		again, err := try()
		if err == nil || !again || time.Now().After(end) {
			return err
		}
		select {
		case <-ctx.Done():
			return fmt.Errorf("%w: %w", context.Cause(ctx), err)
		case <-time.After(100 * time.Millisecond):
		}
	}
}

// ask returns what read returns, or an error as soon as ctx ends.
func ask[T any](ctx context.Context, read func() (T, error)) (T, error) {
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
