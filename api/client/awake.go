package client

import (
	"context"
	"errors"
	"net/http"
	"slices"
	"sync"
	"time"
)

const (
	headStart   = 250 * time.Millisecond // of each node before the next one
	awakeWithin = 2 * time.Second
)

// PreferAwake lets the next request begin with a node that answers now, so that it does not wait
// for one at a lost site. It takes at most 2 s, and returns the base URLs in their new order.
func (c *Client) PreferAwake(ctx context.Context) []string {
	if len(c.addrs) > 1 {
		c.prefer(c.firstAwake(ctx))
	}
	return slices.Concat(c.addrs[c.at(0):], c.addrs[:c.at(0)])
}

// firstAwake returns the index of the first node that answers, or else of the preferred one.
func (c *Client) firstAwake(ctx context.Context) int {
	ctx, cancel := context.WithTimeout(ctx, awakeWithin)
	defer cancel()

	// Ask the nodes in turn, each with a head start over the next. The first answer, even a refusal, cancels the rest.
	var asking sync.WaitGroup
	var won sync.Once
	first := c.at(0)
	for i := 0; i < len(c.addrs) && ctx.Err() == nil; i++ {
		at, ended := c.at(i), make(chan struct{})
		asking.Go(func() {
			defer close(ended)
			_, err := c.attempt(ctx, c.addrs[at], awakeWithin, nil, request{method: http.MethodGet, path: "/livez"})
			if _, refused := errors.AsType[*Error](err); err == nil || refused {
				won.Do(func() { first = at })
				cancel()
			}
		})
		select {
		case <-ended:
		case <-time.After(headStart):
		}
	}

	asking.Wait()
	return first
}
