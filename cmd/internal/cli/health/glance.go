package health

import (
	"fmt"
	"slices"
	"strings"

	"github.com/lockstep-storage/lockstep/api/client"
	"github.com/lockstep-storage/lockstep/api/operator/advice"
	"github.com/lockstep-storage/lockstep/cmd/internal/cli/term"
)

// fewClusters is how many clusters fit a screen with all their facts. Of more, those without a problem get one line each.
const fewClusters = 3

// The columns before the text of a fact.
const (
	nameWidth = 17
	markWidth = 4
)

func (h health) glanceAt(cl client.Cluster) advice.Glance {
	glance := advice.GlanceAt(cl, clusterState(cl, h.Failovers), h.Auto)
	if h.NotCurrent != "" {
		return glance.Outdated()
	}
	return glance
}

// printGlance prints the verdict, the facts of each cluster, and what to do.
func printGlance(w *term.Screen, h health) {
	q := advice.QuorumOf(h.Status, h.Peers)
	steps := q.Next(h.Membership...)
	w.Say(headline(h, steps))
	if h.without != nil && !h.Expelled {
		w.Blank()
		printVoters(w, q.NoLeader(), q)
	}

	var others []string
	for _, cl := range h.Membership {
		glance := h.glanceAt(cl)
		if len(h.Membership) > fewClusters && !glance.Verdict.BlamesCluster() {
			others = append(others, glance.Verdict.Text)
			continue
		}
		printFacts(w, cl, glance)
		w.Paragraph(func(w *term.Screen) { printProblems(w, cl) })
	}
	if len(others) > 0 {
		w.Blank()
		w.Line(others...)
	}

	w.Paragraph(func(w *term.Screen) { printDeployment(w, h, q) })
	printUnfinished(w, h)
	printAgenda(w, steps) // last, because long tables scroll away
}

// printDeployment prints the quorum, and why the node that has answered is not ready.
func printDeployment(w *term.Screen, h health, q advice.Quorum) {
	if h.without == nil { // otherwise printVoters says more
		w.Hang(factRow("quorum", q.Count()))
	}
	if h.NotReady != "" && failingMember(h) == "" {
		w.Hang(factRow("answered by", advice.Sentence{Level: advice.Warn, Text: h.Node + ", which is not ready", More: h.NotReady}))
	}
}

func printFacts(w *term.Screen, cl client.Cluster, glance advice.Glance) {
	w.Printf("\n%s at %s\n", cl.Name, cl.SiteName(cl.ActiveBackendID))
	for i, fact := range glance.Facts {
		w.Hang(factRow("  "+fact.Name, fact.Sentence))
		comesAgain := slices.ContainsFunc(glance.Facts[i+1:], func(later advice.Fact) bool { return later.Task == fact.Task })
		if fact.Task.Kind != "" && !comesAgain {
			w.Line(strings.Repeat(" ", nameWidth+markWidth) + "run: " + fact.Task.Command())
		}
	}
}

// factRow marks a fact with its level. A fact that was not checked, or is neither good nor bad, has a dash.
func factRow(name string, s advice.Sentence) term.Row {
	marks := map[advice.Level]term.Row{
		advice.Good:    {Word: "ok", Colour: term.Green},
		advice.Unknown: {Word: "-"},
		advice.Busy:    {Word: "..", Colour: term.Cyan},
		advice.Warn:    {Word: "!", Colour: term.Yellow},
		advice.Bad:     {Word: "!!", Colour: term.Red},
	}
	row := marks[s.Level]
	row.Before = fmt.Sprintf("%-*s", nameWidth, name)
	row.Word = fmt.Sprintf("%-*s", markWidth, row.Word)
	row.After = term.WithReason(s.Text, s.More)
	return row
}

// printProblems prints what the members and the sites of a cluster report, to which the next steps refer.
func printProblems(w *term.Screen, cl client.Cluster) {
	printFaults(w, cl)
	if len(cl.Targets) > 0 && cl.Move == "" {
		printSiteNotes(w, cl)
	}
}
