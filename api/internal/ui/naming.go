package ui

import (
	"slices"

	"github.com/lockstep-storage/lockstep/api/client"
	"github.com/lockstep-storage/lockstep/api/operator/advice"
	"github.com/lockstep-storage/lockstep/fsm"
)

// allGoHome reports whether the best target is the primary site for each cluster that has one.
func allGoHome(clusters []client.Cluster) bool {
	found := false
	for _, cl := range clusters {
		to, ok := advice.Target(cl)
		if ok && to.Name != fsm.DefaultBackendID {
			return false
		}
		found = found || ok
	}
	return found
}

// otherSites returns the labels of the sites to which some clusters could move from a site, sorted.
func otherSites(clusters []client.Cluster, site string) (labels []string) {
	for _, cl := range clusters {
		others := slices.DeleteFunc(advice.SiteNames(cl), func(id string) bool { return id == cl.SiteID(site) })
		labels = append(labels, cl.SiteLabels(others)...)
	}
	slices.Sort(labels)
	return slices.Compact(labels)
}
