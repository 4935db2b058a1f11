package preflight

import (
	"fmt"
	"slices"

	"github.com/lockstep-storage/lockstep/fsm"
)

// Steps tells whether members can run the steps around a failover. It only warns: an operator can
// skip a program, and nothing may keep a forced failover from starting.
type Steps struct {
	Names   []string // in their order
	Unable  []string // no member that is up can run them
	Missing []string // members that lack the program of a step in their configuration
	Fenced  []string // compute hosts whose guards would destroy guests
}

func (f Steps) warns() bool         { return len(f.Unable)+len(f.Missing)+len(f.Fenced) > 0 }
func (f Steps) fingerprint() string { return fmt.Sprint(f.Names, f.Unable) }

func (s subject) checkSteps() Finding {
	if !s.opensRun {
		return nil
	}

	var found Steps
	for _, st := range s.state.PlannedSteps(s.RequestFailover) {
		able := st.Kind == fsm.StepFailover || st.Kind == fsm.StepEnable
		for svc := range s.state.Members(s.Cluster) {
			if s.Live[svc.Host] && svc.Offer.Runs(&st) {
				able = true
			}
			if slices.ContainsFunc(svc.Offer.Steps, func(o fsm.StepOffer) bool { return o.Describes(&st) && o.Missing }) {
				found.Missing = append(found.Missing, svc.Host)
			}
		}

		found.Names = append(found.Names, st.Name)
		if !able {
			found.Unable = append(found.Unable, st.Name)
		}
	}

	if slices.Contains(found.Names, fsm.GuardFence) {
		for _, writer := range s.state.GuardCoverage([]string{s.Cluster}, s.cluster().ActiveBackendID).Writers {
			found.Fenced = append(found.Fenced, writer.Host)
		}
	}

	slices.Sort(found.Missing)
	found.Missing = slices.Compact(found.Missing)
	return found
}
