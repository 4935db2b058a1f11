package fsm

import (
	"cmp"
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
	if c.Stage == AutoFenced && s.hasWriterSinceFence(c.Name) {
		return true
	}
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

// mayOutlastFence reports whether a promotion has been retried for too long, or for an unknown time.
func (st *Step) mayOutlastFence(m Meta) bool {
	return st.BegunTerm != m.Term || m.At.Sub(st.BegunAt).Abs() > autoFenceLasts
}

// returnToPolicy ends a run whose fence may be too old, and makes its cluster wait for a release again. The
// policy then checks the age of the fence, repeats the fence if necessary, and continues in a new run.
func (s *State) returnToPolicy(r *Run) {
	p, exists := s.AutoPolicy(r.Auto.Policy)
	fenceRun, _ := s.Run(p.Run)
	operatorIntervened := !exists || p.Version > r.RequestedIn || !fenceRun.mayReleaseClusters()
	if operatorIntervened {
		r.fail(refuse(ErrConflict, AutoFenceLapsed, int(autoFenceLasts.Minutes())))
		return
	}
	r.Outcome = RunSuperseded
	r.Error = refuse(ErrConflict, ReturnedToPolicy, p.Name)
	p.Pending = append(allBut(p.Pending, r.Cluster), r.Cluster)
	s.putPolicy(&p)
}

// HeldByPolicy reports whether a cluster is held after a failed promotion that its policy is going to retry.
func (s *State) HeldByPolicy(cluster string) bool {
	cl, _ := s.Cluster(cluster)
	if !cl.Held {
		return false
	}
	p, _ := s.AutoPolicyOf(cluster)
	r, _ := s.RunOfFailover(cl.Failover)
	returned := r.Error != nil && r.Error.Reason == ReturnedToPolicy
	return returned && slices.Contains(p.Pending, cluster)
}

// expireFence repeats a fence that has become too old.
func (c JudgeAuto) expireFence(s *State, p *AutoPolicy, m Meta) {
	old, _ := s.Run(p.Run)
	switch {
	case !s.has(retriesSteps):
		s.abandonLapsedFence(p, m)
	case old.awaitsRelease():
		r := old.edit()
		r.repeatFence(s.whyFenceRepeats(&old), m)
		s.putRun(r, m)
	default:
		c.reopenFenceRun(s, p, &old, m)
	}
}

// reopenFenceRun repeats the fence hooks of a released run in a new run, for a cluster that still waits.
// The policy gives up if operators have taken over all such clusters.
func (c JudgeAuto) reopenFenceRun(s *State, p *AutoPolicy, old *Run, m Meta) {
	var fences []Step
	for _, st := range old.Steps {
		if st.Kind == StepFence {
			fences = append(fences, Step{Name: st.Name, Kind: st.Kind, State: StepWaiting})
		}
	}

	for _, name := range p.Pending {
		cl, _ := s.clusters.Get(name)
		if cl.ActiveBackendID != old.From || cmp.Or(c.refuseRun(s, cl), s.admitRun(name, RunOptions{})) != nil {
			continue
		}

		r := c.clusterRequest(p, name).unfencedRun(s, cl)
		r.Auto = &RunAuto{Policy: p.Name, Clusters: old.Auto.Clusters, Checks: old.Auto.Checks}
		r.Steps = slices.Concat(fences, r.Steps)
		r.repeatFence(s.whyFenceRepeats(old), m)
		s.addRun(r, m)
		p.Run = r.ID
		return
	}

	s.abandonLapsedFence(p, m)
}

func (s *State) whyFenceRepeats(r *Run) *Refusal {
	if s.hasWriterSinceFence(r.Auto.Policy) {
		return refuse(ErrConflict, WriterSinceFence)
	}
	return refuse(ErrConflict, FenceRepeated, int(autoFenceLasts.Minutes()))
}

// repeatFence makes all fence hooks run again, once an evaluation has confirmed the outage.
func (r *Run) repeatFence(why *Refusal, m Meta) {
	r.Fenced = nil
	for i := range r.Steps {
		if st := &r.Steps[i]; st.Kind == StepFence {
			r.restartStep(st, m)
			st.Retries++
			st.SkippedBy = ""
			st.Fault = why
		}
	}
}

// revokeFenceApproval makes the next fence hook wait for a new evaluation, because the site may be back.
func (r *Run) revokeFenceApproval() {
	r.Auto = new(*r.Auto) // copies of the state share the old record
	r.Auto.Term = 0
}

func (r *Run) fenceApprovalRevoked() bool { return r.FencePending() && r.Auto.Term == 0 }
