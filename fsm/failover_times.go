package fsm

// PhaseTime says when a failover was in a phase.
type PhaseTime struct {
	Phase        Phase
	Began, Ended Time
}

// PhaseTimes returns the phases that an ended failover has reached, in their order. One that
// found its target in use has reached none.
func (f *Failover) PhaseTimes() (all []PhaseTime) {
	if f.Phase == Done && f.SwitchedAt == 0 {
		return nil
	}
	for _, p := range [...]PhaseTime{
		{Phase: Draining, Began: f.RequestedAt},
		{Phase: Promoting, Began: f.PromotingAt},
		{Phase: Switching, Began: f.SwitchedAt},
	} {
		if p.Began == 0 {
			continue
		}
		if len(all) > 0 {
			all[len(all)-1].Ended = p.Began
		}
		p.Ended = f.FinishedAt
		all = append(all, p)
	}
	return all
}
