package failover

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/lockstep-storage/lockstep/api/client"
	"github.com/lockstep-storage/lockstep/api/client/advice"
	"github.com/lockstep-storage/lockstep/cmd/internal/cli/term"
	"github.com/lockstep-storage/lockstep/fsm/explain"
)

// findings lists the failed preflight checks, and what a forced one would lose.
func (m *move) findings() (all []string) {
	switch {
	case m.begun.ID != "" && m.before.Run != nil && m.before.Run.State == client.RunStopped:
		return []string{"its run has stopped, and this command only shows why; to try again: lockstep run retry " + m.before.Run.ID}
	case m.begun.ID != "" && m.asksMore():
		return []string{"its run is open, and keeps its own flags: repeat this command when that has stopped, or after: lockstep run cancel " + m.before.Run.ID}
	case m.begun.ID != "":
		return []string{fmt.Sprintf("failover %s is %s already", m.begun.ID, m.begun.Phase)}
	case m.err != nil:
		return []string{"impossible: " + m.err.Error()}
	case m.resumes:
		return []string{"it has switched already, and only its servers follow"}
	case m.Plan == nil:
		return []string{"unknown: no node has checked it in time"}
	}
	working := 0
	for _, member := range m.before.Members {
		if member.State == client.StateCurrent {
			working++
		}
	}
	if working > 0 && m.Mode == client.Forced && m.Group == "" {
		all = append(all, fmt.Sprintf("site %s works, by the last report of %s", m.From, explain.Count(working, "member")))
	}
	for _, c := range m.Plan.Checks {
		switch {
		case c.Result == checkFailed:
			all = append(all, "it would be refused: "+c.Message)
		case c.Result != checkPassed || c.Name == "replication" && m.Mode == client.Forced:
			all = append(all, c.Name+": "+c.Message)
		}
	}
	return all
}

// sharedFindings returns the failed preflight checks of several planned failovers.
func sharedFindings(moves []*move) []string {
	planned := slices.DeleteFunc(slices.Clone(moves), func(m *move) bool { return m.Plan == nil || m.resumes })
	if len(planned) < 2 {
		return nil
	}
	return slices.DeleteFunc(planned[0].findings(), func(text string) bool {
		return slices.ContainsFunc(planned, func(m *move) bool { return !slices.Contains(m.findings(), text) })
	})
}

// printMoves prints what would happen, with a line for each finding. The findings that all
// plans share follow the table.
func printMoves(w *term.Screen, moves []*move) {
	shared := sharedFindings(moves)
	t := term.Table{Header: []string{"CLUSTER", "FROM", "TO", "MODE", "PROBLEMS"}}
	for _, m := range moves {
		own := slices.DeleteFunc(m.findings(), func(text string) bool { return slices.Contains(shared, text) })
		t.Add(m.subject(), m.From, m.To, m.Mode, strings.Join(own[:min(len(own), 1)], ""))
		for _, text := range own[min(len(own), 1):] {
			t.Add(" ", " ", " ", " ", text)
		}
	}
	printSiteServers(w, moves)
	w.Table(t)
	if len(shared) > 0 {
		w.Line("", "against each failover:")
	}
	for _, text := range shared {
		w.Line("  " + text)
	}
}

// printResults prints how each failover went, and what to type next.
func printResults(w *term.Screen, moves []*move) {
	t := term.Table{Header: []string{"CLUSTER", "TO", "RESULT", "NEXT COMMAND", "WHY"}}
	for _, m := range moves {
		t.Add(m.subject(), m.To, m.Result, m.Next, m.Why)
	}
	printSiteOutcome(w, moves)
	w.Table(t)
}

// printSiteServers prints the servers of all plans as one. It prints none if a plan lacks them, or the sum would mislead.
func printSiteServers(w *term.Screen, moves []*move) {
	var all client.ServerPlan
	seen := map[string]bool{}
	for _, m := range moves {
		if !m.options.Servers || m.err != nil {
			continue
		}
		if m.Plan == nil || m.Plan.Servers == nil {
			return
		}
		if p := m.Plan.Servers; len(p.AssumedLost) > 0 {
			all.Cluster, all.From, all.Target, all.With, all.AssumedLost = p.Cluster, p.From, p.Target, p.With, p.AssumedLost
		}
		for _, s := range m.plannedServers() {
			if !seen[s.ID] {
				all.Servers, seen[s.ID] = append(all.Servers, s), true
			}
		}
	}
	if len(all.Servers) > 0 {
		slices.SortStableFunc(all.Servers, func(a, b client.PlannedServer) int { return cmp.Compare(b.Priority, a.Priority) })
		printServerPlan(w, all)
		w.Blank()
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
	slices.SortFunc(all, func(a, b client.RunServer) int {
		return cmp.Or(strings.Compare(a.ID, b.ID), b.EndedAt.Compare(a.EndedAt))
	})
	var problems notes
	sum := client.Run{Counts: map[string]int{}}
	for _, s := range slices.CompactFunc(all, func(a, b client.RunServer) bool { return a.ID == b.ID }) {
		if sum.Counts[s.State]++; s.Problem != "" {
			problems.add(cmp.Or(s.Name, s.ID), s.State+", "+s.Problem)
		}
	}
	if len(all) > 0 {
		problems.print(w)
		w.Line("servers: "+advice.Servers(sum), "")
	}
}
