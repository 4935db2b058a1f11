package preflight

import (
	"cmp"
	"slices"

	"github.com/lockstep-storage/lockstep/fsm"
)

// SiteState is the condition of a site of a cluster.
type SiteState string

// Values of SiteState. Package client has the same values, and explains each.
const (
	SiteWorking   SiteState = "working"
	SiteFailing   SiteState = "failing"
	SiteLost      SiteState = "lost"
	SiteFollowing SiteState = "following"
	SiteStandby   SiteState = "standby"
	SiteBehind    SiteState = "behind"
	SiteAway      SiteState = "away"
	SiteUnknown   SiteState = "unknown"
)

// Site is a site of a cluster, as the members last saw it.
type Site struct {
	ID    string
	State SiteState
	Error string // the driver's own words
}

// activeSite describes the committed site of a cluster.
func (e Evidence) activeSite(state *fsm.State, cl *fsm.Cluster) Site {
	works, problem := e.memberReports(state, cl)
	fails := problem != "" && !works
	if e.Live == nil { // members cannot report, so only the measurement is recent
		works = e.anyMeasured(func(m Measurement) bool { return !e.stale(m) && m.Contact.At != 0 && !m.Contact.Down })
		fails = fails || e.anyMeasured(func(m Measurement) bool { return m.Contact.Down })
	}
	answers := e.anyMeasured(func(m Measurement) bool { return m.SourceAnswers && !e.stale(m) })
	switch {
	case state.Resting(): // no driver looks
		return Site{ID: cl.ActiveBackendID, State: SiteUnknown}
	case works:
		return Site{ID: cl.ActiveBackendID, State: SiteWorking}
	case !fails:
		return Site{ID: cl.ActiveBackendID, State: SiteUnknown}
	case answers, len(state.Targets(cl.Name)) == 0: // without a target there is no measurement
		return Site{cl.ActiveBackendID, SiteFailing, problem}
	}
	return Site{cl.ActiveBackendID, SiteLost, problem}
}

// IsClusterLost reports whether a cluster has lost its active site, or all members that could serve it.
func (e Evidence) IsClusterLost(state *fsm.State, cl *fsm.Cluster) bool {
	if e.activeSite(state, cl).State == SiteLost {
		return true
	}
	for svc := range state.Members(cl.Name) {
		if c := StatusOf(state, cl, &svc, e.Live); e.Live == nil || c == Current || c == Behind {
			return false
		}
	}

	// A cluster that waits for a failover or an adoption stops its members, although its storage may work.
	_, isFailingOver := state.Unfinished(cl.Name)
	_, isAhead := state.Ahead(cl.Name)
	return !isFailingOver && !isAhead && !cl.Held
}

func (e Evidence) anyMeasured(is func(Measurement) bool) bool {
	return slices.ContainsFunc(e.Measured, is)
}

// memberReports returns whether a live member works with the active site, and the first problem
// that one has with it. A member without a driver says nothing about the site.
func (e Evidence) memberReports(state *fsm.State, cl *fsm.Cluster) (works bool, problem string) {
	for svc := range state.Members(cl.Name) {
		if e.mayBeUp(svc.Host) && svc.Reported.Epoch == cl.Epoch && hasWorkingDriver(state, &svc) {
			works = works || svc.Reported.Error == ""
			problem = cmp.Or(problem, svc.Reported.Error)
		}
	}
	return works, problem
}

// isFormerPrimary reports whether a failover has left a site, which has not been reprotected since.
func isFormerPrimary(state *fsm.State, cluster, site string) bool {
	for old := range state.OldSites(cluster) {
		if old.BackendID == site {
			return true
		}
	}
	return false
}

// otherSite describes a site that the cluster does not use. One that a failover has left lacks all
// writes since, so it is never a standby.
func (e Evidence) otherSite(state *fsm.State, cluster, id string, active Site) Site {
	r := e.replicationTo(id)
	left := isFormerPrimary(state, cluster, id)
	switch {
	case !r.isRecent():
		return Site{ID: id, State: SiteUnknown}
	case !r.Reachable:
		return Site{id, SiteAway, r.Error}
	case active.State == SiteLost && !left:
		return Site{id, SiteStandby, r.Error}
	case r.Health == Broken, left:
		return Site{id, SiteBehind, r.Error}
	case r.Health == Untold:
		return Site{ID: id, State: SiteUnknown}
	}
	return Site{ID: id, State: SiteFollowing}
}
