package instances

import (
	"cmp"
	"fmt"
	"slices"
)

// ProjectRanker is a [Compute] whose operator lets some projects recover first.
type ProjectRanker interface {
	// PriorityProjects returns the ids of those projects, in their order.
	PriorityProjects() []string
}

// movePosition is what decides the order between the servers of different projects. Lower values move first.
type movePosition struct {
	projectRank int // the operator's choice
	turn        int // how many servers of the project precede this one
}

// sortForMove puts servers into the order in which they get capacity and move. Owners choose the priorities, so
// the projects take turns: a high priority gains a server only the first turn of its own project.
func (p *planner) sortForMove(candidates []*candidate) {
	var first []string
	if ranker, ok := p.nova.(ProjectRanker); ok {
		first = ranker.PriorityProjects()
	}
	ranks := map[string]int{} // 0 for all other projects
	for i, project := range slices.Backward(first) {
		ranks[project] = i - len(first)
	}

	slices.SortStableFunc(candidates, compareWithinProject)
	turns := map[string]int{}
	for _, c := range candidates {
		c.position = movePosition{projectRank: ranks[c.Project], turn: turns[c.Project]}
		turns[c.Project]++
	}
	slices.SortStableFunc(candidates, compareAcrossProjects)
}

// priorityWarnings names the priority projects that own no server, as when a name was given for an id.
func (p *planner) priorityWarnings() (warnings []Note) {
	ranker, ok := p.nova.(ProjectRanker)
	if !ok || len(ranker.PriorityProjects()) == 0 || p.listErr != nil {
		return nil
	}

	// A survey of some hosts lacks the other servers.
	owns := map[string]bool{}
	if p.source == fromHosts {
		if InventoryOf(p.nova).Status().Partial {
			return nil
		}
		for _, s := range RememberedServers(p.nova) {
			owns[s.Project] = true
		}
	}
	for _, s := range p.servers {
		owns[s.Project] = true
	}

	for _, project := range ranker.PriorityProjects() {
		if !owns[project] {
			problem := fmt.Sprintf("openstack.priority_projects has %.64q, which is not the project of any instance", project)
			warnings = append(warnings, newWarning(warnPriority, problem))
		}
	}
	return warnings
}

// compareWithinProject orders servers by priority. Among equals those that will run come first, and then the
// large ones, which would not fit into what the small ones leave.
func compareWithinProject(a, b *candidate) int {
	return cmp.Or(
		trueFirst(!a.isBystander, !b.isBystander), // no forecast has counted a bystander's capacity
		cmp.Compare(b.Priority, a.Priority),
		trueFirst(a.runsAfterMove(), b.runsAfterMove()),
		cmp.Compare(b.server.Flavor.MemoryMB, a.server.Flavor.MemoryMB),
		cmp.Compare(a.Name, b.Name),
	)
}

// compareAcrossProjects keeps the order within each project. A server yields to those of other projects if
// its priority is negative, or if it will be off and has no higher one.
func compareAcrossProjects(a, b *candidate) int {
	return cmp.Or(
		trueFirst(!a.isBystander, !b.isBystander),
		cmp.Compare(a.position.projectRank, b.position.projectRank),
		cmp.Compare(min(b.Priority, 0), min(a.Priority, 0)),
		trueFirst(a.Priority > 0 || a.runsAfterMove(), b.Priority > 0 || b.runsAfterMove()),
		cmp.Compare(a.position.turn, b.position.turn),
	)
}

func trueFirst(a, b bool) int {
	switch {
	case a == b:
		return 0
	case a:
		return -1
	}
	return 1
}
