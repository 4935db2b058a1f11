package v1

import (
	"cmp"
	"sync"

	"github.com/lockstep-storage/lockstep/api/client"
	"github.com/lockstep-storage/lockstep/api/internal/web"
	"github.com/lockstep-storage/lockstep/fsm"
	"github.com/lockstep-storage/lockstep/fsm/explain"
	"github.com/lockstep-storage/lockstep/fsm/preflight"
)

// outlooks returns a function that adds what a failover to each site of a cluster would do.
// That tries failovers and counts records, so it adds nothing unless the request asks for it.
func (h *Handlers) outlooks(x *web.Exchange, t viewContext) (func(*clusterView, *fsm.Cluster), error) {
	if wanted, err := x.Flag("outlook"); !wanted {
		return func(*clusterView, *fsm.Cluster) {}, err
	}
	private, stale := x.Private(), sync.OnceValue(t.staleAttachments)
	staleDisks := sync.OnceValue(t.staleDisks)
	coverage := h.coverages(t, private)
	return func(v *clusterView, cl *fsm.Cluster) {
		sites := preflight.Survey(t.State, private, cl, x.Evidence(cl.Name, t.live))
		v.Outlook = outlookOf(cl, sites)
		v.Coverage = coverage(cl, sites)
		v.LastFinished = lastFinished(t.State, cl)
		for i, o := range v.Outlook {
			v.Outlook[i].Location = t.PhysicalSite(cl.Name, o.BackendID)
			v.Outlook[i].Drillable = preflight.Drillable(t.State, cl.Name, o.BackendID)
		}
		if v.Nova {
			v.StaleAttachments = stale()[cl.Name]
			v.StaleDisks = staleDisks()[cl.Name]
		}
	}, nil
}

// staleAttachments counts the stale attachments that name a server, by cluster.
func (t viewContext) staleAttachments() map[string]int {
	count := map[string]int{}
	for a := range t.EveryAttachment(0) {
		if _, stale := t.Stale(&a); stale && a.Instance != "" {
			v, _ := t.Volume(a.VolumeID)
			count[cmp.Or(v.Cluster, v.Host)]++
		}
	}
	return count
}

// staleDisks counts Nova's disks whose instance is still on a host of a former primary, by cluster.
func (t viewContext) staleDisks() map[string]int {
	count := map[string]int{}
	for v := range t.Disks() {
		if t.IsDiskStale(&v) {
			count[cmp.Or(v.Cluster, v.Host)]++
		}
	}
	return count
}

func outlookOf(cl *fsm.Cluster, sites []preflight.Outlook) (all []client.Outlook) {
	for _, o := range sites {
		v := client.Outlook{
			BackendID: o.ID, InUse: o.ID == cl.ActiveBackendID, State: string(o.State), Message: explain.Site(o.Site), Error: o.Error,
			Planned: prospectOf(o.Planned), Forced: prospectOf(o.Forced),
		}
		if !v.InUse {
			v.Readiness = readinessOf(o.NotReady())
		}
		if v.Forced.Possible {
			l := o.Loss()
			v.Loss = client.Loss{
				Lag: explain.Lag(l.Writes), At: l.At, Stay: l.Unreplicated, Uncopied: l.Uncopied, Newer: l.Newer,
				Excluded: l.Excluded, Message: explain.Loss(l),
			}
		}
		all = append(all, v)
	}
	return all
}

func readinessOf(problem preflight.Problem) client.Readiness {
	if problem.Err == nil {
		return client.Readiness{State: client.TargetReady}
	}
	r := client.Readiness{State: client.TargetNotReady, Code: problem.Code, Message: explain.Error(problem.Err)}
	if problem.Inconclusive() {
		r.State = client.TargetUnknown
	}
	return r
}

func prospectOf(blocker error) client.Prospect {
	return client.Prospect{Possible: blocker == nil, WhyNot: explain.Error(blocker)}
}
