package host

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"regexp"
	"slices"
	"time"

	"golang.org/x/sys/unix"

	"github.com/lockstep-storage/lockstep/cmd/internal/guard/lease"
)

// resumeTimeout is short, because the lease may end meanwhile. The next round continues.
const resumeTimeout = 2 * time.Second

// volumeIDPattern matches every serial number that may be a volume of Lockstep, and bounds a request.
var volumeIDPattern = regexp.MustCompile(`^[\w-]{1,64}$`)

// resumeGuests is one round with a lease, or without enforcing. It resumes what the guard has stopped.
func (g *Guard) resumeGuests(ctx context.Context) error {
	if g.ledger.isEmpty() {
		return nil
	}
	errScan := g.scan()
	if errScan == nil {
		g.ledger.keepOnly(idsOf(g.guests))
	}

	// libvirt may hang until the processes continue, so its answer is no condition.
	waiting := g.guestsThat(g.ledger.has)
	mayResume := func(v *guest) bool { return g.whyNotResume(v) == nil }
	var errDescribe error
	if now := g.machine.Clock(); now >= g.nextDescribe || slices.ContainsFunc(waiting, mayResume) {
		g.nextDescribe = now + describeInterval
		errDescribe = g.describe(ctx, describeTimeout, waiting)
	}

	var allowed []*guest
	var firstRefusal error
	for _, v := range waiting {
		refusal := g.whyNotResume(v)
		firstRefusal = cmp.Or(firstRefusal, refusal)
		if refusal == nil {
			allowed = append(allowed, v)
		}
	}
	errResume := g.resume(ctx, allowed)
	if errDescribe != nil && len(g.ledger.paused) > 0 {
		errResume = cmp.Or(errResume, fmt.Errorf("resume guests: %w: check libvirt", errDescribe))
	}
	return cmp.Or(errScan, firstRefusal, errResume)
}

// resumeUnguarded resumes, during an outage, the guests that have turned out to have no guarded volume.
func (g *Guard) resumeUnguarded(ctx context.Context, s status) error {
	return g.resume(ctx, g.guestsThat(func(v *guest) bool { return g.ledger.has(v) && !v.mustStop(s.order) }))
}

// whyNotResume reads the status again, because libvirt may have taken long.
func (g *Guard) whyNotResume(v *guest) error {
	s := g.current()
	protected := s.armed && s.hasLease(g.machine.Clock())
	switch {
	case s.fenced(), s.enforcing() && !protected:
		return errors.New("guests stay paused until the guard has a lease and a watchdog")
	case s.overridden:
		return nil
	case s.order.Hold && !g.rehearsal.includes(v): //mutant:guard-resumes-after-a-recovery
		return errors.New("guests stay paused because a fence may have been lost in a quorum recovery or the guard's removal: " +
			"if they run nowhere else, run 'lockstep guard enforce' for this host")
	}
	return g.whyNotApproved(v, s.order) //mutant:lease-suffices-to-resume
}

// whyNotApproved returns nil if a majority has just confirmed that this host may use each volume of a guest.
func (g *Guard) whyNotApproved(v *guest, o lease.Order) error {
	now := g.machine.Clock()
	g.mu.Lock()
	defer g.mu.Unlock()
	var pending error
	for _, use := range v.uses(o) {
		switch approval := g.approvals[use]; {
		case approval != nil && approval.Holds(now):
		case approval != nil && approval.Refused() && use.Volume == lease.NovaDisks:
			return fmt.Errorf("guest %s may not resume, because its instance may have moved or failed over: "+
				"wait for any failover to end, and if the instance runs elsewhere, remove the guest with 'virsh destroy'", use.Guest)
		case approval != nil && approval.Refused():
			return fmt.Errorf("guest %s may not resume, because this host has no current attachment of volume %s: "+
				"if the instance runs elsewhere, remove the guest with 'virsh destroy'", use.Guest, use.Volume)
		default:
			pending = errors.New("guests resume only once a majority of the voters confirms their attachments: check the guard's log")
		}
	}
	return pending
}

func (v *guest) uses(o lease.Order) (uses []lease.Use) {
	for _, volume := range v.volumes {
		if volumeIDPattern.MatchString(volume) || (volume == lease.NovaDisks && o.Disks) { //mutant:disks-resume-without-approval
			uses = append(uses, lease.Use{Guest: v.id(), Volume: volume})
		}
	}
	return uses
}

// askAbout makes the next requests ask whether some guests may use their volumes.
func (g *Guard) askAbout(o lease.Order, guests []*guest) {
	g.mu.Lock()
	defer g.mu.Unlock()
	approvals := map[lease.Use]*lease.Approval{}
	for _, v := range guests {
		for _, use := range v.uses(o) {
			approvals[use] = cmp.Or(g.approvals[use], &lease.Approval{})
		}
	}
	g.approvals = approvals
}

// resume undoes what the ledger has for some guests. It needs libvirt's answer of this round to end a pause.
func (g *Guard) resume(ctx context.Context, guests []*guest) error {
	// A pause that timed out may still be under way while the process is stopped. So only an answer about
	// a continued process shows that the pause is over.
	var paused []*guest
	for _, v := range guests {
		switch {
		case v.state == nil || !g.ledger.hasPaused(v.id()): //mutant:guard-resumes-what-an-owner-paused
		case v.state.Paused:
			paused = append(paused, v)
		case !v.state.Busy && !g.ledger.hasStopped(v.id()):
			g.ledger.removePaused(v.id())
		}
	}

	stopped := slices.DeleteFunc(slices.Clone(guests), func(v *guest) bool { return !g.ledger.hasStopped(v.id()) })
	var errSignal error
	for _, v := range stopped {
		if err := g.machine.Processes.Signal(v.process, unix.SIGCONT); err != nil {
			errSignal = cmp.Or(errSignal, err)
			continue
		}
		v.signalledAt = 0
		g.ledger.removeStopped(v.id())
		g.machine.Logger.Warn("guest resumed", "guest", v.id(), "pid", v.process.PID)
	}
	if len(paused) == 0 {
		return errSignal
	}

	ctx, cancel := context.WithTimeout(ctx, resumeTimeout)
	defer cancel()
	if err := g.machine.Hypervisor.Resume(ctx, idsOf(paused)); err != nil {
		return cmp.Or(errSignal, fmt.Errorf("resume guests: %w: check libvirt", err))
	}
	return errSignal
}
