package process_test

import (
	"context"
	"errors"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/lockstep-storage/lockstep/driverhost"
	"github.com/lockstep-storage/lockstep/driverhost/process"
)

func TestProgressReachesOnlyItsCaller(t *testing.T) {
	t.Parallel()
	open, err := process.New(config(t.TempDir(), ""))
	if err != nil {
		t.Fatal(err)
	}
	l := leased(ample)
	d, err := open(t.Context(), request(l, nil, (&log{}).logger()))
	if err != nil {
		t.Fatal(err)
	}
	defer d.Close()

	// Renewals and a hung call run beside the calls that advance.
	var wg sync.WaitGroup
	defer wg.Wait()
	ctx, cancel := context.WithTimeout(t.Context(), 30*time.Second)
	defer cancel()
	wg.Go(func() {
		for tick := time.Tick(20 * time.Millisecond); ctx.Err() == nil; <-tick {
			l.renew(ample)
		}
	})
	var hungAdvanced atomic.Bool
	wg.Go(func() { _ = create(driverhost.WithProgress(ctx, func() { hungAdvanced.Store(true) }), d, "wait") })

	errAdvanced := errors.New("advanced")
	for _, volume := range []string{"advancing", "advancing in repeats"} {
		call, end := context.WithCancelCause(ctx)
		err := create(driverhost.WithProgress(call, func() { end(errAdvanced) }), d, volume)
		if !errors.Is(context.Cause(call), errAdvanced) {
			t.Errorf("%s: the call ended without progress: %v", volume, err)
		}
	}
	if hungAdvanced.Load() {
		t.Error("a hung call got the progress of another call")
	}
}
