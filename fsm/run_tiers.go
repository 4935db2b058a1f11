package fsm

import (
	"slices"

	"github.com/lockstep-storage/lockstep/fsm/internal/tree"
)

// A project can group its instances into tiers, so that one instance waits for the recovery of others; see
// [RunServer.AwaitsTier]. Such a wait keeps the run's move step open. It must not delay other projects, so the
// cluster can be enabled, and failed instances can be retried, while only tier waits are left.

// mayEnableDuringMove reports whether the run has finished all its servers, except those that wait for a tier.
func (s *State) mayEnableDuringMove(r *Run) bool {
	isDue := func(v RunServer) bool { return !v.State.Terminal() && !v.AwaitsTier }
	return s.onlyTiersDelayMove(r) && !slices.ContainsFunc(r.Servers, isDue)
}

// mayRetryDuringMove reports whether the run has servers to retry, and only tier waits keep it from stopping.
func (s *State) mayRetryDuringMove(r *Run) bool {
	return r.State == RunRunning && r.Outcome == "" && r.Count(ServerBlocked, ServerFailed) > 0 && s.onlyTiersDelayMove(r)
}

// onlyTiersDelayMove reports whether only tier waits delay the end of a run's move. The move of another
// run counts if that run moves the servers of this one.
func (s *State) onlyTiersDelayMove(r *Run) bool {
	if r.firstStep(StepMove) == nil || !r.Reached(StepMove) {
		return false
	}
	for mover := range tree.Values(s.liveRuns) {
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
	endsWait := old.AwaitsTier && !v.AwaitsTier
	if v.State == ServerMoving && (old.State != ServerMoving || endsWait) && s.has(timesMoves) {
		v.MovingAt = m.At
	}
}
