package host

import (
	"cmp"
	"context"
	"fmt"
	"time"

	"github.com/lockstep-storage/lockstep/cmd/internal/guard/lease"
)

const (
	// retireTimeout is shorter than [stoppedFor], so that on_fence cannot keep the watchdog from being fed.
	retireTimeout = 10 * time.Second
	retireRetry   = 10 * time.Second
	// exitTimeout is how long a killed process may exist before that is a problem.
	exitTimeout = 10 * time.Second
)

// retirement is the progress of on_fence.
type retirement struct {
	done    lease.Version // the fence for which it has succeeded since the boot
	retryAt time.Duration
	err     error
}

// destroyGuests is one round on a fenced host. It reports whether a complete scan has shown no guarded guest.
func (g *Guard) destroyGuests(ctx context.Context, s status) (gone bool, err error) {
	// nova-compute should end before the guests do, or it marks their instances as stopped.
	errStop := g.stopGuests(ctx, s)
	errRetire := g.retire(ctx, s.order.Version)
	errKill := g.kill(g.guestsThat(func(v *guest) bool { return v.isGuarded(s.order) }), "host fenced, guest destroyed")
	errResume := g.resumeUnguarded(ctx, s)

	remaining := g.guestsThat(func(v *guest) bool { return v.mustStop(s.order) })
	gone = len(remaining) == 0 && errStop == nil && !g.checks.proof.Blind //mutant:guard-confirms-before-destroying
	return gone, cmp.Or(errStop, errKill, g.undescribedError(s.order), g.survivorError(), errRetire, errResume)
}

// retire runs on_fence until it has succeeded once. After that, an operator may start nova-compute again.
func (g *Guard) retire(ctx context.Context, fence lease.Version) error {
	r := &g.retirement
	if r.done == fence {
		return nil
	}
	if g.machine.Clock() < r.retryAt {
		return r.err
	}
	ctx, cancel := context.WithTimeout(ctx, retireTimeout)
	defer cancel()
	if err := g.machine.Hypervisor.Retire(ctx); err != nil {
		r.retryAt = g.machine.Clock() + retireRetry
		r.err = fmt.Errorf("on_fence has failed, and is repeated: %w: correct it, or stop nova-compute yourself", err)
		return r.err
	}
	*r = retirement{done: fence}
	return g.machine.Volatile.Save(retiredFile, fence)
}

func (g *Guard) survivorError() error {
	for _, v := range g.guests {
		if v.killedAt != 0 && g.machine.Clock() >= v.killedAt+exitTimeout {
			return fmt.Errorf("process %d of guest %s has not ended after SIGKILL: fail its pending I/O, or reboot the host", v.process.PID, v.id())
		}
	}
	return nil
}
