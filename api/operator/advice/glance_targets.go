package advice

import (
	"cmp"
	"slices"
	"time"

	"github.com/lockstep-storage/lockstep/api/client"
	"github.com/lockstep-storage/lockstep/fsm/explain"
	"github.com/lockstep-storage/lockstep/fsm/preflight"
)

// lagFact compares the lag of the best target with the RPO target. Without one, no lag is Good.
func lagFact(cl client.Cluster, targets []Site) Fact {
	if len(targets) == 0 {
		return Fact{Name: FactLag, Text: "no replication target"}
	}

	best := targets[0]
	maxLoss := objectivesOf(cl).MaxLoss
	fact := Fact{Name: FactLag, Text: lagWords(best), More: "the RPO target is " + maxLoss}
	replicaLag := cmp.Or(best.Measured, &client.Replication{}).ReplicaLag
	lag, unmeasured := time.ParseDuration(cmp.Or(replicaLag, best.Lag))

	switch {
	case best.State == client.SiteUnknown:
	case best.State != client.SiteFollowing:
		fact.Level = Warn
	case hasBreach(standingOf(cl, best.Name), client.BreachLoss):
		fact.Level = Bad
		fact.concern = best.InProse() + " misses the RPO target of " + maxLoss
	case unmeasured != nil:
	case maxLoss == "" && (lag > preflight.LongLag || hasOverduePoints(cl, best.Name)):
		fact.Level = Warn
	case maxLoss != "" && best.Ready.Level == Good:
		fact.Level = Good
		fact.More = "within the RPO target of " + maxLoss
	}

	if maxLoss == "" {
		fact.More = "no RPO target is set"
	}
	if replicaLag != "" && best.State == client.SiteFollowing {
		fact.More += "; that counts from the oldest recovery point, and the replicas are " + ShownLag(replicaLag) + " behind"
	}
	for _, other := range targets[1:] {
		fact.More += "; " + lagWords(other)
	}
	return fact
}

func lagWords(s Site) string {
	switch {
	case s.State == client.SiteStandby && s.Lag != "":
		return s.InProse() + " was " + ShownLag(s.Lag) + " behind"
	case s.State == client.SiteFollowing && s.Lag != "":
		return s.InProse() + " is " + ShownLag(s.Lag) + " behind"
	case s.Level == Warn || s.Level == Bad:
		return s.InProse() + " is not replicating"
	}
	return "unknown for " + s.InProse()
}

// ShownLag is [explain.ShownLag] for a lag from the API. A text that is no duration stays as it is.
func ShownLag(lag string) string {
	parsed, err := time.ParseDuration(lag)
	if err != nil {
		return lag
	}
	return explain.ShownLag(parsed)
}

func standingOf(cl client.Cluster, site string) client.Standing {
	standing, _ := find(objectivesOf(cl).Sites, func(s client.Standing) bool { return s.BackendID == site })
	return standing
}

// HasPassedDrill reports whether a site has passed a drill that still counts.
func HasPassedDrill(cl client.Cluster, site string) bool { return standingOf(cl, site).Passed != "" }

func hasBreach(s client.Standing, kind string) bool {
	return slices.ContainsFunc(s.Breaches, func(b client.Breach) bool { return b.Kind == kind })
}

// drillFact is about the best target. It is Good only if the drill has tested every volume that exists now.
func drillFact(cl client.Cluster, targets []Site) Fact {
	fact := Fact{Name: FactDrill, Text: "none"}
	if len(targets) == 0 {
		return fact
	}

	site := targets[0]
	standing := standingOf(cl, site.Name)
	fact.ID = cmp.Or(standing.Failed, standing.Passed)
	switch {
	case standing.Failed != "":
		fact.Sentence = say(Bad, "failed at %s", site.InProse()).with(coverageOfNewest(cl, standing.Failed))
		fact.concern = "a drill of " + site.InProse() + " has failed"
		if site.State == client.SiteAway { // the loss of the site matters more
			fact.Level = Warn
		}
		return fact
	case standing.Passed != "":
		fact.addPassedDrill(cl, standing)
	case cl.Drill != nil && cl.Drill.Drill.Passed && cl.Drill.Drill.Tested < cl.Drill.Drill.Drillable:
		fact.ID = cl.Drill.ID
		fact.Text = drillCounts(cl.Drill.Drill)
		fact.More = "passed at " + cl.SiteName(cl.Drill.Target) + " on " + formatMinute(cl.Drill.RequestedAt) + ", which is not enough to count"
	case cl.Drill != nil:
		fact.Text = "none that counts"
		fact.More = "none has passed at " + site.InProse() + " since the last switch, with as many volumes as required"
	default:
		fact.More = "no replica has been tested"
	}

	if hasBreach(standing, client.BreachOverdue) {
		fact.Level = Warn
		fact.More += "; the next is overdue"
		fact.concern = "a drill of " + site.InProse() + " is overdue"
	}

	canDrill := site.State == client.SiteFollowing && site.outlook(cl).Drillable && isStable(cl)
	switch {
	case fact.concern == concernDrillCaveat && hasUnprotected(cl): // another drill would have the same caveat
		fact.Task = TaskShowProtection.In(cl.Name)
	case canDrill && (standing.Passed == "" || fact.Level == Warn):
		fact.Task = drillTask(cl, site.Name)
	}
	return fact
}

const concernDrillCaveat = "the last drill has passed with a warning"

func hasUnprotected(cl client.Cluster) bool {
	return cl.Coverage != nil && cl.Coverage.Volumes.Unprotected+cl.Coverage.Servers.Unprotected > 0
}

func (f *Fact) addPassedDrill(cl client.Cluster, standing client.Standing) {
	f.Text = "coverage unknown"
	f.More = "passed at " + cl.SiteName(standing.BackendID) + " on " + formatMinute(standing.PassedAt)
	drills := cmp.Or(cl.Coverage, &client.Coverage{}).Drills
	if found, counted := find(drills, func(d client.DrillCoverage) bool { return d.Drill == standing.Passed }); counted {
		coverage := preflight.DrillCoverage{Replicated: found.Replicated, Tested: found.Tested, Newer: found.Newer, Disks: found.Disks}
		f.Text = explain.DrillCoverage(coverage)
		if coverage.Outdated() {
			f.Level = Warn
			f.concern = "most volumes are newer than the last drill"
		} else if coverage.Tested > 0 && coverage.Tested == coverage.Replicated {
			f.Level = Good
		}
	}
	if standing.Caveat != "" {
		f.Level = Warn
		f.More += ", but " + standing.Caveat
		f.concern = cmp.Or(f.concern, concernDrillCaveat)
	}
}
