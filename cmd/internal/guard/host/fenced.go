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

// retirement is the progress of on_fence and on_readmit.
type retirement struct {
	done lease.Version // the fence for which on_fence has succeeded since the boot; zero again after on_readmit

	stop, start attempts
}

// attempts spaces the repetitions of a command that fails.
type attempts struct {
	retryAt time.Duration
	err     error
}

// destroyGuests is one round on a fenced host. It reports whether a complete scan has shown no guarded guest.
func (g *Guard) destroyGuests(ctx context.Context, s status) (gone bool, err error) {
	// nova-compute should end before the guests do, or it marks their instances as stopped.
	errStop := g.stopGuests(ctx, s)
	errRetire := g.controlCompute(ctx, s.order)
	errKill := g.kill(g.guestsThat(func(v *guest) bool { return v.isGuarded(s.order) }), "host fenced, guest destroyed")
	errResume := g.resumeUnguarded(ctx, s)

	remaining := g.guestsThat(func(v *guest) bool { return v.mustStop(s.order) })
	gone = len(remaining) == 0 && errStop == nil && !g.checks.proof.Blind //mutant:guard-confirms-before-destroying
	return gone, cmp.Or(errStop, errKill, g.undescribedError(s.order), g.survivorError(), errRetire, errResume)
}

// controlCompute stops or starts nova-compute on a fenced host.
func (g *Guard) controlCompute(ctx context.Context, o lease.Order) error {
	if o.StartsCompute {
		return g.reinstate(ctx)
	}
	return g.retire(ctx, o.Version)
}

// retire runs on_fence until it has succeeded once. After that, an operator may start nova-compute again.
func (g *Guard) retire(ctx context.Context, fence lease.Version) error {
	if g.retirement.done == fence {
		return nil
	}
	if err := g.attempt(ctx, &g.retirement.stop, g.machine.Hypervisor.Retire); err != nil {
		return fmt.Errorf("on_fence has failed, and is repeated: %w: correct it, or stop nova-compute yourself", err)
	}
	return g.recordRetirement(fence)
}

// reinstate runs on_readmit until it has succeeded once. It starts only a nova-compute that on_fence may have
// stopped. A stop takes effect although it has timed out.
func (g *Guard) reinstate(ctx context.Context) error {
	if g.retirement.done == (lease.Version{}) && g.retirement.stop.err == nil {
		return nil
	}
	if err := g.attempt(ctx, &g.retirement.start, g.machine.Hypervisor.Reinstate); err != nil {
		return fmt.Errorf("on_readmit has failed, and is repeated: %w: correct it, and restart the guard", err)
	}
	return g.recordRetirement(lease.Version{})
}

// attempt runs a command, or returns its last error if that is recent.
func (g *Guard) attempt(ctx context.Context, last *attempts, command func(context.Context) error) error {
	if g.machine.Clock() < last.retryAt {
		return last.err
	}
	ctx, cancel := context.WithTimeout(ctx, retireTimeout)
	defer cancel()
	err := command(ctx)
	*last = attempts{retryAt: g.machine.Clock() + retireRetry, err: err}
	return err
}

func (g *Guard) recordRetirement(fence lease.Version) error {
	g.retirement = retirement{done: fence}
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
