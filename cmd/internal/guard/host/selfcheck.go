package host

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/lockstep-storage/lockstep/cmd/internal/guard/lease"
)

// In every mode, the guard checks what it will need in an outage, so that operators learn of a fault early.
const (
	guestCheckInterval = 30 * time.Second
	// probeInterval is long, because libvirt logs each probe as a failed start.
	probeInterval = 5 * time.Minute
	checkRetry    = 10 * time.Second
	checkTimeout  = 5 * time.Second
)

var (
	errUnchecked    = errors.New("the guard has not tested libvirt's hook yet: check that it reaches a majority of the voters")
	errHookUnproved = errors.New("libvirt does not call the guard's hook, or the hook does not see the guard's directories: " +
		"restart libvirt, and for libvirt in a container see docs/guards.md")
	errBlind = errors.New("the guard cannot see or signal the process of every guest: run it as root in the host's PID namespace")
)

// selfChecks has the results of the checks.
type selfChecks struct {
	proof   proof
	unsaved bool

	// The checks are repeated once for each order to enforce, and for each request of a rehearsal.
	order   lease.Version
	request time.Duration

	nextGuestCheck, nextProbe time.Duration // 0 before the first
	unseen                    []string      // the guests that had no process in the last check

	guestsErr   error // libvirt or the process table has failed
	strayErr    error // libvirt does not describe a process
	probeErr    error // libvirt has not got as far as its hooks
	hookFileErr error
}

// expire makes all checks due.
func (c *selfChecks) expire() {
	c.nextGuestCheck = 0
	c.nextProbe = 0
}

// allowEnforcing reports whether the guard may begin to enforce.
func (c *selfChecks) allowEnforcing() bool {
	haveRun := c.nextGuestCheck != 0 && c.nextProbe != 0
	return haveRun && c.whyNotCounted() == nil && c.guestsErr == nil
}

// whyNotCounted returns why a fence must not rely on the guard. A failing libvirt is no such reason.
func (c *selfChecks) whyNotCounted() error {
	switch {
	case c.hookFileErr != nil: //mutant:guard-counts-without-a-hook
		return c.hookFileErr
	case c.proof.Blind: //mutant:guard-counts-without-seeing-guests
		return cmp.Or(c.guestsErr, errBlind)
	case !c.proof.HookCalled && c.nextProbe == 0:
		return errUnchecked
	case !c.proof.HookCalled: //mutant:guard-counts-with-an-uncalled-hook
		return cmp.Or(c.probeErr, errHookUnproved)
	}
	return nil
}

func (c *selfChecks) problem() error {
	return cmp.Or(c.whyNotCounted(), c.guestsErr, c.probeErr, c.strayErr)
}

// checkHost runs the checks that are due, if they cannot delay the stopping of guests.
func (g *Guard) checkHost(ctx context.Context) error {
	c := &g.checks
	before := c.proof
	c.hookFileErr = g.machine.Hypervisor.CheckHook()
	isDue := func(next time.Duration) bool {
		s := g.current()
		now := g.machine.Clock()
		hasTime := !s.fenced() && (!s.enforcing() || s.hasLease(now+checkTimeout))
		return hasTime && now >= next
	}
	nextAfter := func(interval time.Duration, passed bool) time.Duration {
		if !passed {
			interval = checkRetry
		}
		return g.machine.Clock() + interval
	}

	if isDue(c.nextGuestCheck) {
		c.guestsErr = g.checkGuests(ctx)
		allDescribed := !slices.ContainsFunc(g.guests, func(v *guest) bool { return v.missedChecks > 0 })
		c.nextGuestCheck = nextAfter(guestCheckInterval, c.guestsErr == nil && allDescribed)
	}

	// The hook shows that it reads the guard's state by naming the stored order, so there must be one.
	if stored := g.current().stored.Order.Version; stored != (lease.Version{}) && c.hookFileErr == nil && isDue(c.nextProbe) {
		c.probeErr = g.probeHook(ctx, stored)
		c.nextProbe = nextAfter(probeInterval, c.probeErr == nil && c.proof.HookCalled)
	}

	if c.proof == before && !c.unsaved {
		return nil
	}
	err := g.machine.Durable.Save(proofFile, c.proof)
	c.unsaved = err != nil
	return err
}

