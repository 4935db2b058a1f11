package sim

import (
	"errors"
	"slices"

	"github.com/lockstep-storage/lockstep/fsm"
)

// runsKeepTheirOrder checks each step that an entry begins.
func (o *oracle) runsKeepTheirOrder(s *step) {
	for r := range s.after.Runs(0) {
		old, _ := s.before.Run(r.ID)
		if r.State != old.State && r.Drill != nil {
			o.stats.Add("drill: "+string(r.State), 1)
		} else if r.State != old.State {
			o.stats.Add("run: "+string(r.State), 1)
		}
		for i, st := range r.Steps {
			begun := st.State == fsm.StepRunning || st.Kind == fsm.StepEnable && st.State == fsm.StepDone
			if begun && (i >= len(old.Steps) || old.Steps[i].State != st.State) {
				o.inTurn(s, &r, i)
			}
		}
	}
}

func (o *oracle) inTurn(s *step, r *fsm.Run, i int) {
	st := r.Steps[i]
	o.stats.Add("step: "+string(st.Kind), 1)
	if st.Tries > 1 {
		o.stats.Add("step: repeated", 1)
	}
	if last, ok := s.after.Recovered(); ok && r.RequestedIn < last.Index && st.Kind != fsm.StepClean {
		o.violate("runs: entry %d begins %s of run %s, which is older than a restore", s.index, st.Name, r.ID)
	}
	f, _ := s.after.Failover(r.ID)
	late := st.Kind == fsm.StepAfter || st.Kind == fsm.StepMove || st.Kind == fsm.StepEnable
	if late && r.Kind == fsm.RunFailover && f.Phase != fsm.Done || st.Kind == fsm.StepStart && f.Phase == fsm.Done {
		o.violate("runs: entry %d begins %s of run %s, whose failover is %q", s.index, st.Name, r.ID, f.Phase)
	}
	for _, earlier := range r.Steps[:i] {
		if !mayPass(r.Mode, st.Kind, &earlier) {
			o.violate("runs: entry %d begins %s of run %s while %s is %s", s.index, st.Name, r.ID, earlier.Name, earlier.State)
		}
	}
}

// mayPass reports whether a step may begin, as far as an earlier one is concerned.
func mayPass(mode fsm.Mode, kind fsm.StepKind, earlier *fsm.Step) bool {
	beside := [][2]fsm.StepKind{
		{fsm.StepFailover, fsm.StepFence}, {fsm.StepFailover, fsm.StepList}, {fsm.StepFence, fsm.StepList}, {fsm.StepList, fsm.StepAfter},
	}
	switch {
	case mode == fsm.Forced && slices.Contains(beside, [2]fsm.StepKind{earlier.Kind, kind}):
		return true
	case kind == fsm.StepStart, kind.OfDrill():
		return earlier.State != fsm.StepRunning
	case earlier.State == fsm.StepFailed:
		return earlier.Kind == fsm.StepFence || earlier.Kind == fsm.StepMove
	}
	return earlier.State == fsm.StepDone || earlier.State == fsm.StepSkipped
}

// forcedWaitsForNoStep checks that a forced failover to another site begins in the entry of its
// request, whatever run is open.
func (o *oracle) forcedWaitsForNoStep(s *step) {
	c, is := s.cmd.(fsm.RequestFailover)
	if cl, _ := s.before.Cluster(c.Cluster); !is || s.repeats || c.Mode != fsm.Forced || c.Target == cl.ActiveBackendID {
		return
	}
	why, refused := errors.AsType[*fsm.Refusal](s.refused)
	if _, begun := s.after.Failover(c.ID); s.refused == nil && !begun || refused && (why.Reason == fsm.RunOpen || why.Reason == fsm.DrillOpen) {
		o.violate("runs: the forced failover of entry %d waits for a run: %v", s.index, s.refused)
	}
}
