package fsm

import (
	"slices"

	"github.com/lockstep-storage/lockstep/fsm/internal/tree"
)

// A server may have volumes in several clusters. If they leave a site together, each has its own run.
// This file coordinates these runs, so that one run at a time moves a server, and no planned
// failover leaves a server with volumes at two sites.

// Reached reports whether no earlier step blocks the run's step of a kind. That is true without such a step.
func (r *Run) Reached(kind StepKind) bool {
	i := slices.IndexFunc(r.Steps, func(st Step) bool { return st.Kind == kind })
	return i < 0 || r.isUnblocked(i)
}

// Moves reports whether a member moves the run's servers, or is about to.
func (r *Run) Moves() bool {
	st := r.firstStep(StepMove)
	return st != nil && st.State.active()
}

// Shares reports whether another run may move the servers of a run, and record the results there. That
// requires that no step blocks the run's own move step, and that this step has not begun, or has failed.
func (s *State) Shares(run string) bool {
	r, _ := s.Run(run)
	move := r.firstStep(StepMove)
	moveIsIdle := move != nil && (move.State == StepWaiting || move.State == StepFailed)
	return s.has(movesTogether) && r.Outcome == "" && moveIsIdle && r.Reached(StepMove)
}

// awaitsMover reports whether the move step of a run must wait for that of another cluster's run. Only one
// member at a time may move a server, or allocate the capacity at the target.
func (s *State) awaitsMover(r *Run) bool {
	for other := range tree.Values(s.liveRuns) {
		if other.Cluster != r.Cluster && other.Moves() && r.overlaps(&other) {
			return s.has(movesTogether)
		}
	}
	return false
}

// runAwaitsAnother reports whether any step is unblocked in its own run, and waits only for another run.
func (s *State) runAwaitsAnother() bool {
	if s.liveRuns.Len() == 0 { // spares each entry the iterator
		return false
	}
	for r := range tree.Values(s.liveRuns) {
		for i := range r.Steps {
			if r.Steps[i].State == StepWaiting && r.isUnblocked(i) {
				return true
			}
		}
	}
	return false
}

// overlaps reports whether two runs leave a site together, or share a server.
func (r *Run) overlaps(other *Run) bool {
	together := slices.Contains(r.Options.With, other.Cluster) || slices.Contains(other.Options.With, r.Cluster)
	return together || r.sharesServer(other)
}

// sharesServer reports whether another run lists a server that r has not settled.
func (r *Run) sharesServer(other *Run) bool {
	return slices.ContainsFunc(r.Servers, func(v RunServer) bool {
		if v.State.Settled() {
			return false
		}
		_, inBoth := findServer(other.Servers, v.ID)
		return inBoth
	})
}

// partnerRuns returns the last runs of the clusters that a planned run must not leave behind. These clusters
// are named in [RunOptions.With], share a server with the run, and have not begun to switch.
func (s *State) partnerRuns(r *Run) (partners []Run) {
	if r.Mode != Planned || r.Failover != "" {
		return nil
	}
	for _, name := range r.Options.With {
		cl, _ := s.Cluster(name)
		_, switching := s.unfinished(name)
		stillAtSource := cl.ActiveBackendID == r.From && !switching
		other, _ := s.LastRun(name)
		if name != r.Cluster && stillAtSource && r.sharesServer(&other) {
			partners = append(partners, other)
		}
	}
	return partners
}

// stalled reports whether the run has ended, is ending, or has a failed step.
func (r *Run) stalled() bool {
	return r.State.Terminal() || r.Outcome != "" || len(r.FailedSteps()) > 0
}

// awaitsPartners reports whether a planned run must delay its failover until its partners have stopped their servers.
func (s *State) awaitsPartners(r *Run, m Meta) bool {
	// Partners begin their failovers in successive entries, because the history orders failovers by log index.
	_, entryHasFailover := s.failoverOrder.Get(m.Index)
	if entryHasFailover && s.has(movesTogether) {
		return true
	}
	isStillPreparing := func(other Run) bool { return !other.stalled() && !other.Reached(StepFailover) }
	return slices.ContainsFunc(s.partnerRuns(r), isStillPreparing)
}

// refuseWithoutPartner returns why a planned switch would leave a server with volumes at two sites.
func (s *State) refuseWithoutPartner(r *Run) error {
	for _, other := range s.partnerRuns(r) {
		if other.stalled() { //mutant:planned-switch-tears-a-server
			return refuse(ErrConflict, RunWithoutPartner, other.Cluster, other.ID)
		}
	}
	return nil
}
