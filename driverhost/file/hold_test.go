package file_test

import (
	"context"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/lockstep-storage/lockstep/driverhost"
	"github.com/lockstep-storage/lockstep/driverhost/file"
)

// hold makes the promotions of a site wait until the caller calls release.
func (b *backend) hold(site string) (release func()) {
	b.t.Helper()
	must(b.t, os.WriteFile(b.path(site, file.HoldFile), nil, 0o600))
	return func() { must(b.t, os.Remove(b.path(site, file.HoldFile))) }
}

// promoteUntilPaused starts a promotion of the secondary with one volume. It returns once the
// promotion has begun and has had the time of a round of replication to continue.
func (b *backend) promoteUntilPaused(ctx context.Context, d *file.Driver) (ended <-chan error) {
	b.t.Helper()
	result := make(chan error, 1)
	go func() { result <- failure(failover(ctx, d, epoch(2), secondary, replicated("v1"))) }()
	eventually(b.t, "the promotion has begun", func() bool { return len(b.journal(secondary, file.CallPromote)) > 0 })
	eventually(b.t, "the target rejects a round of replication", func() bool {
		stats, err := d.Stats(ctx)
		must(b.t, err)
		return len(result) > 0 || strings.Contains(stats.Targets[0].Error, driverhost.ErrFenced.Error())
	})
	missing(b.t, b.volume(secondary, "v1"))
	return result
}

func TestHeldPromotionContinuesWhenItIsReleased(t *testing.T) {
	t.Parallel()
	b := newBackend(t, secondary)
	d := b.open("node1", primary)
	create(t, d, epoch(1), replicated("v1"))
	b.synced(d, secondary)
	b.hold(primary) // only the file of the target counts
	release := b.hold(secondary)
	ended := b.promoteUntilPaused(t.Context(), d)
	release()
	must(t, <-ended)
	must(t, failure(os.Stat(b.volume(secondary, "v1"))))
}

func TestDelayedPromotionEndsWithItsContext(t *testing.T) {
	t.Parallel()
	b := newBackend(t, secondary)
	b.cfg.PromoteDelay = time.Hour
	d := b.open("node1", primary)
	create(t, d, epoch(1), replicated("v1"))
	b.synced(d, secondary)
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	ended := b.promoteUntilPaused(ctx, d)
	cancel()
	wantErr(t, <-ended, context.Canceled)
}
