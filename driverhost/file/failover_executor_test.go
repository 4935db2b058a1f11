package file_test

import (
	"bytes"
	"context"
	"fmt"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"github.com/lockstep-storage/lockstep/driverhost"
	"github.com/lockstep-storage/lockstep/driverhost/file"
)

func TestRepeatedFailoverLosesNoWriteAtThePromotedSite(t *testing.T) {
	t.Parallel()
	for _, role := range []string{"active", "opening"} {
		t.Run(role, func(t *testing.T) {
			t.Parallel()
			b := newBackend(t, secondary)
			d1, d2 := b.open("node1", primary), b.open("node2", primary)
			v1, v2 := replicated("v1"), replicated("v2")
			create(t, d1, epoch(1), v1)
			create(t, d1, epoch(1), v2)
			b.synced(d1, secondary)
			// The first attempt dies between the two volumes.
			res, err := failover(t.Context(), d1, epoch(2), secondary, v1)
			noneFailed(t, res, err)
			b.setRole(secondary, role)
			write(t, b.volume(secondary, "v1"), block, pattern(5))

			again := driverhost.Token{Epoch: 2, Claim: 101}
			for range 2 {
				res, err = failover(t.Context(), d2, again, secondary, v1, v2)
				noneFailed(t, res, err)
			}
			if got := readBlock(t, b.volume(secondary, "v1"), 1); !bytes.Equal(got, pattern(5)) {
				t.Error("the repeated failover lost a write at the promoted site")
			}
			var promoted []int
			for _, e := range b.journal(secondary, file.CallPromote) {
				if e.Phase == file.PhaseEnd {
					promoted = append(promoted, e.Promoted)
				}
			}
			if len(promoted) != 3 || promoted[0] != 1 || promoted[1] != 1 || promoted[2] != 0 {
				t.Errorf("volumes moved per call: %v, want 1, 1, 0", promoted)
			}
			_, err = failover(t.Context(), d1, epoch(2), secondary, v1, v2)
			wantErr(t, err, driverhost.ErrFenced) // the first executor wakes up
		})
	}
}

func TestFailoverOfALostExecutorIsTakenOver(t *testing.T) {
	t.Parallel()
	b := newBackend(t, secondary)
	quick := b.open("node2", primary)
	release := b.hold(secondary)
	slow := b.open("node1", primary)
	v := replicated("v1")
	create(t, slow, epoch(1), v)
	b.synced(slow, secondary)
	ctx, kill := context.WithCancel(t.Context())
	ended := make(chan error)
	go func() {
		_, err := failover(ctx, slow, epoch(2), secondary, v)
		ended <- err
	}()
	eventually(t, "the promotion has begun", func() bool { return len(b.journal(secondary, file.CallPromote)) == 1 })
	eventually(t, "the target rejects replicas of the old epoch", func() bool {
		stats, err := quick.Stats(t.Context())
		must(t, err)
		return strings.Contains(stats.Targets[0].Error, driverhost.ErrFenced.Error())
	})
	b.away(primary)
	kill()
	wantErr(t, <-ended, context.Canceled)
	missing(t, b.volume(secondary, "v1"))
	release()
	res, err := failover(t.Context(), quick, driverhost.Token{Epoch: 2, Claim: 101}, secondary, v)
	noneFailed(t, res, err)
}

func TestRepeatedSwitchoverOnlyCompletesTheFirst(t *testing.T) {
	t.Parallel()
	b := newBackend(t, secondary)
	d := b.open("node1", primary)
	v := replicated("v1")
	create(t, d, epoch(1), v)
	res, err := planned(t.Context(), d, epoch(2), primary, secondary, v)
	noneFailed(t, res, err)
	write(t, b.volume(secondary, "v1"), 0, pattern(2))
	res, err = planned(t.Context(), d, driverhost.Token{Epoch: 2, Claim: 101}, primary, secondary, v)
	noneFailed(t, res, err)
	checkVolume(t, b.volume(secondary, "v1"), gib, 2)
	// Another failover finds its target already active, and must not overwrite it.
	err = d.Demote(t.Context(), driverhost.DemoteRequest{Token: epoch(3), ID: "other", From: primary, Target: secondary})
	wantErr(t, err, driverhost.ErrFenced)
	missing(t, b.replica(secondary, "v1"))
}

