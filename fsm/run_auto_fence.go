package fsm

import (
	"cmp"
	"errors"
	"slices"
	"time"
)

// An automatic failover fences first. The run of the policy's first cluster does that for all clusters.
// The leader then releases one cluster after the other, and each has an ordinary forced failover.
//
// preflight/policy.go decides when to fence, and [JudgeAuto] commits that approval. A member runs a
// fence hook only after its [ClaimStep], which is refused while the run awaits a new approval.

const (
	// FenceApprovalTTL is how long after the leader's evaluation a fence may begin.
	FenceApprovalTTL = 15 * time.Second

	// autoFenceLasts is how long after the start of a fence a failover may rely on it. Later, an operator may have
	// powered the hosts on again.
	autoFenceLasts = 30 * time.Minute
)

// RunAuto records why a policy has opened a run. Term and JudgedAt belong to the last evaluation that
// has approved its fence.
type RunAuto struct {
	Policy   string      `cbor:"1,keyasint,omitempty" json:"policy"`
	Clusters []string    `cbor:"2,keyasint,omitempty" json:"clusters"`
	Checks   []AutoCheck `cbor:"3,keyasint,omitempty" json:"checks"`
	Term     uint64      `cbor:"4,keyasint,omitempty" json:"term"`
	JudgedAt Time        `cbor:"5,keyasint,omitempty" json:"judged_at"`
	Released bool        `cbor:"6,keyasint,omitempty" json:"released"` // the site is fenced, and the leader has let the failover begin

	// Clocks are from the last evaluation before any fence hook had succeeded, so no hook is older.
	Clocks []ClockReading `cbor:"12,keyasint,omitempty" json:"-" since:"5"`
}

// AutoStage is how far a policy is with its run.
type AutoStage string

// The stages.
const (
	AutoIdle    AutoStage = ""        // no cluster waits for a fence or a release
	AutoOpened  AutoStage = "opened"  // the run exists, and no fence hook has begun
	AutoFencing AutoStage = "fencing" // a fence hook has begun, so instances may be off
	AutoFenced  AutoStage = "fenced"  // each fence hook has succeeded, or an operator has skipped it
)

// AutoStage returns the stage of a policy.
func (s *State) AutoStage(name string) AutoStage {
	p, _ := s.AutoPolicy(name)
	r, _ := s.Run(p.Run)
	switch {
	case len(p.Pending) == 0, !r.mayReleaseClusters():
		return AutoIdle
	case !r.anyFence(func(st Step) bool { return !st.State.passed() }): //mutant:promoted-before-the-fence
		return AutoFenced
	case r.anyFence(func(st Step) bool { return st.lastBegunAt() != 0 || st.State == StepFailed || st.Retries > 0 }):
		return AutoFencing
	}
	return AutoOpened
}

// mayReleaseClusters reports whether a policy can continue on the basis of this run's fence.
func (r *Run) mayReleaseClusters() bool {
	endedBeforeRelease := r.Outcome != "" && r.awaitsRelease()
	return r.Auto != nil && !endedBeforeRelease && r.CancelledBy == ""
}

func (r *Run) anyFence(matches func(Step) bool) bool {
	return slices.ContainsFunc(r.Steps, func(st Step) bool { return st.Kind == StepFence && matches(st) })
}

// lastBegunAt returns when a member last began a step or an operator skipped it, or 0.
func (st *Step) lastBegunAt() Time {
	if st.State == StepSkipped {
		return st.ChangedAt
	}
	var last Time
	for _, a := range st.Attempts {
		last = max(last, a.ClaimedAt)
	}
	return last
}

// FenceLapsed reports whether a fence of a policy is too old for a failover, by the rule of log format 4,
// which trusts the clocks of all leaders. Use [JudgeAuto.FenceExpired].
func (s *State) FenceLapsed(name string, now Time) bool {
	p, _ := s.AutoPolicy(name)
	r, _ := s.Run(p.Run)
	return r.anyFence(func(st Step) bool {
		return st.State.passed() && now.Sub(st.lastBegunAt()) > autoFenceLasts
	})
}

// Fences returns the fence hooks of a cluster.
func (s *State) Fences(cluster string) []Step { return s.hookSteps(cluster, StepFence) }

// awaitsRelease reports whether a policy's run is still limited to its fence steps.
func (r *Run) awaitsRelease() bool { return r.Auto != nil && !r.Auto.Released }

// FencePending reports whether a policy's fence is about to begin, while no instance is known to be off.
// That includes every repetition of a hook, because the site may have become healthy since the last attempt.
func (r *Run) FencePending() bool {
	if !r.awaitsRelease() {
		return false
	}
	return r.anyFence(func(st Step) bool {
		aboutToBegin := st.State == StepDue || st.State == StepAssigned || (st.inBackoff() && r.needsStep(&st))
		repeated := st.Retries > 0 || st.BegunTerm != 0
		return aboutToBegin && (repeated || !r.partlyFenced())
	})
}

func (r *Run) partlyFenced() bool { return r.anyFence(func(st Step) bool { return st.State.passed() }) }

// awaitsFenceApproval reports whether the current leader must evaluate the policy again before a fence
// begins. An entry can commit long after it was proposed, when the site is back.
func (r *Run) awaitsFenceApproval(m Meta) bool {
	if !r.FencePending() {
		return false
	}
	expired := m.At.Sub(r.Auto.JudgedAt).Abs() > FenceApprovalTTL
	return expired || m.Term != r.Auto.Term //mutant:fence-on-an-old-verdict
}

