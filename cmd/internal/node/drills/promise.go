package drills

import (
	"slices"

	"github.com/google/uuid"

	"github.com/lockstep-storage/lockstep/fsm"
	"github.com/lockstep-storage/lockstep/fsm/explain"
	"github.com/lockstep-storage/lockstep/fsm/preflight"
)

// Due returns what a member should commit for the RPO target and drill schedule of its cluster. That is each breach
// that has begun or ended, and the drill that has been due for longest, if it could begin.
func Due(state *fsm.State, host string, cl *fsm.Cluster, e preflight.Evidence) (cmds []fsm.Command) {
	targets := preflight.CheckCompliance(state, cl, e)
	if !slices.Contains(state.Standbys(cl), cl.ActiveBackendID) {
		// A failover to a site ends its breaches, so the active site gets a result without any.
		targets = append(targets, preflight.Compliance{Target: cl.ActiveBackendID})
	}

	var next *preflight.Compliance // the target whose drill has been due for longest
	sourceDown := slices.ContainsFunc(e.Measured, func(m preflight.Measurement) bool { return m.Contact.Down })
	for _, target := range targets {
		cmds = append(cmds, breachChanges(host, cl, target)...)

		// A recheck may make the drill due earlier. But no replica can pass while its source is down.
		if target.RecheckAt != 0 && !sourceDown {
			if target.DueAt == 0 || target.RecheckAt < target.DueAt {
				target.DueAt = target.RecheckAt
			}
		}

		isDue := target.DueAt != 0 && target.DueAt <= fsm.TimeOf(e.Now)
		isEarliest := next == nil || target.DueAt < next.DueAt
		if isDue && isEarliest && !target.Awaited && preflight.Drillable(state, cl.Name, target.Target) {
			next = &target
		}
	}

	if next != nil {
		cmds = append(cmds, fsm.ScheduleDrill{Host: host, ID: uuid.NewString(), Target: next.Target})
	}
	return cmds
}

// breachChanges returns a report for each breach at a target that has begun or ended since the last report.
func breachChanges(host string, cl *fsm.Cluster, result preflight.Compliance) (cmds []fsm.Command) {
	for _, breach := range fsm.Breaches() {
		report := fsm.ReportPromise{
			Host: host, BackendID: result.Target, Breach: breach, Broken: slices.Contains(result.Breaches, breach),
		}
		if report.Broken {
			report.Reason = short(explain.Breach(result, breach, explain.IDs{}))
		}
		if report.Broken != cl.Breached(result.Target, breach) {
			cmds = append(cmds, report)
		}
	}
	return cmds
}
