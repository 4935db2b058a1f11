package fsm

import "slices"

// An owner can let a server wait for others of the project, see [RunServer.AwaitsTier]. That keeps the move
// step open, but it must not keep the other projects from their cluster.

// mayEnableDuringMove reports whether only such waits delay the end of a run's move. The move of another
// run counts if that run moves the servers of this one.
func (s *State) mayEnableDuringMove(r *Run) bool {
	if r.firstStep(StepMove) == nil || !r.Reached(StepMove) {
		return false
	}
	for mover := range values(s.liveRuns) {
		movesForRun := mover.ID == r.ID || slices.Contains(mover.Options.With, r.Cluster)
		if movesForRun && mover.Moves() && mover.onlyAwaitsTiers() {
			return true
		}
	}
	return false
}

// onlyAwaitsTiers reports whether the run has unfinished servers, and all of them wait for their tier.
func (r *Run) onlyAwaitsTiers() (waits bool) {
	for i := range r.Servers {
		switch v := &r.Servers[i]; {
		case v.State.Terminal():
		case v.AwaitsTier:
			waits = true
		default:
			return false
		}
	}
	return waits
}

// noteMoveStart sets [RunServer.MovingAt] of a reported record.
func (s *State) noteMoveStart(v, old *RunServer, m Meta) {
	v.MovingAt = old.MovingAt
	if v.State == ServerMoving && old.State != ServerMoving && s.has(timesMoves) {
		v.MovingAt = m.At
	}
}