func TestReplacedExecutorPromotesNothing(t *testing.T) {
	t.Parallel()
	again := driverhost.Token{Epoch: 2, Claim: 101}
	tests := map[string]struct {
		next func(t *testing.T, b *backend, d *file.Driver)
		ends int // number of promotions that ended at the secondary
	}{
		"by an executor that promotes the same site": {func(t *testing.T, b *backend, d *file.Driver) {
			b.vanish(primary)
			res, err := failover(t.Context(), d, again, secondary, replicated("v1"))
			noneFailed(t, res, err)
		}, 1},
		"by an executor that reopens the old site": {func(t *testing.T, _ *backend, d *file.Driver) {
			res, err := failover(t.Context(), d, again, primary, replicated("v1"))
			noneFailed(t, res, err)
		}, 0},
	}
	for name, tt := range tests {
		t.Run("replaced "+name, func(t *testing.T) {
			t.Parallel()
			b := newBackend(t, secondary)
			d := b.open("node1", primary)
			create(t, d, epoch(1), replicated("v1"))
			b.synced(d, secondary)
			b.cfg.LastSyncTimeout = time.Hour
			slow := b.open("node2", primary)
			must(t, d.Close()) // this ends only its rounds; calls still work
			must(t, slow.Close())
			// The executor gets as far as the last copy.
			lock := b.path(secondary, "replication")
			free := b.lock(lock)
			opened, err := unix.InotifyInit1(unix.IN_CLOEXEC | unix.IN_NONBLOCK)
			must(t, err)
			_, err = unix.InotifyAddWatch(opened, lock, unix.IN_OPEN)
			must(t, err)
			ended := make(chan error)
			go func() {
				_, err := failover(t.Context(), slow, epoch(2), secondary, replicated("v1"))
				ended <- err
			}()
			eventually(t, "the last copy waits for the lock", func() bool {
				_, err := unix.Read(opened, make([]byte, unix.SizeofInotifyEvent))
				return err == nil
			})
			must(t, unix.Close(opened))
			tt.next(t, b, d)
			free()
			wantErr(t, <-ended, driverhost.ErrFenced)
			_, err = failover(t.Context(), slow, epoch(2), secondary, replicated("v1"))
			wantErr(t, err, driverhost.ErrFenced)
			ends := 0
			for _, e := range b.journal(secondary, file.CallPromote) {
				if e.Phase == file.PhaseEnd && e.Outcome == file.OutcomeOK {
					ends++
				}
			}
			if ends != tt.ends {
				t.Errorf("%d promotions succeeded, want %d", ends, tt.ends)
			}
		})
	}
}

// The target of a failover that was given up holds old volumes. A later failover must not
// promote them.
func TestTargetOfAnAbandonedFailover(t *testing.T) {
	t.Parallel()
	ways := map[string]func(context.Context, *file.Driver, driverhost.Volume) (driverhost.FailoverResult, error){
		"forced": func(ctx context.Context, d *file.Driver, v driverhost.Volume) (driverhost.FailoverResult, error) {
			return failover(ctx, d, epoch(4), secondary, v)
		},
		"planned": func(ctx context.Context, d *file.Driver, v driverhost.Volume) (driverhost.FailoverResult, error) {
			return planned(ctx, d, epoch(4), primary, secondary, v)
		},
	}
	for name, again := range ways {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			b := newBackend(t, secondary)
			d := b.open("node1", primary)
			v := replicated("v1")
			create(t, d, epoch(1), v)
			must(t, d.Close()) // only the failovers may make rounds
			res, err := failover(t.Context(), d, epoch(2), secondary, v)
			noneFailed(t, res, err)
			back := b.away(secondary)
			res, err = failover(t.Context(), d, epoch(3), primary, v)
			noneFailed(t, res, err)
			write(t, b.volume(primary, "v1"), 0, pattern(3))
			back()
			res, err = again(t.Context(), d, v)
			noneFailed(t, res, err)
			checkVolume(t, b.volume(secondary, "v1"), gib, 3)
		})
	}
}

