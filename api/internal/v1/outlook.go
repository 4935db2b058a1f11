package v1

import (
	"github.com/lockstep-storage/lockstep/api/client"
	"github.com/lockstep-storage/lockstep/fsm"
	"github.com/lockstep-storage/lockstep/fsm/explain"
	"github.com/lockstep-storage/lockstep/fsm/preflight"
)

// outlookOf returns what a failover to each site of a cluster would do. Events leave it out,
// because it changes without a log entry.
func outlookOf(state, private *fsm.State, cl *fsm.Cluster, e preflight.Evidence) (all []client.Outlook) {
	for _, o := range preflight.Survey(state, private, cl, e) {
		v := client.Outlook{
			BackendID: o.ID, InUse: o.ID == cl.ActiveBackendID, State: string(o.State), Message: explain.Site(o.Site), Error: o.Error,
			Planned: prospectOf(o.Planned), Forced: prospectOf(o.Forced),
		}
		if v.Forced.Possible {
			l := o.Loss()
			v.Loss = client.Loss{Lag: explain.Lag(l.Writes), At: l.At, Stay: l.Unreplicated, Uncopied: l.Uncopied, Message: explain.Loss(l)}
		}
		all = append(all, v)
	}
	return all
}

func prospectOf(obstacle error) client.Prospect {
	return client.Prospect{Possible: obstacle == nil, WhyNot: explain.Error(obstacle)}
}
