package fsm

import (
	"slices"
	"time"
)

// The age of a fence is always the difference between two readings of one clock. That is the leader's clock
// while its term lasts. After an election it is the clock of a member, which evaluations carry along.

// MaxClockReadings bounds [AutoVerdict.Clocks].
const MaxClockReadings = defaultItems

// ClockReading is the time on one member's clock. It can only be compared with another reading of that member.
type ClockReading struct {
	Host string `cbor:"1,keyasint,omitempty"`
	At   Time   `cbor:"2,keyasint,omitempty"`
}

// FenceExpired reports whether the policy's fence is too old for a failover at the time of the evaluation.
// A fence of unknown age expires as soon as a cluster would rely on it.
func (c JudgeAuto) FenceExpired(s *State) bool { return c.fenceExpiredAt(s, c.Verdict.At) }

func (c JudgeAuto) fenceExpiredAt(s *State, now Time) bool {
	if !s.has(retriesSteps) {
		return s.FenceLapsed(c.Name, now)
	}
	p, _ := s.AutoPolicy(c.Name)
	r, _ := s.Run(p.Run)
	return c.Stage == AutoFenced && r.anyFence(func(st Step) bool {
		age := now.Sub(st.BegunAt).Abs()
		if st.BegunTerm != c.Verdict.Term {
			var known bool
			age, known = elapsedBetween(r.Auto.Clocks, c.Verdict.Clocks)
			if !known {
				return c.Release != ""
			}
		}
		return age > autoFenceLasts //mutant:fence-lasts-for-ever
	})
}

// elapsedBetween returns the longest time that any member has measured between two sets of readings.
func elapsedBetween(earlier, later []ClockReading) (longest time.Duration, known bool) {
	for _, first := range earlier {
		if i := slices.IndexFunc(later, func(r ClockReading) bool { return r.Host == first.Host }); i >= 0 {
			longest = max(longest, later[i].At.Sub(first.At).Abs())
			known = true
		}
	}
	return longest, known
}

// expireFence repeats a fence that has become too old. If its run has already continued with a failover, the
// policy gives up the clusters that still wait.
func (s *State) expireFence(p *AutoPolicy, m Meta) {
	old, _ := s.Run(p.Run)
	if !s.has(retriesSteps) || !old.awaitsRelease() {
		s.abandonLapsedFence(p, m)
		return
	}
	r := old.edit()
	r.Fenced = nil
	for i := range r.Steps {
		if st := &r.Steps[i]; st.Kind == StepFence {
			r.restartStep(st, m)
			st.Retries++
			st.SkippedBy = ""
			st.Fault = refuse(ErrConflict, FenceRepeated, int(autoFenceLasts.Minutes()))
		}
	}
	s.putRun(r, m)
}

// revokeFenceApproval makes the next fence hook wait for a new evaluation, because the site may be back.
func (r *Run) revokeFenceApproval() {
	r.Auto = new(*r.Auto) // copies of the state share the old record
	r.Auto.Term = 0
}

func (r *Run) fenceApprovalRevoked() bool { return r.FencePending() && r.Auto.Term == 0 }
