package advice

import (
	"cmp"
	"slices"

	"github.com/lockstep-storage/lockstep/api/client"
)

// CompareUrgency orders levels for sorting, the most urgent first.
func CompareUrgency(a, b Level) int {
	order := []Level{Bad, Busy, Warn, Unknown, Good}
	return cmp.Compare(slices.Index(order, a), slices.Index(order, b))
}

// BlamesCluster reports whether the verdict of a [Glance] finds fault with its cluster. A warning about instances
// that belong to no cluster does not.
func (s Sentence) BlamesCluster() bool {
	return s.Level != Good && (s.Level != Warn || !s.onlyUnselected)
}

// Summary describes all clusters of a deployment in one sentence. states has a sentence for each
// cluster, in any order: the verdict of its [Glance].
func Summary(clusters []client.Cluster, states []Sentence) Sentence {
	troubled := filter(states, Sentence.BlamesCluster)
	switch {
	case len(states) == 0:
		return Statement(Warn, "There are no clusters yet").
			with("A cluster appears when a node starts with a backend in its configuration.")
	case len(states) == 1:
		return states[0]
	case len(troubled) == 0:
		allWork := Statement(Good, "All %d clusters are up", len(states))
		return withUnselectedServers(withProtectedVolumes(allWork, clusters...), clusters...)
	case len(troubled) == 1 && len(lostClusters(clusters)) == 1 && troubled[0].Level == Bad:
		return LostSite(clusters)
	case len(troubled) == 1:
		return troubled[0]
	}
	worst := slices.MinFunc(troubled, func(a, b Sentence) int { return CompareUrgency(a.Level, b.Level) })
	return cmp.Or(LostSite(clusters), Statement(worst.Level, "%d of %d clusters need attention", len(troubled), len(states)))
}
