package process

import (
	"errors"
	"testing"
	"time"
	"unsafe"

	"github.com/hashicorp/go-hclog"
	"golang.org/x/sys/unix"

	"github.com/lockstep-storage/lockstep/driverhost"
)

// ends returns the time until the kernel kills this process, or zero if the timer is not
// set.
func (t *killTimer) ends(tb testing.TB) time.Duration {
	tb.Helper()
	var spec unix.ItimerSpec
	if _, _, errno := unix.Syscall(unix.SYS_TIMER_GETTIME, uintptr(t.id), uintptr(unsafe.Pointer(&spec)), 0); errno != 0 {
		tb.Fatal(errno)
	}
	return time.Duration(spec.Value.Nano())
}

// The kill timer follows the lease: every renewal moves it, and a late, older renewal
// never moves it back.
func TestG4_KernelsDeadlineFollowsTheLease(t *testing.T) {
	t.Parallel()
	const after = time.Hour
	w, err := newWall(hclog.NewNullLogger())
	must(t, err)
	defer func() {
		_, _, errno := unix.Syscall(unix.SYS_TIMER_DELETE, uintptr(w.timer.id), 0, 0)
		if errno != 0 {
			t.Error(errno)
		}
	}()
	begin, err := driverhost.BootTime()
	must(t, err)
	lasts := func(until time.Duration, g *grant) {
		t.Helper()
		if got, _ := g.Deadline(); got != begin+until {
			t.Errorf("the lease lasts for %v, want %v", got-begin, until)
		}
		if left := w.timer.ends(t); left > until+after || left < until+after-time.Minute {
			t.Errorf("the kernel ends the process in %v, want %v", left, until+after)
		}
	}
	first, err := w.extend(begin + time.Hour)
	must(t, err)
	if left := w.timer.ends(t); left != 0 {
		t.Errorf("before a driver is open, the kernel ends the process in %v", left)
	}
	must(t, w.open(after))
	lasts(time.Hour, first)
	for _, renewal := range []struct{ until, lasts time.Duration }{
		{3 * time.Hour, 3 * time.Hour}, {2 * time.Hour, 3 * time.Hour}, {5 * time.Hour, 5 * time.Hour},
	} {
		g, err := w.extend(begin + renewal.until)
		must(t, err)
		if g != first {
			t.Error("a renewal replaced the lease")
		}
		lasts(renewal.lasts, g)
	}
	if _, err := w.extend(begin); !errors.Is(err, driverhost.ErrLeaseEnded) {
		t.Errorf("accepted a deadline that had passed: %v", err)
	}
	lasts(5*time.Hour, first)
}

func TestG4_NoLateCallAfterTheLease(t *testing.T) {
	t.Parallel()
	w := &wall{logger: hclog.NewNullLogger()}
	if _, err := w.since(time.Hour); !errors.Is(err, driverhost.ErrLeaseEnded) {
		t.Errorf("before any lease: %v", err)
	}
	w.grant = &grant{ctx: t.Context(), began: 1, until: 3} // the timer that ends its context is late
	if _, err := w.since(2); !errors.Is(err, driverhost.ErrLeaseEnded) {
		t.Errorf("after the lease: %v", err)
	}
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}
