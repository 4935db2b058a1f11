package fsm

import "math/bits"

// What happened in a run. Its other events are named after each [RunState].
const (
	EventStepDone    = "step_done"
	EventStepFailed  = "step_failed"
	EventStepSkipped = "step_skipped"
	EventStepWaiting = "step_waiting" // a running step waits for a fault to end
)

// RunEvent is what an event says about a run. It counts servers and does not list them, because
// a large run would push all other events out of the state.
type RunEvent struct {
	Run      Run   `cbor:"1,keyasint,omitempty"` // as it was, without its lists
	Step     *Step `cbor:"2,keyasint,omitempty"` // the step that has ended, if any, with only its last attempt
	Servers  int   `cbor:"3,keyasint,omitempty"`
	Followed int   `cbor:"4,keyasint,omitempty"`
	Failed   int   `cbor:"5,keyasint,omitempty"` // includes those that are blocked; of a drill: its volumes that have failed
}

// recordRunEvents records the steps that have ended, and a new state of the run. The watchers of the
// cluster see both.
func (s *State) recordRunEvents(r *Run, m Meta) {
	old, _ := s.Run(r.ID)
	for i, st := range r.Steps {
		var before Step
		if i < len(old.Steps) {
			before = old.Steps[i]
		}
		if what := st.eventSince(&before); what != "" {
			st.Attempts = st.Attempts[max(len(st.Attempts)-1, 0):]
			s.addRunEvent(r, what, &st, m)
		}
	}
	if old.State != r.State {
		s.addRunEvent(r, string(r.State), nil, m)
	}
}

// eventSince returns the event for a change of the step, or "".
func (st *Step) eventSince(before *Step) string {
	ended := st.State == StepDone || st.State == StepFailed || st.State == StepSkipped
	retriesIsPowerOfTwo := bits.OnesCount64(st.Retries) == 1
	switch {
	case st.inBackoff() && !retriesIsPowerOfTwo: // endless retries must not displace other events
		return ""
	case ended && st.State != before.State:
		return "step_" + string(st.State)
	case st.Fault != nil && before.Fault == nil:
		return EventStepWaiting
	}
	return ""
}

func (s *State) addRunEvent(r *Run, what string, st *Step, m Meta) {
	e := &RunEvent{
		Run:      r.withoutLists(),
		Step:     st,
		Servers:  len(r.Servers),
		Followed: r.Count(ServerFollowed),
		Failed:   r.Count(ServerFailed, ServerBlocked),
	}
	kind := KindRun
	if d := r.Drill; d != nil {
		kind = KindDrill
		e.Run.Drill = &Drill{Asked: d.Asked, Scheduled: d.Scheduled, Chosen: d.Chosen}
		e.Failed = len(d.Failed())
	}
	s.addEvent(Event{Kind: kind, What: what, Cluster: r.Cluster, Run: e}, m)
	s.touchCluster(r.Cluster, m)
}

// withoutLists returns a copy of the run that is small enough for an event.
func (r *Run) withoutLists() Run {
	short := *r
	short.Steps = nil
	short.Servers = nil
	short.Fenced = nil
	short.Options.LostHosts = nil
	short.Options.Leave = nil
	short.Options.With = nil
	short.Auto = nil
	return short
}
