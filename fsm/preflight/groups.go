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
				r.BackendID, r.Group = site, Group{ID: g.ID, Name: g.Name, Site: at.From}
				all = append(all, r)
			}
		}
	}
	return all
}

// replicationOf judges how a site follows a group. A driver that is silent about it cannot tell.
func (e Evidence) replicationOf(group, site string) Replication {
	r := Replication{Measurement: Measurement{Lag: -1}, Health: Unmeasured}
	for _, of := range e.Measured {
		m := Measurement{Host: of.Host, At: of.At, Recalled: of.Recalled, Reachable: true, Untold: true, Lag: -1}
		for _, g := range of.Groups {
			if g.Group == group && g.BackendID == site {
				m.Healthy, m.Untold, m.Lag, m.Error = g.Healthy, g.Untold, g.Lag, g.Error
				m.Replicas = g.Replicas
				return e.judge(m)
			}
		}
		r = e.judge(m)
	}
	return r
}

// protection returns the worst replication to a site among the volumes of a cluster, or of one
// group, wherever they work.
func (e Evidence) protection(state *fsm.State, cl *fsm.Cluster, group, site string) Replication {
	worst := e.replicationTo(site)
	for _, r := range GroupReplications(state, cl, e) {
		first := site == cl.ActiveBackendID && worst.Group.ID == ""                                       // only groups replicate to that site
		if r.BackendID == site && (r.Group.ID == group || group == "" && (first || r.worseThan(worst))) { //mutant:group-elsewhere-not-judged
			worst = r
		}
	}
	return worst
}

func (r Replication) worseThan(o Replication) bool {
	if r.Health != o.Health {
		return r.Health == Broken || o.Health == Follows && r.Health != Untold
	}
	return r.Lag > o.Lag
}
