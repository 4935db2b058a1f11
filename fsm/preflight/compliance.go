package preflight

import (
	"time"

	"github.com/lockstep-storage/lockstep/fsm"
)

// Compliance tells whether a site meets its cluster's RPO target and drill schedule. It only warns.
type Compliance struct {
	fsm.Promise
	fsm.Standing

	Cluster  string
	Lag      time.Duration // as last measured; negative if unknown
	Breaches []fsm.Breach

	// BrokenReplicas counts the broken replicas of a site that is otherwise replicating.
	BrokenReplicas int

	// Awaited says that the site does not answer, or is not known to follow since a switch. A drill
	// would fail without a fault of the replicas, and might not clean up.
	Awaited bool

	// Coverage is that of the drill Passed. Only a [Plan] sets it.
	Coverage DrillCoverage
}

func (p Compliance) warns() bool       { return len(p.Breaches) > 0 || p.Coverage.Outdated() }
func (Compliance) fingerprint() string { return "" }

// CheckCompliance checks each site of a cluster that has replicas. Of the evidence it needs the time and
// the measurements.
func CheckCompliance(state *fsm.State, cl *fsm.Cluster, e Evidence) (all []Compliance) {
	for _, st := range state.Standings(cl) {
		r := e.worstReplication(state, cl, "", st.Target)
		p := Compliance{Promise: cl.Promise, Standing: st, Cluster: cl.Name, Lag: r.rpoLag()}
		if r.Health == Follows && r.Replicas != nil {
			p.BrokenReplicas = r.Replicas.Broken
		}
		p.Awaited = e.drillMustWait(cl, st, r.Health)
		if r.missesRPO(p.MaxLoss) {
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

// rpoLag returns the lag that an RPO target judges. It is unknown for an unreachable site, whatever the active one
// believes, because no failover can use its replicas.
func (r Replication) rpoLag() time.Duration {
	if r.Health == Broken && !r.Reachable {
		return -1
	}
	return r.worstLag()
}

// isInterrupted reports whether a fault keeps the lag from being known.
func (r Replication) isInterrupted() bool { return r.rpoLag() < 0 && r.Faulty() }

// missesRPO reports whether a forced failover may lose more than an RPO target allows.
func (r Replication) missesRPO(maxLoss time.Duration) bool {
	return maxLoss > 0 && r.isRecent() && (r.rpoLag() > maxLoss || r.isInterrupted())
}

func (e Evidence) drillMustWait(cl *fsm.Cluster, st fsm.Standing, h Health) bool {
	m, measured := e.measurement(st.Target)
	switch {
	case measured && !m.Reachable:
		return true
	case cl.SwitchedAt == 0 || st.Passed != "" || st.Failed != "":
		return false
	case h == Unmeasured || h == Stale:
		return fsm.TimeOf(e.Now) < st.OverdueAt // some drivers never measure
	}
	return h == Broken
}

// ReplicatesTo reports whether a cluster has a volume that a drill of a site could test.
func ReplicatesTo(state *fsm.State, cluster, site string) bool {
	for v := range state.ReplicatedVolumes(cluster) {
		if v.Site != site && v.HasTenantData() {
			return true
		}
	}
	return false
}

// Drillable reports whether the state would admit a drill of a site, and has a volume for it.
func Drillable(state *fsm.State, cluster, site string) bool {
	_, err := state.AdmitDrill(fsm.RequestDrill{ID: "any", Cluster: cluster, Target: site})
	return err == nil && ReplicatesTo(state, cluster, site)
}

// TracksCompliance reports whether a cluster has an RPO target, a drill schedule or a drill.
// Otherwise [CheckCompliance] says nothing about it.
func TracksCompliance(state *fsm.State, cluster string) bool {
	for range state.Drills(cluster) {
		return true
	}
	cl, _ := state.Cluster(cluster)
	return cl.Promise != fsm.Promise{}
}

func (s subject) checkCompliance() Finding {
	if !TracksCompliance(s.state, s.Cluster) {
		return nil
	}
	cl := s.cluster()
	for _, p := range CheckCompliance(s.state, &cl, s.Evidence) {
		if p.Target != s.To {
			continue
		}
		if drill, ok := s.state.Run(p.Passed); ok {
			p.Coverage = CoverageOf(s.state, &drill)
		}
		return p
	}
	return Compliance{} // an empty group returns to the active site
}
