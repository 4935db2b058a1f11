package host

import (
	"context"
	"slices"
	"time"

	"golang.org/x/sys/unix"

	"github.com/lockstep-storage/lockstep/cmd/internal/guard/lease"
	"github.com/lockstep-storage/lockstep/cmd/internal/guard/qemu"
)

// Processes is the host's process table, see [qemu.Table]. It is the only evidence that a guest has stopped.
type Processes interface {
	Scan() ([]qemu.Process, error)
	Signal(p qemu.Process, signal unix.Signal) error
}

// guest is a QEMU process, and what the guard knows about it.
type guest struct {
	process qemu.Process

	// volumes come from libvirt's last description, or else from the command line, which lacks hot-plugged disks.
	volumes []string
	// verified means that libvirt has described this very process since the outage began.
	verified bool
	// state is libvirt's answer since the last scan, or nil.
	state *Guest

	signalledAt  time.Duration // of a SIGSTOP that has had no effect yet, or 0
	killedAt     time.Duration // or 0
	missedChecks int           // consecutive self-checks in which libvirt has not described it
}

func (v *guest) id() string { return v.process.Guest }

// hasGuardedVolume reports whether one of a guest's volumes may be replicated. An unknown volume may be.
func hasGuardedVolume(guest string, volumes []string, o lease.Order) bool {
	guardsDisks := o.Disks && !slices.Contains(o.Exempt, lease.ExemptDisks(guest))
	return slices.ContainsFunc(volumes, func(id string) bool {
		if id == lease.NovaDisks {
			return guardsDisks //mutant:guard-spares-replicated-disks
		}
		return !slices.Contains(o.Exempt, id) //mutant:guard-stops-exempt-guests
	})
}

func (v *guest) isGuarded(o lease.Order) bool { return hasGuardedVolume(v.id(), v.volumes, o) }

// mustStop includes a guest that libvirt has not described, because it may have gained a volume.
func (v *guest) mustStop(o lease.Order) bool {
	return v.isGuarded(o) || !v.verified //mutant:undescribed-guest-keeps-running
}

// scan replaces g.guests with the processes that exist now. After an error, some may be missing.
func (g *Guard) scan() error {
	processes, err := g.machine.Processes.Scan()
	before := map[uint64]*guest{}
	for _, v := range g.guests {
		before[v.process.ID] = v
	}
	g.guests = nil
	for _, p := range processes {
		v := before[p.ID]
		if v == nil {
			v = &guest{volumes: union(p.Volumes, g.ledger.stopped[p.Guest])}
		}
		v.process = p
		v.state = nil
		if p.Stopped {
			v.signalledAt = 0
		}
		g.guests = append(g.guests, v)
	}
	return err
}

// describe asks libvirt about some guests. Those without an answer keep what the guard knew.
func (g *Guard) describe(ctx context.Context, timeout time.Duration, guests []*guest) error {
	if len(guests) == 0 {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	answers, err := g.machine.Hypervisor.Describe(ctx, idsOf(guests))

	processesOf := map[string][]*guest{}
	for _, v := range g.guests {
		processesOf[v.id()] = append(processesOf[v.id()], v)
	}
	for _, answer := range answers {
		for _, v := range processesOf[answer.ID] {
			v.state = &answer

			// If libvirt has lost a guest and started it again, the answer is about only one of two processes.
			v.verified = len(processesOf[answer.ID]) == 1 //mutant:description-of-another-process
			if v.verified {
				v.volumes = answer.Volumes
			} else {
				v.volumes = union(v.volumes, answer.Volumes)
			}
		}
	}
	return err
}

// guestsThat returns the guests of the last scan that match.
func (g *Guard) guestsThat(match func(*guest) bool) []*guest {
	return slices.DeleteFunc(slices.Clone(g.guests), func(v *guest) bool { return !match(v) })
}

func idsOf(guests []*guest) []string {
	var ids []string
	for _, v := range guests {
		ids = append(ids, v.id())
	}
	return union(ids, nil)
}

func union(a, b []string) []string {
	return slices.Compact(slices.Sorted(slices.Values(slices.Concat(a, b))))
}
