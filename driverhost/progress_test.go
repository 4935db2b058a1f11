package driverhost_test

import (
	"context"
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"github.com/lockstep-storage/lockstep/driverhost"
)

func TestProgressTimeoutCountsFromTheLastReport(t *testing.T) {
	t.Parallel()
	const step = 5 * time.Second
	for _, work := range []time.Duration{0, time.Hour} {
		synctest.Test(t, func(t *testing.T) {
			outer, cancelOuter := driverhost.WithProgressTimeout(t.Context(), 2*time.Minute)
			defer cancelOuter()
			ctx, cancel := driverhost.WithProgressTimeout(outer, time.Minute)
			defer cancel()

			for range work / step {
				<-time.After(step)
				driverhost.ReportProgress(ctx)
			}
			if err := context.Cause(ctx); err != nil {
				t.Fatalf("ended during %v of work: %v", work, err)
			}

			last := time.Now()
			<-ctx.Done()
			waited := time.Since(last)
			err := context.Cause(ctx)
			if !errors.Is(err, context.DeadlineExceeded) || waited < time.Minute || waited > 66*time.Second {
				t.Errorf("after %v of work, ended %v after the last progress: %v", work, waited, err)
			}
		})
	}
}
