package fsm

import "github.com/lockstep-storage/lockstep/fsm/internal/tree"

// A drill that cannot clean up, as at a lost site, stays open beside the drills of other sites. A
// clean-up removes the copies of every drill, so the open drills of a cluster take turns.

// OpenDrills returns the drills of a cluster that have not ended, the oldest first. Each has another
// target, and all but the last only clean up.
func (s *State) OpenDrills(cluster string) (open []Run) {
	for r := range tree.Values(s.liveRuns) {
		if r.Cluster == cluster && r.Drill != nil {
			open = append(open, r)
		}
	}
	return open
}

// OpenDrill returns the last of [State.OpenDrills].
func (s *State) OpenDrill(cluster string) (Run, bool) {
	if open := s.OpenDrills(cluster); len(open) > 0 {
		return open[len(open)-1], true
	}
	return Run{}, false
}

// refuseConcurrentDrill returns an error if an open drill keeps a new one from a site.
func (s *State) refuseConcurrentDrill(cluster, target string) error {
	for _, r := range s.OpenDrills(cluster) {
		if r.Target == target || r.CleanUpError() == nil || !s.has(drillsEachVolume) {
			return r.conflictError()
		}
	}
	return nil
}

// awaitsOtherDrill reports whether a step of a drill must not get a member, because of another drill.
func (s *State) awaitsOtherDrill(r *Run, st *Step) bool {
	if r.Drill == nil || st.State != StepDue {
		return false
	}
	for _, other := range s.OpenDrills(r.Cluster) {
		if other.ID != r.ID && other.firstStep(StepClean).State != StepDue { //mutant:clean-up-beside-another-drill
			return true
		}
	}
	return false
}
