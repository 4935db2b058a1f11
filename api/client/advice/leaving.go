package advice

import (
	"cmp"
	"slices"

	"github.com/lockstep-storage/lockstep/api/client"
)

// WorksAt reports whether a cluster, or one of its groups, uses a site.
func WorksAt(cl client.Cluster, site string) bool {
	return cl.ActiveBackendID == site || slices.ContainsFunc(cl.Groups, func(g client.GroupSite) bool { return g.Site == site })
}

// DisabledOnPurpose reports whether an operator has disabled a cluster, and not a failover.
func DisabledOnPurpose(cl client.Cluster) bool {
	return cl.Disabled && cl.DisabledReason != "failed-over" && cl.DisabledReason != "failover-error"
}

// CommonTarget returns the site that is the [Target] of all those clusters that have one. It is empty if they differ.
func CommonTarget(clusters []client.Cluster) (site string) {
	for _, cl := range clusters {
		to, ok := Target(cl)
		if ok && site != "" && site != to.Name {
			return ""
		}
		site = cmp.Or(site, to.Name)
	}
	return site
}

// LeavingMode returns the mode to propose for the failover of a whole site. It is forced only if
// something that needs the site cannot work, or if only servers are left there.
func LeavingMode(clusters []client.Cluster, site string) string {
	used := slices.ContainsFunc(clusters, func(cl client.Cluster) bool { return WorksAt(cl, site) })
	for _, cl := range clusters {
		to, _ := Target(cl)
		down := cl.ActiveBackendID == site && (lost(cl) || cl.Down() && to.Mode == client.Forced)
		if down || !used && cl.PreviousSite == site && ServersWait(cl) || slices.ContainsFunc(cl.Stranded(), func(g client.GroupSite) bool { return g.Site == site }) {
			return client.Forced
		}
	}
	return client.Planned
}

// LostSite says that several clusters have lost the same site. It is zero otherwise, and leaves out
// those that are failing over.
func LostSite(clusters []client.Cluster) Sentence {
	down := slices.DeleteFunc(slices.Clone(clusters), func(cl client.Cluster) bool { return !lost(cl) || cl.Failover != "" })
	if len(down) < 2 || slices.ContainsFunc(down, func(cl client.Cluster) bool { return cl.ActiveBackendID != down[0].ActiveBackendID }) {
		return Sentence{}
	}
	s := say(Bad, "Site %s is lost: %d clusters are down.", down[0].ActiveBackendID, len(down))
	stuck := func(cl client.Cluster) bool { to, _ := Target(cl); return to.Level != Good }
	if to := CommonTarget(down); to != "" && !slices.ContainsFunc(down, stuck) {
		s.More = to + " has their replicas, and can take over."
	}
	return s
}
