package preflight

import (
	"time"

	"github.com/lockstep-storage/lockstep/fsm"
)

// Pledge tells whether a site keeps the promise of its cluster. It only warns.
type Pledge struct {
	fsm.Promise
	fsm.Standing

	Cluster  string
	Lag      time.Duration // as last measured; negative if unknown
	Breaches []fsm.Breach

	// Awaited says that the site does not answer, or is not known to follow since a switch. A drill
	// would fail without a fault of the replicas, and might not clean up.
	Awaited bool
}

func (p Pledge) warns() bool { return len(p.Breaches) > 0 }
func (Pledge) stake() string { return "" }

// Pledges judges each site of a cluster that has replicas. Of the evidence it needs the time and
// the measurements.
func Pledges(state *fsm.State, cl *fsm.Cluster, e Evidence) (all []Pledge) {
	for _, st := range state.Standings(cl) {
		r := e.protection(state, cl, "", st.Target)
		p := Pledge{Promise: cl.Promise, Standing: st, Cluster: cl.Name, Lag: r.worstLag()}
		measured := r.Health != Unmeasured && r.Health != Stale
		p.Awaited = e.awaits(cl, st, r.Health)
		if p.MaxLoss > 0 && measured && (p.Lag > p.MaxLoss || (p.Lag < 0 && r.Faulty())) {
			p.Breaches = append(p.Breaches, fsm.BreachLoss)
		}
		if st.Failed != "" {
			p.Breaches = append(p.Breaches, fsm.BreachFailed)
		}
		if st.OverdueAt != 0 && fsm.TimeOf(e.Now) >= st.OverdueAt && ReplicatesTo(state, cl.Name, st.Target) {
			p.Breaches = append(p.Breaches, fsm.BreachOverdue)
		}
		all = append(all, p)
	}
	return all
}

func (e Evidence) awaits(cl *fsm.Cluster, st fsm.Standing, h Health) bool {
	switch m, measured := e.measurement(st.Target); {
	case measured && !m.Reachable:
		return true
	case cl.SwitchedAt == 0 || st.Passed != "" || st.Failed != "":
		return false
	case h == Unmeasured || h == Stale:
		return fsm.TimeOf(e.Now) < st.OverdueAt // some drivers never measure
	}
	return h == Broken
}

// Replicates reports whether a cluster has a volume that a drill could test.
func Replicates(state *fsm.State, cluster string) bool { return ReplicatesTo(state, cluster, "") }

// ReplicatesTo is like [Replicates], for a drill of one site.
func ReplicatesTo(state *fsm.State, cluster, site string) bool {
	for v := range state.ReplicatedVolumes(cluster) {
		if v.Site != site && v.Role == "" {
			return true
		}
	}
	return false
}

// Drillable reports whether the state would admit a drill of a site, and has a volume for it.
func Drillable(state *fsm.State, cluster, site string) bool {
	request := fsm.RequestDrill{ID: "any", Cluster: cluster, Target: site}
	_, err := state.AdmitDrill(request)
	return err == nil && state.Supports(request) == nil && ReplicatesTo(state, cluster, site)
}

// Vouched reports whether a cluster has a promise or a drill. Otherwise its pledges say nothing.
func Vouched(state *fsm.State, cluster string) bool {
	for range state.Drills(cluster) {
		return true
	}
	cl, _ := state.Cluster(cluster)
	return cl.Promise != fsm.Promise{}
}

func (s subject) promise() Finding {
	cl, _ := s.state.Cluster(s.Cluster)
	for _, p := range Pledges(s.state, &cl, s.Evidence) {
		if p.Target == s.To {
			return p
		}
	}
	return Pledge{} // an empty group returns to the site in use
}
