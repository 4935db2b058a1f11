package v1

import (
	"fmt"
	"net/http"

	"github.com/lockstep-storage/lockstep/api/client"
	"github.com/lockstep-storage/lockstep/api/internal/web"
	"github.com/lockstep-storage/lockstep/api/operator/advice"
	"github.com/lockstep-storage/lockstep/fsm"
)

func oldSitesOf(state *fsm.State, cluster string) []client.OldSite {
	all := []client.OldSite{}
	naming := web.NamingOf(state, cluster)
	for old := range state.OldSites(cluster) {
		all = append(all, client.OldSite{
			BackendID: old.BackendID, State: string(old.State), Message: meaningOf(old, naming), Owner: old.Owner, LeftAt: old.LeftAt.Time(),
			AskedBy: old.AskedBy, Remaining: old.Remaining, Note: old.Note, DamageRisk: damageRiskOf(old.DamageRisk),
		})
	}
	return all
}

func damageRiskOf(risk fsm.DamageRisk) client.DamageRisk {
	return client.DamageRisk{Volumes: risk.Volumes, VerifiedAt: risk.VerifiedAt.Time()}
}

func meaningOf(old fsm.OldSite, naming client.Naming) string {
	site := naming.SitePhrase(old.BackendID)
	switch old.State {
	case fsm.OldSiteOpen:
		return site + " is back and still writable: the cluster demotes it if its driver can"
	case fsm.OldSiteClosed:
		return fmt.Sprintf("%s is demoted and not replicating; see its unreplicated writes with lockstep lost-writes list %s; "+
			"to discard them, type: lockstep reprotect %[2]s %s", site, old.Cluster, naming.SiteLabel(old.BackendID))
	case fsm.OldSiteResyncing:
		text := site + " is resyncing"
		if old.Remaining > 0 {
			text += fmt.Sprintf(", volumes left: %d", old.Remaining)
		}
		return text + noteOf(old)
	case fsm.OldSiteForgotten:
		return site + " was forgotten: to use it again, connect its new storage and restart the members"
	case fsm.OldSiteUnreachable, fsm.OldSiteProtected:
	}
	return site + " is not demoted yet, so it may still accept writes" + noteOf(old)
}

func noteOf(old fsm.OldSite) string {
	if old.Note == "" {
		return ""
	}
	return " (" + old.Note + ")"
}

// reprotect answers POST /v1/clusters/{name}/reprotect. A site that resumes replication by itself has quarantined its
// diverged copies. The request then gives their mark, and discards them.
func (h *Handlers) reprotect(x *web.Exchange) error {
	var asked client.DiscardRequest
	if err := x.Decode(h.schemas, "cluster_reprotect", &asked); err != nil {
		return err
	}

	if err := x.EnsureFresh(); err != nil {
		return err
	}
	name := x.Param("name")
	if _, ok := x.State.Cluster(name); !ok {
		return noCluster(x.State, "name", name)
	}

	asked.Site = x.SiteID(name, asked.Site)
	if !x.Repeated {
		if err := h.admitDiscard(x, name, asked); err != nil {
			return err
		}
	}

	var cmd fsm.Command = fsm.ReprotectSite{Cluster: name, BackendID: asked.Site, AskedBy: x.User, Epoch: consentEpoch(x, name)}
	if asked.Mark != "" {
		cmd = fsm.DiscardAside{Cluster: name, BackendID: asked.Site, Mark: asked.Mark}
	}
	if err := x.Commit(name, cmd); err != nil {
		return err
	}

	h.Log.Warn("resync of an old site requested", "cluster", name, "site", asked.Site, "set_aside", asked.Mark, "force", asked.Force, "user", x.User)
	t := h.applied(x)
	cl, _ := t.Cluster(name)
	return x.JSON(http.StatusAccepted, t.cluster(&cl))
}

// admitDiscard checks what the log cannot: the user's consent, and whether the active site serves.
func (h *Handlers) admitDiscard(x *web.Exchange, cluster string, asked client.DiscardRequest) error {
	if err := h.checkConsent(x, cluster, advice.Route{}); err != nil || asked.Force {
		return err
	}
	return h.refuseDiscard(x, cluster)
}
