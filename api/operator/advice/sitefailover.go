package advice

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/lockstep-storage/lockstep/api/client"
)

// WorksAt reports whether a cluster, or one of its groups, uses the site with this name or ID.
func WorksAt(cl client.Cluster, site string) bool {
	id := cl.SiteID(site)
	return cl.ActiveBackendID == id || hasGroupAt(cl.Groups, id)
}

func hasGroupAt(groups []client.GroupSite, site string) bool {
	return slices.ContainsFunc(groups, func(g client.GroupSite) bool { return g.Site == site })
}

// The values of disabled_reason that Cinder's API defines. Any other one is an operator's.
const (
	disabledByFailover      = "failed-over"
	disabledByFailoverError = "failover-error"
	disabledByFreeze        = "frozen"
)

// DisabledOnPurpose reports whether an operator has disabled a cluster, and not a failover.
func DisabledOnPurpose(cl client.Cluster) bool {
	return cl.Disabled && cl.DisabledReason != disabledByFailover && cl.DisabledReason != disabledByFailoverError
}

// WorkingCloud returns the options with which a failover of clusters leaves a working cloud. It does not
// enable them if an operator has disabled one.
func WorkingCloud(clusters ...client.Cluster) client.RunOptions {
	return client.RunOptions{
		Servers: slices.ContainsFunc(clusters, func(cl client.Cluster) bool { return cl.Nova }),
		Enable:  !slices.ContainsFunc(clusters, DisabledOnPurpose),
	}
}

// CommonTarget returns the label of the site that is the [Target] of all those clusters that have one. It is empty if they differ.
func CommonTarget(clusters []client.Cluster) (site string) {
	for _, cl := range clusters {
		to, ok := Target(cl)
		if ok && site != "" && site != to.Label() {
			return ""
		}
		site = cmp.Or(site, to.Label())
	}
	return site
}

// LeavingMode returns the mode to propose for the failover of a whole site. It is forced only if
// something that needs the site cannot work, or if only instances are left there.
func LeavingMode(clusters []client.Cluster, site string) string {
	used := slices.ContainsFunc(clusters, func(cl client.Cluster) bool { return WorksAt(cl, site) })
	for _, cl := range clusters {
		id := cl.SiteID(site)
		to, _ := Target(cl)
		needsForce := IsActiveSiteLost(cl) || (cl.Down() && to.Mode == client.Forced)
		isDownThere := cl.ActiveBackendID == id && needsForce
		onlyInstancesRemain := !used && cl.PreviousSite == id && ServersWait(cl)
		if isDownThere || onlyInstancesRemain || hasGroupAt(cl.Stranded(), id) {
			return client.Forced
		}
	}
	return client.Planned
}

// LostSite says that clusters have lost their site. It is zero if none has, or if their sites differ.
func LostSite(clusters []client.Cluster) Sentence {
	down := lostClusters(clusters)
	if len(down) == 0 || slices.ContainsFunc(down, func(cl client.Cluster) bool { return activeLabel(cl) != activeLabel(down[0]) }) {
		return Sentence{}
	}
	if len(down) == 1 {
		return siteDown(down[0].Name, down...)
	}
	return siteDown(fmt.Sprintf("its %d clusters", len(down)), down...)
}

// lostClusters returns the clusters that have lost their active site, and are not failing over yet.
func lostClusters(clusters []client.Cluster) []client.Cluster {
	return filter(clusters, func(cl client.Cluster) bool { return IsActiveSiteLost(cl) && cl.Failover == "" })
}

func activeLabel(cl client.Cluster) string { return cl.SiteLabel(cl.ActiveBackendID) }

// combineBySite replaces the failovers or failbacks of several clusters by one command for their site.
// Only that command recovers an instance with volumes in more than one cluster.
func combineBySite(needs []need, clusters []client.Cluster) []need {
	seen := map[string]bool{}
	for _, cl := range clusters {
		site := activeLabel(cl)
		if seen[site] {
			continue
		}
		seen[site] = true
		atSite := filter(clusters, func(c client.Cluster) bool { return c.ActiveBackendID == c.SiteID(site) && len(c.Targets) > 0 })
		if len(atSite) > 1 {
			needs = combineFailovers(needs, site, atSite)
			needs = combineFailbacks(needs, site, atSite)
		}
	}
	return needs
}

// combineFailovers changes nothing unless all clusters of the site need a forced failover to the same target.
func combineFailovers(needs []need, site string, clusters []client.Cluster) []need {
	target := CommonTarget(clusters)
	others := slices.DeleteFunc(slices.Clone(needs), func(n need) bool {
		f := n.steps[0].Task
		return f.Kind == TaskFailover && slices.ContainsFunc(clusters, func(cl client.Cluster) bool {
			return cl.Name == f.Cluster && n.cause == outageCause(cl) && cl.SiteID(f.Site) == cl.SiteID(target)
		})
	})
	if len(needs)-len(others) != len(clusters) {
		return needs
	}
	combined := need{rank: rankOutage, steps: siteFailoverSteps(site, target, clusters), cause: outageCause(clusters[0])}
	return slices.Insert(others, 0, combined)
}

func outageCause(cl client.Cluster) cause { return unreachableCause(cl.ActiveBackendID) }

func siteFailoverSteps(site, target string, clusters []client.Cluster) []Step {
	var names []string
	for _, cl := range clusters {
		names = append(names, cl.Name)
	}
	failover := siteFailoverTask(site, target, clusters...)
	needed := WorkingCloud(clusters...)

	steps := []Step{{
		Code: "site_lost", Level: Bad,
		Summary:   joinFirstFew(names, ", ") + " are down",
		Detail:    client.Naming{}.SitePhrase(site) + " is lost",
		Action:    fmt.Sprintf("bring %s back, or fail over", client.Naming{}.SiteName(site)),
		Task:      failover.With(runFlags(needed), "--wait"),
		needsNova: needed.Servers,
	}}
	if slices.ContainsFunc(clusters, func(cl client.Cluster) bool { return cl.SiteHosts }) {
		steps = append(steps, hostsOffStep(failover))
	}
	return steps
}

// siteFailoverTask names the target only if some cluster has a choice.
func siteFailoverTask(site, target string, clusters ...client.Cluster) Task {
	naming := CommonNaming(clusters)
	failover := TaskSiteFailover.At("", naming.SiteLabel(site))
	if slices.ContainsFunc(clusters, func(cl client.Cluster) bool { return len(SiteNames(cl)) > 2 }) {
		return failover.With("--to " + naming.SiteLabel(target))
	}
	return failover
}

// combineFailbacks changes nothing unless all clusters of the site use Nova, and can fail back now.
// Clusters without Nova can fail back one by one.
func combineFailbacks(needs []need, site string, clusters []client.Cluster) []need {
	var causes []cause
	for _, cl := range clusters {
		if !cl.Nova || !isFailbackDue(cl) || !primarySite(cl).isReadyForSwitchover() {
			return needs
		}
		causes = append(causes, failbackCause(cl.Name))
	}

	// With a common cause, the failbacks and all that waits for them merge into one step.
	for i, n := range needs {
		if !slices.Contains(causes, n.cause) {
			continue
		}
		if n.rank == rankFailback {
			n.steps[0].Task = TaskSiteFailback.At("", site)
		}
		needs[i] = n.rank.effectOf(siteFailbackCause(site), n.steps...)
	}
	return needs
}
