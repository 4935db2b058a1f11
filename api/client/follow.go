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

// longestWait limits one blocking read. The loss of a member changes the record without a log
// entry, so only the next read shows it.
const longestWait = 2 * time.Second

// follow yields each new version of a record, until progress reports the last one. If it gives up,
// it yields the error together with the newest version that it has seen.
func follow[T any](ctx context.Context, c *Client, path string, progress func(T) (index uint64, last bool)) iter.Seq2[T, error] {
	return func(yield func(T, error) bool) {
		var seen T
		var seenIndex uint64
		var wait time.Duration // zero until the first version has arrived, so that its read returns at once
		for {
			record, err := ask[T](ctx, c, blockingRead(path, seenIndex, wait))
			if err != nil {
				// Read again after a fault that may end, but only if the token or the nodes have worked before.
				keystoneMayReturn := IdentityUnavailable(err) && wait > 0
				nodesMayReturn := Passing(err) && c.answered.Load() //mutant:following-ends-with-the-node
				if (keystoneMayReturn || nodesMayReturn) && pause(ctx, networkPause) == nil {
					continue
				}
				yield(seen, err)
				return
			}

			// Skip a version that is unchanged, or that comes from a node that lags behind.
			index, last := progress(record)
			isNew := index >= seenIndex && !reflect.DeepEqual(record, seen)
			if !isNew && !last {
				continue
			}

			seen = record
			seenIndex = index
			wait = longestWait
			if !yield(record, nil) || last {
				return
			}
		}
	}
}