// Reopening the old site closes the site that was opened in its place.
func TestNeverBothSites(t *testing.T) {
	t.Parallel()
	b := newBackend(t, secondary)
	d := b.open("node1", primary)
	v := replicated("v1")
	create(t, d, epoch(1), v)
	must(t, d.Close())
	res, err := failover(t.Context(), d, epoch(2), secondary, v)
	noneFailed(t, res, err)
	res, err = failover(t.Context(), d, epoch(3), primary, v)
	noneFailed(t, res, err)
	if got := mode(t, b.volume(secondary, "v1")); got != 0o400 {
		t.Errorf("mode at the abandoned site is %o", got)
	}
	wantErr(t, d.FailoverCompleted(t.Context(), driverhost.FailoverCompletedRequest{Token: epoch(2), ActiveBackendID: secondary}), driverhost.ErrFenced)
	use(t, secondary, epoch(3), d)
	_, err = d.CreateVolume(t.Context(), driverhost.VolumeRequest{Token: epoch(2), Volume: replicated("v2")})
	wantErr(t, err, driverhost.ErrFenced)
}

// A site was opened, and its failover given up while the site was unreachable. It is
// fenced when it returns, even if both sites were opened with the same token.
func TestAbandonedSiteIsFencedWhenItReturns(t *testing.T) {
	t.Parallel()
	b := newBackend(t, secondary)
	d := b.open("node1", primary)
	v := replicated("v1")
	create(t, d, epoch(1), v)
	res, err := failover(t.Context(), d, epoch(2), secondary, v)
	noneFailed(t, res, err)
	b.setRole(secondary, "opening")
	back := b.away(secondary)
	res, err = failover(t.Context(), d, epoch(2), primary, v)
	noneFailed(t, res, err)
	write(t, b.volume(primary, "v1"), 0, pattern(2))
	back()
	b.synced(d, secondary)
	checkVolume(t, b.replica(secondary, "v1"), gib, 2)
}

// A member may still use a site that could not be fenced. It fences the site itself when
// it sees the promoted one.
func TestStaleSiteInUseIsFenced(t *testing.T) {
	t.Parallel()
	b := newBackend(t, secondary)
	d := b.open("node1", primary)
	v := replicated("v1")
	create(t, d, epoch(1), v)
	b.synced(d, secondary)
	b.cfg.LastSyncTimeout = 0
	res, err := failover(t.Context(), b.open("node2", primary), epoch(2), secondary, v)
	noneFailed(t, res, err)
	eventually(t, "the old site is fenced", func() bool { return len(b.journal(primary, file.CallFence)) == 1 })
	_, err = d.CreateVolume(t.Context(), driverhost.VolumeRequest{Token: epoch(1), Volume: v})
	wantErr(t, err, driverhost.ErrFenced)
}

// fading is a context that ends after a given number of calls to Err.
type fading struct {
	context.Context

	left *atomic.Int64
}

func (f fading) Err() error {
	if f.left.Add(-1) < 0 {
		return context.Canceled
	}
	return f.Context.Err()
}

// A cancelled failover may end at any point. It then returns an error, and the next one
// completes it.
//
//race:slow It repeats its work on real files many times.
func TestFailoverCancelledAnywhere(t *testing.T) {
	t.Parallel()
	vs := []driverhost.Volume{replicated("v1"), replicated("v2"), replicated("v3")}
	for asked := range int64(40) {
		if testing.Short() && asked%4 != 0 {
			continue
		}
		t.Run(fmt.Sprint(asked), func(t *testing.T) {
			t.Parallel()
			b := newBackendInMemory(t, secondary)
			d := b.open("node1", primary)
			must(t, d.Close())
			for i, v := range vs {
				create(t, d, epoch(1), v)
				write(t, b.volume(primary, v.ID), 0, pattern(byte(i+1)))
			}
			left := &atomic.Int64{}
			left.Store(asked)
			res, err := failover(fading{t.Context(), left}, d, epoch(2), secondary, vs...)
			if err == nil && len(res.Volumes) != len(vs) {
				t.Fatalf("the failover succeeded with %d of %d volumes", len(res.Volumes), len(vs))
			}
			if err != nil {
				wantErr(t, err, context.Canceled)
			}
			res, err = failover(t.Context(), d, driverhost.Token{Epoch: 2, Claim: 101}, secondary, vs...)
			noneFailed(t, res, err)
			for i, v := range vs {
				checkVolume(t, b.volume(secondary, v.ID), gib, byte(i+1))
			}
		})
	}
}
