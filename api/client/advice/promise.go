package advice

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/lockstep-storage/lockstep/api/client"
	"github.com/lockstep-storage/lockstep/fsm"
)

// Drilling returns what the promise and the open drills of a cluster need from an operator.
func Drilling(cl client.Cluster) []Step { return ordered(promiseNeeds(cl, nil)) }

// promiseNeeds takes the causes for which sites do not protect the cluster, by site.
func promiseNeeds(cl client.Cluster, causes map[string]string) (needs []need) {
	p := cmp.Or(cl.Promise, &client.Promise{})
	for _, site := range p.Sites {
		for _, b := range site.Breaches {
			needs = append(needs, breach(cl, site, b, causes[site.BackendID])...)
		}
	}
	needs = append(needs, openDrills(cl, causes)...)
	if len(needs) > 0 || !calm(cl) {
		return needs
	}
	for _, s := range Sites(cl) {
		if causes[s.Name] == "" && s.outlook(cl).Drillable {
			needs = append(needs, unproved(cl, p, s)...)
		}
	}
	return needs
}

func breach(cl client.Cluster, site client.Standing, b client.Breach, cause string) []need {
	s := Step{Level: Warn, Problem: cl.Name + ": " + b.Message}
	switch open := cl.Drill != nil && !cl.Drill.Finished() && (cl.Drill.Drill.CleanUpError == "" || cl.Drill.Target == site.BackendID); {
	case b.Kind == client.BreachFailed:
		s.Action, s.Command = "see why", "lockstep drills show "+site.Failed
		if _, left := oldSite(cl, site.BackendID); !left && cause != gone(site.BackendID) {
			cause = "" // its report may tell why the site is behind
		}
		if open || !calm(cl) {
			return []need{rankFault.effectOf(cause, s)}
		}
		return []need{rankFault.effectOf(cause, s, Step{Level: Warn, Action: "then fix that, and drill again"}.drills(cl, site.BackendID))}
	case cl.Failover != "" || len(outage(cl)) > 0: // no site can follow, and no drill can run
		return nil
	case b.Kind != client.BreachOverdue:
		s.Action, s.Command = "find out why replication is behind", "lockstep cluster show "+cl.Name
		return []need{rankFault.effectOf(cause, s)}
	case open:
		s.Action = "let the open drill end, because no other starts beside it"
		return []need{rankUpkeep.effectOf(cmp.Or(cause, cl.Drill.ID), s)}
	}
	return []need{rankDrill.effectOf(cause, s.drills(cl, site.BackendID))}
}

func openDrills(cl client.Cluster, causes map[string]string) (needs []need) {
	all := slices.Clone(cl.Cleaning)
	if cl.Drill != nil && !cl.Drill.Finished() {
		all = append(all, *cl.Drill)
	}
	for _, r := range all {
		cause := causes[r.Target]
		if r.Target == cl.ActiveBackendID { // otherwise it keeps drills from a site that works
			cause = causes[r.Drill.From]
		}
		if r.Drill.CleanUpError == "" || cause == "" {
			cause = r.ID
		}
		needs = append(needs, rankDrill.effectOf(cause, drillSteps(r)...))
	}
	return needs
}

// unproved advises a drill after a switch, and a promise after a drill.
func unproved(cl client.Cluster, p *client.Promise, site Site) []need {
	s := Step{Problem: fmt.Sprintf("%s: no drill of %s has passed since the last switch", cl.Name, site.Name)}
	switch passed := slices.ContainsFunc(p.Sites, func(st client.Standing) bool { return st.BackendID == site.Name && st.Passed != "" }); {
	case passed && p.Terms == client.Terms{}:
		return rankChoice.each(Step{
			Problem: cl.Name + " has no RPO target or drill schedule",
			Command: "lockstep promise set " + cl.Name + " --drill-every 24h --sample 50", Task: Task{Kind: TaskPromise, Cluster: cl.Name},
		})
	case passed || cl.LastFailover == "" || cl.Epoch <= 1:
		return nil
	case p.DrillEvery != "":
		s.Action = "wait for the scheduled drill"
	case site.Measured == nil:
		s.Action = "wait until the site is replicating, then run a drill"
	default:
		s = s.drills(cl, site.Name)
	}
	return rankDrill.each(s)
}

// drills gives a step the command for the smallest drill of a site that counts.
func (s Step) drills(cl client.Cluster, site string) Step {
	s.Command, s.Task = fmt.Sprintf("lockstep drill %s %s --wait", cl.Name, site), Task{TaskDrill, cl.Name, site}
	if sample := Sample(cl); sample > 0 {
		s.Command += fmt.Sprint(" --sample ", sample)
	}
	return s
}

// Sample returns the number of volumes in the smallest drill that counts, or 0 for all.
func Sample(cl client.Cluster) int {
	promised := cmp.Or(cl.Promise, &client.Promise{}).Sample
	if promised == 0 && cl.Volumes > fsm.MaxDrilled {
		return fsm.MaxDrilled
	}
	return promised
}
