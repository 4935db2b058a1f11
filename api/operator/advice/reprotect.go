package advice

import (
	"cmp"
	"fmt"
	"net/http"
	"slices"

	"github.com/lockstep-storage/lockstep/api/client"
	"github.com/lockstep-storage/lockstep/fsm/explain"
)

// DueSites returns the sites with data that no other site has: former primaries, and sites with quarantined
// copies. The active site can be among the latter.
func DueSites(cl client.Cluster) (sites []string) {
	for _, old := range cl.OldSites {
		sites = append(sites, old.BackendID)
	}
	for _, s := range cl.Sites {
		if s.Aside.Copies > 0 && !slices.Contains(sites, s.BackendID) {
			sites = append(sites, s.BackendID)
		}
	}
	return sites
}

// AsideAt returns the quarantined copies of a site.
func AsideAt(cl client.Cluster, site string) client.Aside {
	storage, _ := find(cl.Sites, func(s client.StorageSite) bool { return s.BackendID == site })
	return storage.Aside
}

// Unclosed says why a former primary is not demoted yet, and so cannot resync. It is empty for any other site.
func Unclosed(cl client.Cluster, site string) string {
	former, _ := findFormerPrimary(cl, site)
	if former.State == client.OldSiteOpen || former.State == client.OldSiteUnreachable {
		return former.Message
	}
	return ""
}

// MayDiscard reports whether a cluster is known to serve. Otherwise a former primary's data may be the
// best that is left: no screen offers to discard them, and the nodes refuse it.
func MayDiscard(cl client.Cluster) bool {
	isSilent := slices.ContainsFunc(cl.Outlook, func(o client.Outlook) bool { return o.SilentFor != "" })
	return cl.ActiveBackendID != "" && isServing(cl) && !isSilent
}

// WhyKeep is empty if [MayDiscard] holds. Otherwise it says why not, and what to do first.
func WhyKeep(cl client.Cluster) string {
	switch {
	case MayDiscard(cl):
		return ""
	case cl.Failover != "":
		return fmt.Sprintf("%s is failing over, so the data of its other sites may still be needed: wait until failover %s has ended",
			cl.Name, cl.Failover)
	}
	return fmt.Sprintf("%s does not serve volumes at its active site, so the data of its other sites may be the best that is left: "+
		"first repair the active site, or fail over", cl.Name)
}

// CheckDiscard returns the refusal that a node would give to a request, given the cluster as it is now.
// A screen calls it just before the request, because a node that awaits its upgrade checks nothing.
func CheckDiscard(r client.DiscardRequest, now client.Cluster) error {
	if why := WhyOutdated(r.Situation, SituationOf(now), Route{}); why != "" {
		return Outdated(why)
	}
	if r.Force || MayDiscard(now) {
		return nil
	}

	refusal := &client.Error{Status: http.StatusConflict, Code: client.CodeConflict, Field: "force", Message: WhyKeep(now)}
	if now.Failover != "" {
		refusal.Code = client.CodeFailingOver
		refusal.Subject = now.Failover
	}
	return refusal
}

// WhyNotReprotect says why a screen does not offer to reprotect one of [DueSites] now. It is empty if it does.
func WhyNotReprotect(cl client.Cluster, site string) string {
	if why := cmp.Or(WhyKeep(cl), Unclosed(cl, site)); why != "" {
		return why
	}
	former, _ := findFormerPrimary(cl, site)
	if former.State == client.OldSiteResyncing {
		return former.Message
	}
	return ""
}

// Rescued counts the copies of a site that are rescued.
func Rescued(copies []client.LostCopy) string {
	saved := filter(copies, func(c client.LostCopy) bool { return c.RescuedID != "" })
	return fmt.Sprintf("Rescued copies: %d of %d. Rescued volumes stay.", len(saved), len(copies))
}

// Discard is what the reprotection of a site destroys.
type Discard struct {
	// Aside is set if the site is replicating already, and only these quarantined copies are deleted.
	// Otherwise the site is resynchronised.
	Aside *client.Aside

	Stakes []string // what an operator must know before confirming
}

// AsideMark returns [client.DiscardRequest].Mark.
func (d Discard) AsideMark() string {
	if d.Aside == nil {
		return ""
	}
	return d.Aside.Mark
}

// keptData replaces a node's message about a site's own data, which advises to discard them, while they must be kept.
func keptData(cl client.Cluster, site, message string) string {
	if MayDiscard(cl) {
		return message
	}
	return fmt.Sprintf("%s may have data that no other site has: keep them until %s serves again", cl.SitePhrase(site), cl.Name)
}

// DiscardAt returns what the reprotection of a site would destroy now.
func DiscardAt(cl client.Cluster, site string) Discard {
	aside := AsideAt(cl, site)
	if aside.Copies > 0 && !isFormerPrimary(cl, site) {
		return Discard{Aside: &aside, Stakes: []string{
			fmt.Sprintf("This deletes what %s of %s has quarantined (copies: %d, %s).",
				cl.SitePhrase(site), cl.Name, aside.Copies, aside.Where),
			"No other site has these data, unless you have rescued them. If a damaged replica was promoted, they are the sound copy.",
		}}
	}
	stakes := []string{fmt.Sprintf("This makes %s of %s replicate from the active site again, and discards what only %s has.",
		cl.SitePhrase(site), cl.Name, cl.SiteName(site))}
	if cl.OutOfReach > 0 {
		stakes = append(stakes, "It keeps the volumes that stayed there, unless the driver fails 'lockstep driver verify'.")
	}
	if warning := DamageWarning(cl, site); warning != "" {
		stakes = append(stakes, "Warning: "+warning+".")
	}
	return Discard{Stakes: stakes}
}

// DamageWarning is empty unless a former primary may have the only intact copies of some volumes.
func DamageWarning(cl client.Cluster, site string) string {
	former, _ := findFormerPrimary(cl, site)
	if former.State == client.OldSiteResyncing { // it is being overwritten
		return ""
	}
	return damageWarning(former.DamageRisk)
}

func damageWarning(risk client.DamageRisk) string {
	if risk.Volumes == 0 {
		return ""
	}
	return explain.DamageRisk(risk.Volumes, risk.VerifiedAt)
}

// StayedWhole explains why a list of unreplicated writes omits the volumes that did not fail over. It is empty
// if all did.
func StayedWhole(cl client.Cluster) string {
	if cl.OutOfReach == 0 {
		return ""
	}
	return VolumesAndDisks(cl.OutOfReach, cl.DisksOutOfReach, "") + " stayed at another site as a whole: " +
		"reprotect keeps such volumes, and they return with a failover to that site"
}

// UnreplicatedRescue warns that the new volume of a rescue is not replicated.
func UnreplicatedRescue(v client.Volume) string {
	return "the new volume is not replicated, so a failback or a failover would leave it behind; " +
		"once it is available, give it a replicated type: lockstep volume retype " + v.ID + " TYPE --migrate --wait"
}
