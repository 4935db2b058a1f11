package fsm

import "slices"

// Reached reports whether no earlier step holds up the run's step of a kind. That is true without such a step.
func (r *Run) Reached(kind StepKind) bool {
	i := slices.IndexFunc(r.Steps, func(st Step) bool { return st.Kind == kind })
	return i < 0 || r.inTurn(i)
}

// Moves reports whether a member moves the run's servers, or is about to.
func (r *Run) Moves() bool {
	st := r.step(StepMove)
	return st != nil && st.State.active()
}

// Shares reports whether another run may move the servers of this one, and record that in it:
// nothing stands before its own move, but that has not begun, or has failed.
func (s *State) Shares(run string) bool {
	r, _ := s.Run(run)
	st := r.step(StepMove)
	return s.has(movesTogether) && r.Outcome == "" && st != nil && (st.State == StepWaiting || st.State == StepFailed) && r.Reached(StepMove)
}

// awaitsMover reports whether a run must leave its servers to that of another cluster for now. So
// one member at a time moves a server, and gives out the room at the target of a site.
func (s *State) awaitsMover(r *Run) bool {
	for other := range values(s.liveRuns) {
		if other.Cluster != r.Cluster && other.Moves() && r.overlaps(&other) {
			return s.has(movesTogether)
		}
	}
	return false
}

func (r *Run) overlaps(other *Run) bool {
	return slices.Contains(r.Options.With, other.Cluster) || slices.Contains(other.Options.With, r.Cluster) ||
		slices.ContainsFunc(r.Servers, func(v RunServer) bool { _, both := other.Server(v.ID); return both })
}
