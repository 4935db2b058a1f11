package failover

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/lockstep-storage/lockstep/api/client"
	"github.com/lockstep-storage/lockstep/api/client/advice"
	"github.com/lockstep-storage/lockstep/cmd/internal/cli/term"
)

// joinMoves tells the run of each cluster about the others, so that their servers move together.
func joinMoves(moves []*move) {
	for _, m := range moves {
		for _, other := range moves {
			if m.options.Servers && other != m && other.err == nil {
				m.options.With = append(m.options.With, other.Cluster)
			}
		}
	}
}

func (m *move) plannedServers() []client.PlannedServer {
	if m.Plan == nil || m.Plan.Servers == nil {
		return nil
	}
	return m.Plan.Servers.Servers
}

// vetoMoves refuses a planned failover in which only some clusters of a server would switch.
func vetoMoves(moves []*move) error {
	going := map[string]*move{} // by server
	for _, m := range moves {
		for _, s := range m.plannedServers() {
			if m.Plan.Possible && m.Mode == client.Planned && s.Outlook != client.ServerLeft {
				going[s.ID] = m
			}
		}
	}
	for _, m := range moves {
		all := m.plannedServers()
		if i := slices.IndexFunc(all, func(s client.PlannedServer) bool { return going[s.ID] != nil }); i >= 0 && !m.Plan.Possible {
			return term.Exit(term.ExitRefused, fmt.Errorf("nothing was stopped: server %q uses %s, and also %s, whose failover would be refused: mend what the table names",
				cmp.Or(all[i].Name, all[i].ID), going[all[i].ID].Cluster, m.Cluster))
		}
	}
	return nil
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
