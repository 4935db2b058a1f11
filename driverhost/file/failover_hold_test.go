package file_test

import (
	"context"
	"os"
	"testing"
	"testing/synctest"
	"time"

	"github.com/lockstep-storage/lockstep/driverhost/file"
)

// hold makes the promotions of a site wait until the caller calls release.
func (b *backend) hold(site string) (release func()) {
	b.t.Helper()
	must(b.t, os.WriteFile(b.path(site, file.HoldFile), nil, 0o600))
	return func() { must(b.t, os.Remove(b.path(site, file.HoldFile))) }
}

// promoteUntilPaused starts a promotion of the secondary, and returns once that waits. Simulated
// time passes only while every goroutine waits, so any other promotion would have ended.
func (b *backend) promoteUntilPaused(ctx context.Context, d *file.Driver) (ended <-chan error) {
	b.t.Helper()
	result := make(chan error, 1)
	go func() { result <- failure(failover(ctx, d, epoch(2), secondary, replicated("v1"))) }()
	time.Sleep(time.Second)
	if lines := b.journal(secondary, file.CallPromote); len(lines) != 1 || len(result) > 0 {
		b.t.Fatalf("got the journal %+v, want a promotion that has only begun", lines)
	}
	return result
}

func TestHeldPromotionContinuesWhenItIsReleased(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		b := newBackend(t, secondary)
		d := b.open("node1", primary)
		create(t, d, epoch(1), replicated("v1"))
		b.hold(primary) // only the file of the target counts
		release := b.hold(secondary)
		ended := b.promoteUntilPaused(t.Context(), d)
		release()
		must(t, <-ended)
		must(t, failure(os.Stat(b.volume(secondary, "v1"))))
	})
}

func TestDelayedPromotionEndsWithItsContext(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		b := newBackend(t, secondary)
		b.cfg.PromoteDelay = time.Hour
		d := b.open("node1", primary)
		create(t, d, epoch(1), replicated("v1"))
		ctx, cancel := context.WithCancel(t.Context())
		defer cancel()
		ended := b.promoteUntilPaused(ctx, d)
		cancel()
		wantErr(t, <-ended, context.Canceled)
	})
}