// checkGuests compares libvirt's guests with the host's processes, in both directions. A guest may start
// or end meanwhile, so a difference counts only when a second check finds it again.
func (g *Guard) checkGuests(ctx context.Context) error {
	c := &g.checks
	ctx, cancel := context.WithTimeout(ctx, checkTimeout)
	defer cancel()
	listed, errList := g.machine.Hypervisor.List(ctx)

	// The guard must be able to signal each process.
	err := g.scan()
	for _, v := range g.guests {
		errSignal := g.machine.Processes.Signal(v.process, 0)
		err = cmp.Or(err, errSignal)
	}
	if err != nil {
		c.proof.Blind = true
		return err
	}
	if errList != nil {
		return fmt.Errorf("%w: check libvirt, and the setting libvirt", errList)
	}

	// Each guest that libvirt runs must have a process.
	unseen, err := g.guestsWithoutProcess(ctx, listed)
	if err != nil {
		return err
	}
	again := slices.ContainsFunc(unseen, func(id string) bool { return slices.Contains(c.unseen, id) })
	c.proof.Blind = again || (c.proof.Blind && len(unseen) > 0)
	c.unseen = unseen
	if len(unseen) > 0 {
		return fmt.Errorf("libvirt runs guest %s, but the guard sees no QEMU process for it: run the guard in the host's PID namespace", unseen[0])
	}

	// libvirt should describe each process.
	for _, v := range g.guests {
		v.verified = false
	}
	_ = g.describe(ctx, checkTimeout, g.guests) // the loop finds the guests without an answer
	c.strayErr = nil
	for _, v := range g.guests {
		v.missedChecks++
		if v.verified {
			v.missedChecks = 0
		}
		if v.missedChecks > 1 {
			c.strayErr = fmt.Errorf("libvirt does not describe QEMU process %d of guest %s: "+
				"check libvirt's log, and to restart the guest, first kill that process", v.process.PID, v.id())
		}
	}
	return nil
}

// guestsWithoutProcess returns those of libvirt's guests that have finished starting, and that the scan lacks.
func (g *Guard) guestsWithoutProcess(ctx context.Context, listed []string) (unseen []string, err error) {
	seen := idsOf(g.guests)
	missing := slices.DeleteFunc(listed, func(id string) bool { return slices.Contains(seen, id) })
	if len(missing) == 0 {
		return nil, nil
	}
	answers, err := g.machine.Hypervisor.Describe(ctx, missing)
	if errors.Is(err, context.DeadlineExceeded) { // any other error is about a guest that has ended
		return nil, fmt.Errorf("%w: check libvirt", err)
	}
	for _, answer := range answers {
		if answer.Running || answer.Paused {
			unseen = append(unseen, answer.ID)
		}
	}
	return unseen, nil
}

// probeHook has libvirt start a guest that the hook records and refuses, see [Machine.Admit]. If libvirt
// does not get that far, the last proof stands: a restart of libvirt must not end the guard's coverage.
func (g *Guard) probeHook(ctx context.Context, stored lease.Version) error {
	if err := g.machine.Volatile.Save(probeFile, probeAnswer{}); err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(ctx, checkTimeout)
	defer cancel()
	errStart := g.machine.Hypervisor.StartProbe(ctx)

	var answer probeAnswer
	if err := g.machine.Volatile.Load(probeFile, &answer); err != nil {
		return err
	}
	if errStart != nil && answer.Version != stored {
		return fmt.Errorf("test of the hook: %w: check libvirt", errStart)
	}
	g.checks.proof.HookCalled = answer.Version == stored
	g.checks.proof.HookKnowsDisks = answer.KnowsDisks
	return nil
}
