package health

import (
	"slices"
	"strings"

	"github.com/lockstep-storage/lockstep/api/client"
	"github.com/lockstep-storage/lockstep/api/operator/advice"
	"github.com/lockstep-storage/lockstep/fsm"
)

// headline returns the first line of the status: the worst level of the clusters and of the next
// steps, and a summary. It never says OK about a state that it could not read from the leader.
func headline(h health, steps []advice.Step) string {
	switch {
	case h.without != nil:
		return "CRITICAL: " + h.Node + " cannot reach a leader."
	case h.NotCurrent != "":
		return "UNKNOWN: this is the local view of " + h.Node + ", which may be outdated."
	case len(h.Membership) == 0 && h.Clusters > 0:
		return "UNKNOWN: " + h.Node + " refused to list the clusters."
	}

	var states []advice.Sentence
	for _, cl := range h.Membership {
		states = append(states, h.glanceAt(cl).Verdict)
	}
	summary := advice.Escalate(advice.Summary(h.Membership, states), steps)
	hasProblem := slices.ContainsFunc(steps, func(s advice.Step) bool { return s.Level == advice.Warn || s.Level == advice.Bad })

	labels := map[advice.Level]string{
		advice.Good: "OK", advice.Unknown: "UNKNOWN", advice.Warn: "WARNING", advice.Busy: "IN PROGRESS", advice.Bad: "CRITICAL",
	}
	sentences := []string{summary.Text}
	for _, p := range h.Auto {
		if state := fsm.AutoState(p.State); state == fsm.AutoWaiting || state == fsm.AutoActing {
			sentences = append(sentences, advice.Auto(p).Text) // before an operator starts a second failover
		}
	}
	if hasProblem {
		sentences = append(sentences, "See below for what needs attention.")
	}
	return labels[summary.Level] + ": " + strings.Join(sentences, " ")
}

// clusterState describes a cluster, or its unfinished failover.
func clusterState(cl client.Cluster, unfinished []client.Failover) advice.Sentence {
	for _, f := range unfinished {
		if f.ID == cl.Failover {
			return advice.StatementAbout(f.Subject(), advice.Busy, "is failing over to %s", f.SiteName(f.Target))
		}
	}
	return advice.Cluster(cl)
}
