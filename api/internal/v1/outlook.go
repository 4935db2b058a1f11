package v1

import (
	"sync"
	"time"

	"github.com/lockstep-storage/lockstep/api/client"
	"github.com/lockstep-storage/lockstep/api/internal/web"
	"github.com/lockstep-storage/lockstep/fsm"
	"github.com/lockstep-storage/lockstep/fsm/explain"
	"github.com/lockstep-storage/lockstep/fsm/preflight"
)

// outlooks returns a function that adds the failover readiness of each site to the view of a cluster. That needs
// trial failovers and counts of records, so the function does nothing unless the request asks for it.
func (h *Handlers) outlooks(x *web.Exchange, t viewContext) (func(*client.Cluster, *fsm.Cluster), error) {
	if wanted, err := x.Flag("outlook"); !wanted {
		return func(*client.Cluster, *fsm.Cluster) {}, err
	}

	// These are shared by all clusters of the response.
	private, stale := x.Private(), sync.OnceValue(t.staleAttachments)
	staleDisks := sync.OnceValue(t.staleDisks)
	coverage := h.coverages(x.Context(), t, private)

	return func(v *client.Cluster, cl *fsm.Cluster) {
		evidence := x.Evidence(cl.Name, t.live)
		sites := preflight.Survey(t.State, private, cl, evidence)
		v.Outlook = outlookOf(t.State, cl, sites)

		v.Coverage = coverage(cl, sites)
		v.LastFinished = lastFinished(t.State, cl)
		for i, o := range v.Outlook {
			v.Outlook[i].Location = t.PhysicalSite(cl.Name, o.BackendID)
			v.Outlook[i].Drillable = preflight.Drillable(t.State, cl.Name, o.BackendID)
		}

		noteSilence(v.Outlook, t.State, cl, evidence)
		v.Situation = situationOf(cl, v.Outlook)
		if v.Nova {
			v.StaleAttachments = stale()[cl.Name]
			v.StaleDisks = staleDisks()[cl.Name]
		}
	}, nil
}

// noteSilence sets SilentFor of the site that works by its members' last reports.
func noteSilence(sites []client.Outlook, state *fsm.State, cl *fsm.Cluster, e preflight.Evidence) {
	for i, o := range sites {
		if o.State == client.SiteWorking {
			sites[i].SilentFor = silence(state, cl, e)
		}
	}
}

// suspiciousSilence is the time in which a member normally takes five measurements.
const suspiciousSilence = 10 * time.Second

// silence returns [client.Outlook].SilentFor. A large backend may measure slowly, so it needs a second sign: a
// failed measurement, or a member that is down.
func silence(state *fsm.State, cl *fsm.Cluster, e preflight.Evidence) string {
	var newest fsm.Contact
	for _, m := range e.Measured {
		if m.Contact.At > newest.At {
			newest = m.Contact
		}
	}
	isSuspect := newest.Down
	for svc := range state.Members(cl.Name) {
		isSuspect = isSuspect || (e.Live != nil && !e.Live[svc.Host])
	}
	age := e.Now.Sub(newest.At.Time())
	if newest.At == 0 || !isSuspect || age < suspiciousSilence {
		return ""
	}
	return age.Round(time.Second).String()
}

// staleAttachments counts the stale attachments that name a server, by cluster.
func (t viewContext) staleAttachments() map[string]int {
	count := map[string]int{}
	for a := range t.EveryAttachment(0) {
		if _, stale := t.Stale(&a); stale && a.Instance != "" {
			v, _ := t.Volume(a.VolumeID)
			count[v.ClusterName()]++
		}
	}
	return count
}

// staleDisks counts Nova's disks whose instance is still on a host of a former primary, by cluster.
func (t viewContext) staleDisks() map[string]int {
	count := map[string]int{}
	for v := range t.Disks() {
		if t.IsDiskStale(&v) {
			count[v.ClusterName()]++
		}
	}
	return count
}

func outlookOf(state *fsm.State, cl *fsm.Cluster, sites []preflight.Outlook) (all []client.Outlook) {
	naming := web.NamingOf(state, cl.Name)
	for _, o := range sites {
		v := client.Outlook{
			BackendID: o.ID, InUse: o.ID == cl.ActiveBackendID, State: string(o.State), Message: explain.Site(o.Site, naming),
			Error: o.Error, Planned: prospectOf(o.Planned, naming), Forced: prospectOf(o.Forced, naming),
		}
		if !v.InUse {
			v.Readiness = readinessOf(o.NotReady(), naming)
		}
		if v.Forced.Possible {
			l := o.Loss()
			v.Loss = client.Loss{
				Lag: explain.Lag(l.Writes), At: l.At, Stay: l.Unreplicated, Uncopied: l.Uncopied, Newer: l.Newer,
				Excluded: l.Excluded, Message: explain.Loss(l, naming),
			}
		}
		all = append(all, v)
	}
	return all
}

func readinessOf(problem preflight.Problem, naming client.Naming) client.Readiness {
	if problem.Err == nil {
		return client.Readiness{State: client.TargetReady}
	}
	r := client.Readiness{State: client.TargetNotReady, Code: problem.Code, Message: explain.NamedError(problem.Err, naming)}
	if problem.Inconclusive() {
		r.State = client.TargetUnknown
	}
	return r
}

func prospectOf(blocker error, naming client.Naming) client.Prospect {
	return client.Prospect{Possible: blocker == nil, WhyNot: explain.NamedError(blocker, naming)}
}
