package worker_test

import (
	"context"
	"fmt"
	"runtime"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/lockstep-storage/lockstep/driverhost"
	"github.com/lockstep-storage/lockstep/driverhost/worker"
)

// startMany runs a host with a service for each opener.
func startMany(t *testing.T, openers []driverhost.Opener) {
	t.Helper()
	w := newWorld(t)
	cfg := worker.Config{State: w, Proposer: w, StatsEvery: time.Hour, Logger: nullLogger()}
	for i, open := range openers {
		l := newLease()
		l.grant()
		cfg.Services = append(cfg.Services, worker.Service{
			Host: fmt.Sprint("n1@b", i), Node: "n1", Lease: l, Open: open,
			Sites: func(context.Context) ([]driverhost.SiteReport, error) { return nil, nil },
		})
	}
	host, err := worker.New(cfg)
	if err != nil {
		t.Fatal(err)
	}
	go host.Run(t.Context())
	synctest.Wait()
}

func TestDriversStartInTurns(t *testing.T) {
	t.Parallel()
	atOnce := int32(max(runtime.GOMAXPROCS(0), 2))
	for name, test := range map[string]struct{ takes, allBegun time.Duration }{
		"the next one starts when one has answered": {100 * time.Millisecond, 200 * time.Millisecond},
		"one that hangs lets the next one start":    {time.Hour, time.Second},
	} {
		bubble(t, name, func(t *testing.T) {
			var begun atomic.Int32
			var openers []driverhost.Opener
			for range 3 * atOnce {
				openers = append(openers, func(ctx context.Context, _ driverhost.OpenRequest) (driverhost.Process, error) {
					begun.Add(1)
					select {
					case <-time.After(test.takes):
						return newDriver(), nil
					case <-ctx.Done():
						return nil, context.Cause(ctx)
					}
				})
			}
			startMany(t, openers)
			if got := begun.Load(); got != atOnce {
				t.Errorf("%d drivers start at once, want %d", got, atOnce)
			}
			<-time.After(test.allBegun)
			synctest.Wait()
			if got := begun.Load(); got != 3*atOnce {
				t.Errorf("%d drivers have begun to start after %v, want %d", got, test.allBegun, 3*atOnce)
			}
		})
	}
}
