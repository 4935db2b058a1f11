package advice

import (
	"fmt"
	"slices"

	"github.com/lockstep-storage/lockstep/api/client"
	"github.com/lockstep-storage/lockstep/fsm/explain"
)

// DueSites returns the sites that have data of their own: old ones, and those with data set aside.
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

// AsideAt returns what a site has set aside.
func AsideAt(cl client.Cluster, site string) client.Aside {
	if i := slices.IndexFunc(cl.Sites, func(s client.StorageSite) bool { return s.BackendID == site }); i >= 0 {
		return cl.Sites[i].Aside
	}
	return client.Aside{}
}

// Unclosed says why an old site cannot be resynchronised yet, or nothing.
func Unclosed(cl client.Cluster, site string) string {
	for _, old := range cl.OldSites {
		if old.BackendID == site && (old.State == client.OldSiteOpen || old.State == client.OldSiteUnreachable) {
			return old.Message
		}
	}
	return ""
}

// MayDiscard reports whether a cluster is known to serve. Otherwise an old site's data may be the
// best that is left, and no screen advises to discard them.
func MayDiscard(cl client.Cluster) bool {
	return cl.ActiveBackendID != "" && cl.Failover == "" && len(outage(cl)) == 0
}

// Rescued counts the copies of a site that are rescued.
func Rescued(copies []client.LostCopy) string {
	saved := slices.DeleteFunc(slices.Clone(copies), func(c client.LostCopy) bool { return c.RescuedID == "" })
	return fmt.Sprintf("Rescued copies: %d of %d. Rescued volumes stay.", len(saved), len(copies))
}

// Discard is what the reprotection of a site destroys.
type Discard struct {
	// Aside is set if the site follows already, and only these copies are deleted. Otherwise the site is resynchronised.
	Aside *client.Aside

	Stakes []string // what an operator must know before confirming
}

// DiscardAt returns what the reprotection of a site would destroy now.
func DiscardAt(cl client.Cluster, site string) Discard {
	if aside := AsideAt(cl, site); aside.Copies > 0 && !slices.ContainsFunc(cl.OldSites, func(o client.OldSite) bool { return o.BackendID == site }) {
		return Discard{Aside: &aside, Stakes: []string{
			fmt.Sprintf("This deletes what site %s of %s has quarantined (copies: %d, %s).", site, cl.Name, aside.Copies, aside.Where),
			"No other site has these data, unless you have rescued them. If a damaged replica was promoted, they are the sound copy.",
		}}
	}
	stakes := []string{fmt.Sprintf("This makes site %s of %s replicate from the active site again, and discards what only %s has.", site, cl.Name, site)}
	if cl.OutOfReach > 0 {
		stakes = append(stakes, "It keeps the volumes that stayed there, unless the driver fails 'lockstep driver verify'.")
	}
	return Discard{Stakes: stakes}
}

// StayedWhole explains why a list of lost writes lacks the volumes that stayed behind. It is empty if none did.
func StayedWhole(cl client.Cluster) string {
	if cl.OutOfReach == 0 {
		return ""
	}
	return explain.Count(cl.OutOfReach, "volume") + " stayed at another site as a whole: reprotect keeps such volumes, and they return with a failover to that site"
}
