package fsm

import (
	"slices"

	"github.com/lockstep-storage/lockstep/fsm/internal/tree"
)

// moveTable holds what an import needs until it is opened.
type moveTable struct {
	backends tree.Map[string, *Backend]     // by cluster
	checks   tree.Map[string, *ImportCheck] // by cluster
	findings tree.Map[string, *Finding]     // volume id/snapshot id
}

func (t *moveTable) copyFrom(s *State) {
	t.backends = tree.Copy(s.backends)
	t.checks = tree.Copy(s.checks)
	t.findings = tree.Copy(s.findings)
}

func (t *moveTable) sections(*State) []section {
	return []section{
		sectionOf(33, t.backends, func(b *Backend) { t.backends.Set(b.Cluster, b) }),
		sectionOf(34, t.checks, func(c *ImportCheck) { t.checks.Set(c.Cluster, c) }),
		sectionOf(35, t.findings, func(f *Finding) { t.findings.Set(f.key(), f) }),
	}
}

// enterMovePhase begins a phase. Every cluster counts as changed, so that its watchers look again.
func (s *State) enterMovePhase(phase MovePhase, by string, m Meta) {
	what := string(phase)
	if phase == "" {
		what = EventServing
	}
	for _, cl := range slices.Collect(tree.Values(s.clusters)) {
		s.putCluster(&cl, m)
		if phase != s.move.Phase {
			s.addEvent(Event{Kind: KindCluster, What: what, Cluster: cl.Name}, m)
		}
	}
	s.move.Phase = phase
	s.move.By = by
	s.move.At = m.At
	s.move.Index = m.Index
}
