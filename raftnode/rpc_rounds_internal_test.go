package raftnode

import (
	"context"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/lockstep-storage/lockstep/raftnode/internal/raftshim"
)

func TestOnlyRoundsBetweenFarNodesOverlap(t *testing.T) {
	t.Parallel()
	const slow = 20 * raftshim.FarAfter
	for name, tc := range map[string]struct {
		first time.Duration // of an earlier round
		want  int32         // rounds under way at once
	}{"far": {slow, 2}, "near, but busy": {0, 1}} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			synctest.Test(t, func(t *testing.T) {
				var asking atomic.Int32
				r := newBatcher(func(_ context.Context, takes time.Duration) (int32, error) {
					defer asking.Add(-1)
					n := asking.Add(1)
					time.Sleep(takes)
					return n, nil
				})
				r.mayOverlap = true
				ctx, stop := context.WithCancel(t.Context())
				var wg sync.WaitGroup
				defer wg.Wait()
				defer stop()
				wg.Go(func() { r.run(ctx) })
				_, _ = r.get(ctx, tc.first)
				wg.Go(func() { _, _ = r.get(ctx, slow) })
				time.Sleep(slow / 2)
				if got, err := r.get(ctx, 0); got != tc.want || err != nil {
					t.Errorf("got %d rounds at once, %v; want %d", got, err, tc.want)
				}
			})
		})
	}
}
