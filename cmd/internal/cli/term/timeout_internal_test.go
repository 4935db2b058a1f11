package term

import (
	"context"
	"errors"
	"testing"
	"testing/synctest"
	"time"
)

func TestProgressExtendsOnlyTheDefaultWait(t *testing.T) {
	t.Parallel()
	const progressAfter = 10 * time.Minute
	for flag, want := range map[time.Duration]time.Duration{0: progressAfter + WaitTimeout, WaitTimeout: WaitTimeout} {
		synctest.Test(t, func(t *testing.T) {
			began := time.Now()
			ctx, cancel := (&App{Timeout: flag}).withTimeout(t.Context(), WaitTimeout)
			defer cancel()
			time.Sleep(progressAfter)
			NoteProgress(ctx)
			<-ctx.Done()
			if time.Since(began) != want || !errors.Is(context.Cause(ctx), ErrDeadline) {
				t.Errorf("--timeout %v: ended after %v, want %v: %v", flag, time.Since(began), want, context.Cause(ctx))
			}
		})
	}
}