// renewFenceApproval lets a pending fence begin within another [FenceApprovalTTL].
func (c JudgeAuto) renewFenceApproval(s *State, p *AutoPolicy, m Meta) {
	r, _ := s.Run(p.Run)
	if !r.FencePending() || !c.Verdict.confirmsOutage() {
		return
	}
	r.Auto = new(*r.Auto) // copies of the state share the old record
	r.Auto.Term = c.Verdict.Term
	r.Auto.JudgedAt = c.Verdict.At
	if !r.partlyFenced() {
		r.Auto.Clocks = c.Verdict.Clocks
	}
	s.putRun(&r, m)
}

// openFenceRun opens the run of the policy's first cluster with the fence, and disarms the policy.
func (c JudgeAuto) openFenceRun(s *State, p *AutoPolicy, m Meta) error {
	fences := s.fenceSteps(p.Terms.Clusters...)
	if p.Terms.Mode != AutoOn || p.Disarmed || len(fences) == 0 {
		return overtaken()
	}
	if _, opposed := s.OpposingFence(p); opposed && s.has(fencesOneSite) { //mutant:both-sites-fenced
		return overtaken()
	}

	r, err := c.newClusterRun(s, p, p.Terms.Clusters[0])
	if err != nil {
		return err
	}
	r.Auto = &RunAuto{
		Policy:   p.Name,
		Clusters: p.Terms.Clusters,
		Checks:   c.Verdict.Checks,
		Term:     c.Verdict.Term,
		JudgedAt: c.Verdict.At,
		Clocks:   c.Verdict.Clocks,
	}
	r.Steps = slices.Concat(fences, r.Steps)
	s.addRun(r, m)

	p.Run = r.ID
	p.Pending = p.Terms.Clusters
	p.Disarmed = true //mutant:policy-acts-twice
	return nil
}

// newClusterRun returns the run of one cluster, without a fence.
func (c JudgeAuto) newClusterRun(s *State, p *AutoPolicy, cluster string) (*Run, error) {
	request := c.clusterRequest(p, cluster)
	cl, _ := s.clusters.Get(cluster)
	if err := cmp.Or(c.refuseRun(s, cl), request.admit(s, cl), s.admitRun(cluster, RunOptions{})); err != nil {
		return nil, err
	}
	return request.unfencedRun(s, cl), nil
}

func (c JudgeAuto) clusterRequest(p *AutoPolicy, cluster string) RequestFailover {
	request := p.Request(cluster)
	request.ID = c.ID
	request.Contact = c.Verdict.Contact(slices.Index(p.Terms.Clusters, cluster))
	return request
}

// refuseRun is like [State.refuseRun], but lets a policy end the hold that its own promotion has caused.
func (c JudgeAuto) refuseRun(s *State, cl *Cluster) error {
	err := s.refuseRun(c.ID, cl)
	if errors.Is(err, ErrHeld) && s.HeldByPolicy(cl.Name) {
		return nil
	}
	return err
}

func (c RequestFailover) unfencedRun(s *State, cl *Cluster) *Run {
	return c.newRun(s, cl, slices.Concat(
		[]Step{builtInStep(StepFailover)},
		c.Run.requestedSteps(StepList),
		s.hookSteps(cl.Name, StepAfter),
		c.Run.requestedSteps(StepMove, StepEnable),
	))
}

// cancelFenceRun cancels a run whose fence has not begun. The policy has not acted, so it is armed again.
func (s *State) cancelFenceRun(p *AutoPolicy, why string, m Meta) {
	r, _ := s.Run(p.Run)
	s.abandonRun(r, RunCancelled, refuse(ErrConflict, AutoWithdrawn, p.Name, why), m)
	p.Pending = nil
	p.Disarmed = false
}

// abandonLapsedFence gives up the clusters that still wait after a fence has become too old.
func (s *State) abandonLapsedFence(p *AutoPolicy, m Meta) {
	p.Pending = nil
	if r, _ := s.Run(p.Run); r.awaitsRelease() {
		s.abandonRun(r, RunFailed, refuse(ErrConflict, AutoFenceLapsed, int(autoFenceLasts.Minutes())), m)
	}
}

// releaseCluster lets the failover of one pending cluster begin.
func (c JudgeAuto) releaseCluster(s *State, p *AutoPolicy, m Meta) error {
	if !slices.Contains(p.Pending, c.Release) {
		return nil
	}

	fenceRun, _ := s.Run(p.Run)
	cl, _ := s.Cluster(c.Release)
	switch {
	case cl.Name == fenceRun.Cluster && fenceRun.awaitsRelease():
		// This cluster has its run already. The site may have been back while that run was stopped.
		last := c.clusterRequest(p, cl.Name).Contact
		if last.At > fenceRun.Contact.At {
			fenceRun.Contact = last
		}
		s.markReleased(&fenceRun, *fenceRun.Auto, m)
		s.putRun(&fenceRun, m)
	case cl.ActiveBackendID == fenceRun.From:
		// Any other cluster gets a run that relies on the same fence, unless an operator has moved it.
		r, err := c.newClusterRun(s, p, cl.Name)
		if err != nil {
			return err
		}
		r.Fenced = fenceRun.Fenced
		s.markReleased(r, *fenceRun.Auto, m)
		s.addRun(r, m)
	}

	p.Pending = allBut(p.Pending, c.Release)
	return nil
}

// markReleased lets a run continue past the fence. The failover takes precedence over a drill.
func (s *State) markReleased(r *Run, auto RunAuto, m Meta) {
	auto.Released = true
	r.Auto = &auto
	r.AskedTerm = s.requestTerm(m)
	s.interruptDrill(r.Cluster, RunSuperseded, refuse(ErrConflict, DrillTakenOver, r.ID), m)
}
