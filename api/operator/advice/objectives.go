package advice

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/lockstep-storage/lockstep/api/client"
	"github.com/lockstep-storage/lockstep/fsm"
)

// Drilling returns what the RPO target, the drill schedule and the open drills of a cluster need from an
// operator.
func Drilling(cl client.Cluster) []Step { return mergeNeeds(objectiveNeeds(cl, nil)) }

// objectiveNeeds is like [Drilling], and attributes problems to the known causes of their sites.
func objectiveNeeds(cl client.Cluster, causes siteCauses) (needs []need) {
	for _, site := range objectivesOf(cl).Sites {
		for _, breach := range site.Breaches {
			needs = append(needs, breachNeeds(cl, site, breach, causes[site.BackendID])...)
		}
	}
	needs = append(needs, openDrillNeeds(cl, causes)...)
	if len(needs) > 0 || !isStable(cl) {
		return needs
	}

	// Suggest more only while nothing is wrong.
	for _, site := range Sites(cl) {
		if causes[site.Name] == "" && site.outlook(cl).Drillable {
			needs = append(needs, drillSuggestions(cl, site)...)
		}
	}
	return needs
}

// objectivesOf never returns nil.
func objectivesOf(cl client.Cluster) *client.Promise { return cmp.Or(cl.Promise, &client.Promise{}) }

func breachNeeds(cl client.Cluster, site client.Standing, breach client.Breach, siteCause cause) []need {
	step := Step{Code: Code("breach_" + breach.Kind), Level: Warn, Subject: cl.Name, Summary: breach.Message}
	switch {
	case breach.Kind == client.BreachFailed:
		return []need{failedDrillNeed(cl, site, step.Finding, siteCause)}
	case !isServing(cl): // no site can replicate, and no drill can run
		return nil
	case breach.Kind != client.BreachOverdue:
		step.Action = "find out why replication is behind"
		step.Task = TaskShowCluster.In(cl.Name)
		return []need{rankFault.effectOf(siteCause, step)}
	case isBlockedByOpenDrill(cl, site.BackendID):
		step.Action = "let the open drill end, because no other starts beside it"
		return []need{rankUpkeep.effectOf(cmp.Or(siteCause, drillCause(cl.Drill.ID)), step)}
	}
	step.Task = drillTask(cl, site.BackendID)
	return []need{rankDrill.effectOf(siteCause, step)}
}

func failedDrillNeed(cl client.Cluster, site client.Standing, failed Finding, siteCause cause) need {
	name := site.BackendID
	steps := []Step{{Finding: failed, Action: "see why", Task: TaskShowDrill.For(site.Failed)}}
	if isStable(cl) && !isBlockedByOpenDrill(cl, name) {
		steps = append(steps, followUp("then fix that, and drill again", drillTask(cl, name)))
	}
	if isFormerPrimary(cl, name) || siteCause == unreachableCause(name) {
		return rankFault.effectOf(siteCause, steps...)
	}
	// The drill's report may tell why the site is behind, so the steps must not be merged away.
	return need{rank: rankFault, steps: steps}
}

// isBlockedByOpenDrill reports whether a new drill of a site must wait. A drill whose clean-up fails
// blocks only its own site.
func isBlockedByOpenDrill(cl client.Cluster, site string) bool {
	if cl.Drill == nil || cl.Drill.Finished() {
		return false
	}
	return cl.Drill.Drill.CleanUpError == "" || cl.Drill.Target == site
}

func openDrillNeeds(cl client.Cluster, causes siteCauses) (needs []need) {
	drills := slices.Clone(cl.Cleaning)
	if cl.Drill != nil && !cl.Drill.Finished() {
		drills = append(drills, *cl.Drill)
	}
	for _, r := range drills {
		// Blame a failing clean-up on the drill's target. The source may take the blame only after a failover
		// to that target: before, the clean-up blocks the drills of a healthy site, and needs its own step.
		blamed := causes[r.Target]
		if r.Target == cl.ActiveBackendID {
			blamed = causes[r.Drill.From]
		}
		if r.Drill.CleanUpError == "" || blamed == "" {
			blamed = drillCause(r.ID)
		}
		needs = append(needs, rankDrill.effectOf(blamed, drillSteps(r)...))
	}
	return needs
}

// drillSuggestions advises a drill after a failover, and a drill schedule after a drill.
func drillSuggestions(cl client.Cluster, site Site) []need {
	objectives := objectivesOf(cl)
	hasPassed := HasPassedDrill(cl, site.Name)
	if hasPassed && objectives.Terms == (client.Terms{}) {
		return rankChoice.each(Step{
			Code:    "no_objectives",
			Summary: cl.Name + " has no RPO target or drill schedule",
			Task:    TaskPromise.In(cl.Name).With("--drill-every 24h --sample 50"),
		})
	}
	hasFailedOver := cl.LastFailover != "" && cl.Epoch > 1
	if hasPassed || !hasFailedOver {
		return nil
	}

	step := Step{Code: "not_drilled", Subject: cl.Name, Summary: "no drill of " + site.InProse() + " has passed since the last switch"}
	switch {
	case objectives.DrillEvery != "":
		step.Action = "wait for the scheduled drill"
	case site.Measured == nil:
		step.Action = "wait until the site is replicating, then run a drill"
	default:
		step.Task = drillTask(cl, site.Name)
	}
	return rankDrill.each(step)
}

// drillTask returns the smallest drill of a site that satisfies the drill schedule.
func drillTask(cl client.Cluster, site string) Task {
	drill := TaskDrill.At(cl.Name, cl.SiteLabel(site))
	if sample := Sample(cl); sample > 0 {
		return drill.With(fmt.Sprint("--sample ", sample))
	}
	return drill
}

// Sample returns the number of volumes in the smallest drill that satisfies the drill schedule, or 0 for all.
func Sample(cl client.Cluster) int {
	scheduled := objectivesOf(cl).Sample
	if scheduled == 0 && cl.Volumes > fsm.MaxDrilled {
		return fsm.MaxDrilled
	}
	return scheduled
}

// Terms describes an RPO target and a drill schedule.
func Terms(t client.Terms) string {
	var parts []string
	if t.MaxLoss != "" {
		parts = append(parts, "lose at most "+t.MaxLoss)
	}
	if t.DrillEvery != "" {
		parts = append(parts, fmt.Sprintf("drill %s every %s",
			DrillScope(client.DrillOptions{Sample: t.Sample}), t.DrillEvery))
	}
	if len(parts) == 0 {
		return "no RPO target and no drill schedule"
	}
	return strings.Join(parts, "; ")
}

// Drilled says in a few words what the drills of a site have shown.
func Drilled(s client.Standing) Sentence {
	sentence := say(Unknown, "not drilled")
	if s.Passed != "" {
		sentence = say(Good, "drill passed on %s", formatMinute(s.PassedAt))
	}
	if s.Caveat != "" {
		sentence = say(Warn, "%s, but %s", sentence.Text, s.Caveat)
	}
	if s.Failed != "" {
		sentence = say(Bad, "drill failed")
	}
	if hasBreach(s, client.BreachOverdue) {
		sentence.More = "the next is overdue"
	} else if !s.NextAt.IsZero() {
		sentence.More = "next from " + formatMinute(s.NextAt)
	}
	return sentence
}
