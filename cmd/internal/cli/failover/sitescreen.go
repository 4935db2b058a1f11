package failover

import (
	"cmp"
	"slices"
	"strings"

	"github.com/lockstep-storage/lockstep/api/client"
	"github.com/lockstep-storage/lockstep/api/operator/advice"
	"github.com/lockstep-storage/lockstep/api/operator/departure"
	"github.com/lockstep-storage/lockstep/cmd/internal/cli/term"
)

// seeBelow stands in a row for a cause that follows the table.
const seeBelow = "see below"

// printMoves prints what would happen, with a line for each finding. The findings that several
// moves share follow the table.
func printMoves(w *term.Screen, moves departure.Moves) {
	found := moves.Findings()
	t := term.Table{Header: []string{"CLUSTER", "FROM", "TO", "MODE", "PROBLEMS"}}
	for _, m := range moves {
		// The first finding shares the row of its move, and each further one gets a row of its own.
		findings := found.Own[m]
		first := ""
		if len(findings) > 0 {
			first = findings[0].Text
			findings = findings[1:]
		} else if _, refused := m.Obstacle(); refused {
			first = seeBelow
		}
		t.Add(m.Subject(), m.SiteLabel(m.From), m.SiteLabel(m.To), m.Mode, first)
		for _, s := range findings {
			t.Add(" ", " ", " ", " ", s.Text)
		}
	}

	if all := moves.Servers(); len(all.Servers) > 0 {
		printServerPlan(w, all)
		w.Blank()
	}
	w.Table(t)
	printCauses(w, found.Causes)

	if len(found.Shared) > 0 {
		w.Line("", "against each failover:")
	}
	for _, s := range found.Shared {
		w.Line("  " + s.Text)
	}
}

// printResults prints how each failover went, and what to type next.
func printResults(w *term.Screen, moves []*move) {
	var causes departure.Causes
	for _, m := range moves {
		if m.Result == resultRefused || m.Result == resultUnknown {
			causes.Add(m.Move, m.Why)
		}
	}
	causes = causes.Common()
	t := term.Table{Header: []string{"CLUSTER", "TO", "RESULT", "NEXT COMMAND", "WHY"}}
	for _, m := range moves {
		why := m.Why
		if causes.Has(m.Move, why) {
			why = seeBelow
		}
		t.Add(m.Subject(), m.SiteLabel(m.To), m.Result, m.Next, why)
	}
	printSiteOutcome(w, moves)
	w.Table(t)
	printCauses(w, causes)
	printLosses(w, moves)
}

// printLosses says which writes each forced failover has lost.
func printLosses(w *term.Screen, moves []*move) {
	for _, m := range moves {
		if m.Begun.Phase == client.PhaseDone && leavesWrites(m.Begun) {
			w.Line("", m.Subject()+":")
			printLoss(w, m.Begun)
		}
	}
}

func printCauses(w *term.Screen, causes departure.Causes) {
	for _, c := range causes {
		w.Blank()
		w.Say(c.String())
	}
}

// printSiteOutcome counts the servers of all runs, each once, and names those that have a problem.
func printSiteOutcome(w *term.Screen, moves []*move) {
	var all []client.RunServer
	for _, m := range moves {
		if m.Run != nil {
			all = append(all, m.Run.Servers...)
		}
	}

	// An instance can be in several runs. Sort its latest result first, because only that one is counted.
	slices.SortFunc(all, func(a, b client.RunServer) int {
		return cmp.Or(strings.Compare(a.ID, b.ID), b.EndedAt.Compare(a.EndedAt))
	})
	all = slices.CompactFunc(all, func(a, b client.RunServer) bool { return a.ID == b.ID })

	if len(all) > 0 {
		printProblems(w, all)
		w.Line("instances: "+advice.CountServers(all), "")
	}
}
