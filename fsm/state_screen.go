package fsm

import "slices"

// screened is a command with a rule that format 2 added.
type screened interface{ screen(*State) error }

// Screen returns an error if the leader must not append a command. Until their format is finalized,
// it checks some rules of formats 2, 4 and 7: if [State.Apply] did, replicas of an earlier release would
// differ. Afterwards it leaves them to Apply, which remembers each refusal for a repeat.
func (s *State) Screen(cmd Command) error {
	if c, ok := cmd.(SetAutopilot); ok { // its mistakes do not depend on the state
		_, err := c.over(s.autopilot)
		return err
	}
	if c, ok := cmd.(guarded); ok && !s.has(guardsVolumes) {
		if err := c.guard(s); err != nil {
			return err
		}
	}
	if c, ok := cmd.(RequestFailover); ok && !s.has(asksAboutWriters) && !s.isRepeat(c) {
		if err := c.checkWriters(s, c.MeansToStop); err != nil {
			return err
		}
	}
	if c, ok := cmd.(screened); ok && s.format == 1 { //mutant:refusal-not-remembered
		return c.screen(s)
	}
	return nil
}

// isRepeat reports whether the state has the failover or the run of a request.
func (s *State) isRepeat(c RequestFailover) bool {
	_, isFailover := s.failovers.Get(c.ID)
	_, isRun := s.runs.Get(c.ID)
	return isFailover || isRun
}

// Screened reports whether [State.Screen] refuses requests of users for this reason, which may pass.
func (r *Refusal) Screened() bool {
	if slices.Contains(guardReasons(), r.Reason) || r.Reason == ClientsAttached {
		return true
	}
	return slices.Contains([]Reason{VolumeTypeNotFound, VolumeTypeChanged, VolumeTypeInUse, VolumeStatusInvalid, GroupUnsupported}, r.Reason) //mutant:screened-refusal-is-final
}
