package process_test

import (
	"errors"
	"sync"
	"testing"
	"time"

	"github.com/lockstep-storage/lockstep/driverhost"
)

// lease is a lease whose end the test controls.
type lease struct {
	span    time.Duration // initial duration
	mu      sync.Mutex
	until   time.Duration
	renewed chan struct{}
}

// ample is a lease that outlasts every test, however busy the machine is.
const ample = time.Hour

func leased(d time.Duration) *lease {
	l := &lease{span: d, renewed: make(chan struct{})}
	l.renew(d)
	return l
}

// keep renews the lease until the caller calls stop, which renews it one last time.
func (l *lease) keep() (stop func()) {
	done := make(chan struct{})
	var wg sync.WaitGroup
	wg.Go(func() {
		tick := time.NewTicker(l.span / 5)
		defer tick.Stop()
		for {
			select {
			case <-tick.C:
				l.renew(l.span)
			case <-done:
				l.renew(l.span)
				return
			}
		}
	})
	return func() {
		close(done)
		wg.Wait()
	}
}

// renew sets the end of the lease to d from now.
func (l *lease) renew(d time.Duration) {
	l.mu.Lock()
	defer l.mu.Unlock()
	now, _ := driverhost.BootTime()
	l.until = now + d
	close(l.renewed)
	l.renewed = make(chan struct{})
}

func (l *lease) Deadline() (time.Duration, <-chan struct{}) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if now, _ := driverhost.BootTime(); l.until <= now {
		return 0, l.renewed
	}
	return l.until, l.renewed
}

// end returns the end of the lease.
func (l *lease) end() time.Duration {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.until
}

func TestLeaseIsRenewedDuringACall(t *testing.T) {
	t.Parallel()
	l := leased(time.Second)
	d, _ := opened(t, config(t.TempDir(), ""), l, nil)
	defer l.keep()()
	_, err := d.CreateVolume(t.Context(), driverhost.VolumeRequest{Volume: driverhost.Volume{ID: "long", SizeGiB: 2500}})
	if err != nil {
		t.Errorf("a call of 2.5 leases: %v", err)
	}
}

func TestCallsEndWithTheLease(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	l := leased(time.Second)
	d, _ := opened(t, config(dir, ""), l, nil)
	work := make(chan error, 1)
	go func() { work <- create(t.Context(), d, "work") }()
	if err := create(t.Context(), d, "wait"); !errors.Is(err, driverhost.ErrLeaseEnded) && !errors.Is(err, driverhost.ErrDriverLost) {
		t.Errorf("a call that outlasts its lease: %v", err)
	}
	if err := <-work; !errors.Is(err, driverhost.ErrLeaseEnded) && !errors.Is(err, driverhost.ErrDriverLost) {
		t.Errorf("work that outlasts its lease: %v", err)
	}
	if err := create(t.Context(), d, "v"); !errors.Is(err, driverhost.ErrLeaseEnded) {
		t.Errorf("a call without a lease: %v", err)
	}
	<-d.Lost()
	endsInTime(t, journal(t, dir)[0].pid, l.end())
	for _, line := range journal(t, dir) {
		if line.text == "request" && line.at > l.end()+late/4 {
			t.Errorf("the driver sent a request to the storage %v after the lease", line.at-l.end())
		}
	}
}

// A new lease does not revive calls from an expired one: they end.
func TestCallDoesNotOutliveItsLease(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	l := leased(500 * time.Millisecond)
	d, _ := opened(t, config(dir, ""), l, nil)
	ended := make(chan error, 1)
	go func() { ended <- create(t.Context(), d, "wait") }()
	await(t, dir, "begin wait")
	eventually(t, "the end of the lease", func() bool { until, _ := l.Deadline(); return until == 0 })
	l.renew(ample)
	if err := <-ended; !errors.Is(err, driverhost.ErrLeaseEnded) {
		t.Errorf("a call across two leases: %v", err)
	}
}

// passed is a deadline that has passed by the time the driver reads it.
type passed time.Duration

func (p passed) Deadline() (time.Duration, <-chan struct{}) { return time.Duration(p), nil }

// A list of a million volumes can take longer to arrive than a lease lasts without renewals.
func TestG4_LongListMayArriveLateWithinItsLease(t *testing.T) {
	t.Parallel()
	before, _ := driverhost.BootTime()
	d, _ := opened(t, config(t.TempDir(), ""), leased(ample), nil)
	since, _ := driverhost.BootTime()
	req := driverhost.DemoteRequest{ID: "f", Volumes: []driverhost.Volume{{ID: "v"}}}
	if err := d.Demote(driverhost.WithDeadline(t.Context(), passed(since)), req); err != nil {
		t.Errorf("a list whose lease was renewed meanwhile: %v", err)
	}
	if err := d.Demote(driverhost.WithDeadline(t.Context(), passed(before)), req); !errors.Is(err, driverhost.ErrLeaseEnded) {
		t.Errorf("a list from an earlier lease: %v", err)
	}
	if err := create(driverhost.WithDeadline(t.Context(), passed(since)), d, "v"); !errors.Is(err, driverhost.ErrLeaseEnded) {
		t.Errorf("another late call: %v", err)
	}
}
