package drills

import (
	"cmp"
	"slices"

	"github.com/google/uuid"

	"github.com/lockstep-storage/lockstep/fsm"
	"github.com/lockstep-storage/lockstep/fsm/explain"
	"github.com/lockstep-storage/lockstep/fsm/preflight"
)

// Due returns what a member should commit for the RPO target and drill schedule of its cluster. That is each breach
// that has begun or ended, and the drill that has been due for longest, if it could begin.
func Due(state *fsm.State, host string, cl *fsm.Cluster, e preflight.Evidence) (cmds []fsm.Command) {
	if state.Supports(fsm.ReportPromise{}) != nil {
		return nil
	}

	var next *preflight.Compliance
	pledges := preflight.CheckCompliance(state, cl, e)
	if !slices.Contains(state.Standbys(cl), cl.ActiveBackendID) { // a failover to a site ends its breaches
		pledges = append(pledges, preflight.Compliance{Target: cl.ActiveBackendID})
	}

	sourceDown := slices.ContainsFunc(e.Measured, func(m preflight.Measurement) bool { return m.Contact.Down })
	for _, p := range pledges {
		cmds = append(cmds, changes(host, cl, p)...)
		if p.RecheckAt != 0 && !sourceDown { // without its source, no replica can pass
			p.DueAt = min(cmp.Or(p.DueAt, p.RecheckAt), p.RecheckAt)
		}
		if p.DueAt != 0 && p.DueAt <= fsm.TimeOf(e.Now) && (next == nil || p.DueAt < next.DueAt) && !p.Awaited && preflight.Drillable(state, cl.Name, p.Target) {
			next = &p
		}
	}

	if next != nil {
		cmds = append(cmds, fsm.ScheduleDrill{Host: host, ID: uuid.NewString(), Target: next.Target})
	}
	return cmds
}

func changes(host string, cl *fsm.Cluster, p preflight.Compliance) (cmds []fsm.Command) {
	for _, b := range fsm.Breaches() {
		c := fsm.ReportPromise{Host: host, BackendID: p.Target, Breach: b, Broken: slices.Contains(p.Breaches, b)}
		if c.Broken {
			c.Reason = short(explain.Breach(p, b))
		}
		if c.Broken != cl.Breached(p.Target, b) {
			cmds = append(cmds, c)
		}
	}
	return cmds
}
