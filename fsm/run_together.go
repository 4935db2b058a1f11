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

// runAwaitsAnother reports whether a step is in turn, and has not begun because of another run.
func (s *State) runAwaitsAnother() bool {
	if s.liveRuns.Len() == 0 { // spares each entry the iterator
		return false
	}
	for r := range values(s.liveRuns) {
		for i := range r.Steps {
			if r.Steps[i].State == StepWaiting && r.inTurn(i) {
				return true
			}
		}
	}
	return false
}

func (r *Run) overlaps(other *Run) bool {
	return slices.Contains(r.Options.With, other.Cluster) || slices.Contains(other.Options.With, r.Cluster) || r.sharesServer(other)
}

// sharesServer reports whether another run lists a server that r has not settled.
func (r *Run) sharesServer(other *Run) bool {
	return slices.ContainsFunc(r.Servers, func(v RunServer) bool { _, both := other.Server(v.ID); return both && !v.State.Settled() })
}

// partners returns the last runs of the clusters that a planned run must not leave behind: they were
// to come along, share a server with it, and have not begun to switch.
func (s *State) partners(r *Run) (all []Run) {
	if r.Mode != Planned || r.Failover != "" {
		return nil
	}
	for _, name := range r.Options.With {
		cl, _ := s.Cluster(name)
		_, switching := s.unfinished(name)
		if other, _ := s.LastRun(name); name != r.Cluster && cl.ActiveBackendID == r.From && !switching && r.sharesServer(&other) {
			all = append(all, other)
		}
	}
	return all
}

func (r *Run) stalled() bool {
	return r.State.Terminal() || r.Outcome != "" || len(r.FailedSteps()) > 0
}

// awaitsPartners reports whether a planned run must wait with its switch until others have stopped
// their servers. They then switch in successive entries, because the history orders failovers by their index.
func (s *State) awaitsPartners(r *Run, m Meta) bool {
	_, taken := s.failoverOrder.Get(m.Index)
	return taken && s.has(movesTogether) ||
		slices.ContainsFunc(s.partners(r), func(other Run) bool { return !other.stalled() && !other.Reached(StepFailover) })
}

// refuseAlone returns why a planned switch would leave a server with volumes at two sites.
func (s *State) refuseAlone(r *Run) error {
	for _, other := range s.partners(r) {
		if other.stalled() { //mutant:planned-switch-tears-a-server
			return refuse(ErrConflict, RunWithoutPartner, other.Cluster, other.ID)
		}
	}
	return nil
}
