package novatest

import (
	"time"

	"github.com/lockstep-storage/lockstep/api/instances"
)

// Fault is a way in which an evacuation goes wrong.
type Fault string

// The faults.
const (
	NoFault     Fault = ""
	Fails       Fault = "fails"       // before it touches a volume
	Dropped     Fault = "dropped"     // no host gets the message
	Interrupted Fault = "interrupted" // the host connects the volumes, and forgets the task before it spawns
	Unrecorded  Fault = "unrecorded"  // the guest runs, but Nova fails to record that
)

// StallConductor delays all tasks and heartbeats. The last heartbeat of a host that dies meanwhile arrives late.
func (n *Nova) StallConductor(duration time.Duration) {
	defer n.enter()()
	n.stalledAt = time.Now()
	n.resumesAt = n.stalledAt.Add(duration)
}

func (n *Nova) stalled() bool { return time.Now().Before(n.resumesAt) }

func (n *Nova) lastHeartbeat(h *host) time.Time {
	diedInStall := h.died.After(n.stalledAt) && h.died.Before(n.resumesAt)
	switch {
	case n.stalled() && (h.died.IsZero() || diedInStall):
		return n.stalledAt.Truncate(n.ReportInterval)
	case diedInStall:
		return n.resumesAt
	case h.died.IsZero():
		return time.Now().Truncate(n.ReportInterval)
	}
	return h.died.Truncate(n.ReportInterval)
}

// disturb applies the fault of an evacuation that is due, and reports whether it had one.
func (n *Nova) disturb(g *Guest) bool {
	switch {
	case n.Disturb == nil:
		return false
	case g.unrecorded == g.worker:
		g.failEvacuation("Instance " + g.ID + " already exists.")
		return true
	case g.unrecorded != nil:
		g.Harm = append(g.Harm, "started on two hosts")
	}
	switch n.Disturb(g.ID) {
	case NoFault:
		return false
	case Fails:
		g.failEvacuation("Binding failed for a port.")
	case Dropped:
		g.Task = "rebuilding"
	case Interrupted:
		g.Task = "rebuild_spawning"
		g.evacuation.Building = n.reattach(g, g.worker.name) == nil
	case Unrecorded:
		if n.reattach(g, g.worker.name) == nil {
			g.unrecorded = g.worker
		}
		g.failEvacuation("DBConnectionError")
	}
	return true
}

func (g *Guest) failEvacuation(fault string) {
	g.State = instances.Broken
	g.Fault = fault
	g.evacuation.Failed = true
}

func (g *Guest) reset() {
	g.Accepted = append(g.Accepted, instances.Reset)
	g.State = instances.Broken
	g.Task = ""
	g.action = ""
	g.abandonRequest()
}
