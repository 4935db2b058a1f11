package preflight

import (
	"time"

	"github.com/lockstep-storage/lockstep/fsm"
)

// GroupMeasurement says how a site follows a group that works at another site than its cluster.
// The fields mean what they do in a [Measurement].
type GroupMeasurement struct {
	Group, BackendID string
	Healthy, Untold  bool
	Lag              time.Duration
	Error            string
	Replicas         *ReplicaReport `json:",omitempty"`
}

// GroupReplications returns how each site follows each group with volumes that works at another
// site than its cluster.
func GroupReplications(state *fsm.State, cl *fsm.Cluster, e Evidence) (all []Replication) {
	for at := range state.Moves(cl.Name, "") {
		if at.From == cl.ActiveBackendID || len(state.GroupVolumes(at.ID)) == 0 {
			continue
		}
		g, _ := state.Group(at.ID)
		for _, site := range state.BackendIDs(cl.Name) {
			if site != at.From {
				r := e.replicationOf(at.ID, site)
				r.BackendID = site
				r.Group = Group{ID: g.ID, Name: g.Name, Site: at.From}
				all = append(all, r)
			}
		}
	}
	return all
}

// replicationOf returns how a group replicates to a site. That is [Untold] if the driver omits it.
func (e Evidence) replicationOf(group, site string) Replication {
	r := Replication{Lag: -1, Health: Unmeasured}
	for _, of := range e.Measured {
		m := Measurement{Host: of.Host, At: of.At, Recalled: of.Recalled, Reachable: true, Untold: true, Lag: -1}
		for _, g := range of.Groups {
			if g.Group == group && g.BackendID == site {
				m.Healthy = g.Healthy
				m.Untold = g.Untold
				m.Lag = g.Lag
				m.Error = g.Error
				m.Replicas = g.Replicas
				return e.classify(m)
			}
		}
		r = e.classify(m)
	}
	return r
}

// worstReplication returns the worst replication to a site among the volumes of a cluster, or of one
// group, wherever they work.
func (e Evidence) worstReplication(state *fsm.State, cl *fsm.Cluster, group, site string) Replication {
	worst := e.replicationTo(site)
	for _, r := range GroupReplications(state, cl, e) {
		if r.BackendID != site {
			continue
		}
		// Only groups replicate to the active site, so its own measurement says nothing.
		first := site == cl.ActiveBackendID && worst.Group.ID == ""
		worstOfCluster := group == "" && (first || r.worseThan(worst))
		if r.Group.ID == group || worstOfCluster { //mutant:group-elsewhere-not-judged
			worst = r
		}
	}
	return worst
}

func (r Replication) worseThan(o Replication) bool {
	if r.Health != o.Health {
		return r.Health == Broken || (o.Health == Follows && r.Health != Untold)
	}
	return r.LossLag() > o.LossLag()
}
