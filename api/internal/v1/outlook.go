package v1

import (
	"github.com/lockstep-storage/lockstep/api/client"
	"github.com/lockstep-storage/lockstep/api/internal/web"
	"github.com/lockstep-storage/lockstep/fsm"
	"github.com/lockstep-storage/lockstep/fsm/explain"
	"github.com/lockstep-storage/lockstep/fsm/preflight"
)

// outlooks returns a function that tells what a failover to each site of a cluster would do.
// That tries failovers and counts volumes, so it returns nil unless the request asks for it.
func (t viewContext) outlooks(x *web.Exchange) (func(fsm.Cluster) []client.Outlook, error) {
	if wanted, err := x.Flag("outlook"); !wanted {
		return func(fsm.Cluster) []client.Outlook { return nil }, err
	}
	private := x.Private()
	return func(cl fsm.Cluster) []client.Outlook {
		return outlookOf(&cl, preflight.Survey(t.State, private, &cl, x.Evidence(cl.Name, t.live)))
	}, nil
}

func outlookOf(cl *fsm.Cluster, sites []preflight.Outlook) (all []client.Outlook) {
	for _, o := range sites {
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
