package advice

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/lockstep-storage/lockstep/api/client"
	"github.com/lockstep-storage/lockstep/fsm/explain"
)

// DrillCoverage says how many of its cluster's volumes a drill has tested, as in "5 of 435 volumes". It has only
// the first number if the drill has not recorded the second.
func DrillCoverage(d *client.Drill) string {
	if d.Drillable == 0 {
		return explain.Count(d.Tested, "volume")
	}
	return fmt.Sprintf("%d of %s", d.Tested, VolumesAndDisks(d.Drillable, d.DrillableDisks, ""))
}

// DrillCoverageCell is [DrillCoverage] for a table.
func DrillCoverageCell(d *client.Drill) string {
	if d.Drillable == 0 {
		return fmt.Sprint(d.Tested)
	}
	return fmt.Sprintf("%d of %d", d.Tested, d.Drillable)
}

// DrilledSite is what drills have shown of one site of a cluster.
type DrilledSite struct {
	Sentence // Text is a word or two
	client.Naming

	Cluster, Site string
	Drill         string // the id of the drill that decides; may be empty
}

// DrilledSites returns the sites that are not in use, the most urgent first.
func DrilledSites(clusters []client.Cluster) (all []DrilledSite) {
	for _, cl := range clusters {
		for _, site := range InactiveSites(cl) {
			standing := standingOf(cl, site)
			all = append(all, DrilledSite{
				Sentence: drilledSite(cl, standing), Naming: cl.Naming, Cluster: cl.Name, Site: site, Drill: cmp.Or(standing.Failed, standing.Passed),
			})
		}
	}
	slices.SortStableFunc(all, func(a, b DrilledSite) int { return CompareUrgency(a.Level, b.Level) })
	return all
}

func drilledSite(cl client.Cluster, standing client.Standing) Sentence {
	switch {
	case standing.Failed != "":
		return say(Bad, "failed").with(coverageOfNewest(cl, standing.Failed))
	case standing.Passed == "":
		return say(Warn, "not proved").with("no drill has passed since the last switch, with as many volumes as required")
	}

	var fact Fact
	fact.addPassedDrill(cl, standing)
	s := Sentence{Level: fact.Level, Text: "passed", More: fact.Text + "; " + fact.More}
	if hasBreach(standing, client.BreachOverdue) {
		s.Level = Warn
		s.Text = "overdue"
		s.More += "; the next is overdue"
	}
	return s
}

// coverageOfNewest counts the volumes of a drill if that is the newest of its cluster. Otherwise it is empty.
func coverageOfNewest(cl client.Cluster, id string) string {
	if cl.Drill == nil || cl.Drill.ID != id || cl.Drill.Drill == nil || cl.Drill.Drill.Tested == 0 {
		return ""
	}
	return drillCounts(cl.Drill.Drill)
}

// drillCounts says what a drill has tested, and how much of that has failed.
func drillCounts(d *client.Drill) string {
	text := DrillCoverage(d) + " tested"
	if d.Failed > 0 {
		text += fmt.Sprintf(", %d failed", d.Failed)
	}
	return text
}

// Drills is the headline for the result of [DrilledSites]. It is Good only if every site is.
func Drills(sites []DrilledSite) Sentence {
	if len(sites) == 0 {
		return say(Unknown, "No cluster has a second site to drill.")
	}
	first := sites[0]
	switch first.Level {
	case Bad:
		return say(Bad, "A drill of %s at %s has failed.", first.Cluster, first.SiteName(first.Site))
	case Warn:
		if first.Drill != "" {
			return say(Warn, "The last drill of %s at %s has passed, with reservations.", first.Cluster, first.SiteName(first.Site)).with(Capitalize(first.More) + ".")
		}
		return say(Warn, "Drills do not show that %s can fail over to %s.", first.Cluster, first.SiteName(first.Site))
	case Good, Busy, Unknown:
	}
	if slices.ContainsFunc(sites, func(s DrilledSite) bool { return s.Level != Good }) {
		return say(Unknown, "Each target has passed a drill, but some volumes may be untested.")
	}
	return say(Good, "Each target has passed a drill of all its volumes.")
}
