package v1

import (
	"fmt"

	"github.com/lockstep-storage/lockstep/api/client"
	"github.com/lockstep-storage/lockstep/api/internal/web"
	"github.com/lockstep-storage/lockstep/api/operator/advice"
	"github.com/lockstep-storage/lockstep/fsm"
	"github.com/lockstep-storage/lockstep/fsm/preflight"
)

// situationOf returns the situation of a cluster, given the outlook of its sites.
func situationOf(cl *fsm.Cluster, sites []client.Outlook) string {
	return advice.Situation(client.Cluster{Epoch: cl.Epoch, ActiveBackendID: cl.ActiveBackendID, Held: cl.Held, Outlook: sites})
}

// currentSites returns a cluster that exists, and the outlook of its sites. It asks no member.
func (t viewContext) currentSites(x *web.Exchange, name string) (*fsm.Cluster, []client.Outlook) {
	cl, _ := t.Cluster(name)
	evidence := x.Evidence(name, t.live)
	sites := outlookOf(t.State, &cl, preflight.Survey(t.State, x.Private(), &cl, evidence))
	noteSilence(sites, t.State, &cl, evidence)
	return &cl, sites
}

// currentSituation returns the situation of a cluster that exists.
func (h *Handlers) currentSituation(x *web.Exchange, cluster string) (string, error) {
	t, err := h.fresh(x)
	if err != nil {
		return "", err
	}
	return situationOf(t.currentSites(x, cluster)), nil
}

// checkConsent refuses a request whose user has seen a situation that no longer holds. A request that names
// none passes. Its command needs [consentEpoch] too, because the situation can change until the commit.
func (h *Handlers) checkConsent(x *web.Exchange, cluster string, route advice.Route) error {
	shown := x.Request.Header.Get(client.HeaderSituation)
	if shown == "" {
		return nil
	}
	now, err := h.currentSituation(x, cluster)
	if err != nil {
		return err
	}
	if why := advice.WhyOutdated(shown, now, route); why != "" {
		return &web.Fault{Code: fsm.ErrStale, Field: client.FieldSituation, Value: web.Cut(shown), Message: why}
	}
	return nil
}

// refuseLeavingWorkingSite refuses a forced failover from a site that works, unless its user has seen that it does.
func (h *Handlers) refuseLeavingWorkingSite(x *web.Exchange, before *web.Preflight) error {
	r := before.Request()
	cl, _ := x.State.Cluster(r.Cluster)
	leavesSite := r.Mode == fsm.Forced && r.Starts() && r.From != r.To && !cl.Held
	if !leavesSite || advice.ShowsWorking(x.Request.Header.Get(client.HeaderSituation), r.From) {
		return nil
	}

	// The members' last reports decide at once in an outage. They can be seconds old, so a member looks again.
	_, sites := h.applied(x).currentSites(x, r.Cluster)
	if !advice.ShowsWorking(situationOf(&cl, sites), r.From) || !before.SourceAnswers() {
		return nil
	}
	naming := web.NamingOf(x.State, cl.Name)
	return &web.Fault{
		Code: fsm.ErrConflict, Field: "allow_working_site", Value: "false",
		Message: fmt.Sprintf("%s works, and a forced failover would lose writes that it has acknowledged; to lose none, type: "+
			"lockstep switchover %s %s; to force it, pass --allow-working-site", naming.SitePhrase(r.From), cl.Name, naming.SiteLabel(r.To)),
	}
}

// consentEpoch returns the epoch in which [Handlers.checkConsent] judges a request. It is zero if the request
// names no situation.
func consentEpoch(x *web.Exchange, cluster string) uint64 {
	if x.Request.Header.Get(client.HeaderSituation) == "" {
		return 0
	}
	cl, _ := x.State.Cluster(cluster)
	return cl.Epoch
}

// refuseDiscard refuses to discard what only one site of a cluster has, while that may be the best copy left.
func (h *Handlers) refuseDiscard(x *web.Exchange, cluster string) error {
	t, err := h.fresh(x)
	if err != nil {
		return err
	}
	cl, sites := t.currentSites(x, cluster)

	// Judge the cluster as a client gets it, so that no screen offers what the node refuses.
	shown := t.cluster(cl)
	shown.Outlook = sites
	why := advice.WhyKeep(shown)
	if why == "" { //mutant:last-copy-discarded
		return nil
	}
	code := fsm.ErrConflict
	if shown.Failover != "" {
		code = fsm.ErrFailingOver
	}
	return &web.Fault{Code: code, Field: "force", Message: why, Cause: web.Cause{Subject: shown.Failover}}
}
