package preflight

import (
	"maps"
	"time"

	"github.com/lockstep-storage/lockstep/fsm"
)

// LagState says how a site has replicated in some period. A period has the highest state of its moments.
// Nodes store these numbers, so they never change.
type LagState uint8

// Values of LagState. All above LagOK count against an RPO target.
const (
	LagUnknown     LagState = 0 // a migrated history does not tell whether it was in use or unmeasured
	LagInUse       LagState = 1 // it was the active site
	LagOK          LagState = 2 // the lag was known, and within the RPO target if there was one
	LagUnmeasured  LagState = 3 // the lag was unknown
	LagOver        LagState = 4 // the lag exceeded the RPO target
	LagInterrupted LagState = 5 // the site was unreachable, or did not replicate and had no known lag
	LagSourceDown  LagState = 6 // the active site did not work, so there was nothing to lag behind
)

// LagStep is one moment or period in the lag history of a site.
type LagStep struct {
	State   LagState
	Peak    time.Duration // the longest known lag; negative without one
	MaxLoss time.Duration // the strictest RPO target of that time; 0 without one
}

// SampleLags judges each site of a cluster for its lag history, with the verdicts of [CheckCompliance].
// It leaves out a target without a recent measurement. It also leaves out the measurement of a member that cannot
// reach the active site while other members can.
func SampleLags(state *fsm.State, cl *fsm.Cluster, e Evidence) map[string]LagStep {
	samples := map[string]LagStep{cl.ActiveBackendID: {State: LagInUse, Peak: -1, MaxLoss: cl.Promise.MaxLoss}}
	for _, site := range state.Standbys(cl) {
		r := e.worstReplication(state, cl, "", site)
		if !r.isRecent() || (r.Contact.Down && e.worksForOthers(state, cl, r.Host)) {
			continue
		}

		sample := LagStep{State: LagOK, Peak: r.rpoLag(), MaxLoss: cl.Promise.MaxLoss}
		switch {
		case r.Contact.Down:
			sample.State = LagSourceDown
			sample.Peak = -1
		case r.isInterrupted():
			sample.State = LagInterrupted
		case sample.Peak < 0:
			sample.State = LagUnmeasured
		case r.missesRPO(sample.MaxLoss):
			sample.State = LagOver
		}
		samples[site] = sample
	}
	return samples
}

// worksForOthers reports whether any member but one works with the active site. Without a leader, the reports
// of members may be old, so none counts.
func (e Evidence) worksForOthers(state *fsm.State, cl *fsm.Cluster, host string) bool {
	if e.Live == nil {
		return false
	}
	e.Live = maps.Clone(e.Live)
	delete(e.Live, host)
	works, _ := e.memberReports(state, cl)
	return works
}
