package client

import (
	"context"
	"fmt"
	"iter"
	"net/http"
	"reflect"
	"strconv"
	"time"
)

// blockingRead asks for a record once it has changed after a log index, or wait has passed.
func blockingRead(path string, after uint64, wait time.Duration) request {
	r := request{method: http.MethodGet, path: path, wait: wait}
	if wait > 0 {
		r.query = given("wait", fmt.Sprintf("%dms", wait.Milliseconds()), "index", strconv.FormatUint(after, 10))
	}
	return r
}

// longestWait is the wait of one blocking read. A member that is lost changes the record, but
// ends no wait.
const longestWait = 2 * time.Second

// follow yields each new version of a record, until progress reports the last one.
func follow[T any](ctx context.Context, c *Client, path string, progress func(T) (index uint64, last bool)) iter.Seq2[T, error] {
	return func(yield func(T, error) bool) {
		var seen T
		var after uint64
		var wait time.Duration // the first read returns at once
		for {
			record, err := ask[T](ctx, c, blockingRead(path, after, wait))
			switch index, last := progress(record); {
			case err == nil && (last || index >= after && !reflect.DeepEqual(record, seen)):
				seen, after, wait = record, index, longestWait
				if !yield(record, nil) || last {
					return
				}
			case wait > 0 && IdentityUnavailable(err) && pause(ctx, networkPause) == nil:
				// The token has worked, and the record keeps changing without Keystone.
			case err != nil && (!Passing(err) || !c.answered.Load() || pause(ctx, networkPause) != nil): //mutant:following-ends-with-the-node
				yield(seen, err)
				return
			}
		}
	}
}
