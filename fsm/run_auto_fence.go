package fsm

import (
	"cmp"
	"slices"
	"time"
)

// An automatic failover fences first. The run of the policy's first cluster does that for all. The leader then
// releases one cluster after the other, and each has an ordinary forced failover.

const (
	// VerdictLasts is how long after a verdict its fence may begin.
	VerdictLasts = 15 * time.Second
	// autoFenceLasts is how long after the start of a fence a failover may rely on it. Later, an operator may have
	// powered the hosts on again.
	autoFenceLasts = 30 * time.Minute
)

// RunAuto is the evidence on which a policy has opened a run.
type RunAuto struct {
	Policy   string      `cbor:"1,keyasint,omitempty" json:"policy"`
	Clusters []string    `cbor:"2,keyasint,omitempty" json:"clusters"`
	Checks   []AutoCheck `cbor:"3,keyasint,omitempty" json:"checks"`
	Term     uint64      `cbor:"4,keyasint,omitempty" json:"term"`
	JudgedAt Time        `cbor:"5,keyasint,omitempty" json:"judged_at"`
	Released bool        `cbor:"6,keyasint,omitempty" json:"released"` // the site is fenced, and the leader has judged again
}

// AutoStage is how far a policy is with its run.
type AutoStage string

// The stages.
const (
	AutoIdle    AutoStage = ""
	AutoOpened  AutoStage = "opened"  // nothing has happened yet
	AutoFencing AutoStage = "fencing" // servers may be off
	AutoFenced  AutoStage = "fenced"
)

// AutoStage returns that of a policy.
func (s *State) AutoStage(name string) AutoStage {
	p, _ := s.AutoPolicy(name)
	switch r, ok := s.Run(p.Run); {
	case !ok || r.Auto == nil || len(p.Pending) == 0 || r.Outcome != "" && !r.Auto.Released || r.CancelledBy != "":
		return AutoIdle
	case !r.anyFence(func(st Step) bool { return !st.State.passed() }): //mutant:promoted-before-the-fence
		return AutoFenced
	case r.anyFence(func(st Step) bool { return st.began() != 0 || st.State == StepFailed }):
		return AutoFencing
	}
	return AutoOpened
}

func (r *Run) anyFence(is func(Step) bool) bool {
	return slices.ContainsFunc(r.Steps, func(st Step) bool { return st.Kind == StepFence && is(st) })
}

// began returns when a member last began a step or an operator skipped it, or 0.
func (st *Step) began() (last Time) {
	if st.State == StepSkipped {
		return st.ChangedAt
	}
	for _, a := range st.Attempts {
		last = max(last, a.ClaimedAt)
	}
	return last
}

// FenceLapsed reports whether a fence of a policy is too old for a failover.
func (s *State) FenceLapsed(name string, now Time) bool {
	p, _ := s.AutoPolicy(name)
	r, _ := s.Run(p.Run)
	return r.anyFence(func(st Step) bool { return st.State.passed() && now.Sub(st.began()) > autoFenceLasts }) //mutant:fence-lasts-for-ever
}

// Fences returns the fence steps of a cluster.
func (s *State) Fences(cluster string) []Step { return s.programs(cluster, StepFence) }

// awaitsRelease reports whether only the fences of a run may work.
func (r *Run) awaitsRelease() bool { return r.Auto != nil && !r.Auto.Released }

// FenceInDoubt reports whether a fence is about to begin on the leader's word alone. That includes the repetition of
// one that has failed or was interrupted, because it may have done nothing.
func (r *Run) FenceInDoubt() bool {
	return r.awaitsRelease() && r.anyFence(func(st Step) bool { return st.State == StepDue || st.State == StepAssigned }) &&
		!r.anyFence(func(st Step) bool { return st.State.passed() })
}

// awaitsVerdict reports whether the present leader must judge before a fence begins. An entry can commit long
// after it was proposed.
func (r *Run) awaitsVerdict(m Meta) bool {
	return r.FenceInDoubt() && (m.Term != r.Auto.Term || m.At.Sub(r.Auto.JudgedAt).Abs() > VerdictLasts) //mutant:fence-on-an-old-verdict
}

func (c JudgeAuto) evidence(p *AutoPolicy) *RunAuto {
	return &RunAuto{Policy: p.Name, Clusters: p.Terms.Clusters, Checks: c.Verdict.Checks, Term: c.Verdict.Term, JudgedAt: c.Verdict.At}
}

// open begins the run with the fence, and disarms the policy.
func (c JudgeAuto) open(s *State, p *AutoPolicy, m Meta) error {
	fences := s.Fences(p.Terms.Clusters[0])
	if p.Terms.Mode != AutoOn || p.Disarmed || len(fences) == 0 {
		return overtaken()
	}
	r, err := c.runOf(s, p, p.Terms.Clusters[0])
	if err != nil {
		return err
	}
	r.Auto, r.Steps = c.evidence(p), slices.Concat(fences, r.Steps)
	s.addRun(r, m)
	p.Run, p.Pending = r.ID, p.Terms.Clusters
	p.Disarmed = true //mutant:policy-acts-twice
	return nil
}

// runOf returns the run of one cluster, without a fence.
func (c JudgeAuto) runOf(s *State, p *AutoPolicy, cluster string) (*Run, error) {
	request := p.Request(cluster)
	request.ID, request.Contact = c.ID, c.Verdict.Contact(slices.Index(p.Terms.Clusters, cluster))
	cl, _ := s.clusters.Get(cluster)
	if err := cmp.Or(s.refuseRun(c.ID, cl), request.admit(s, cl), s.admitRun(cluster, RunOptions{})); err != nil {
		return nil, err
	}
	o := request.Run
	return request.run(s, cl, slices.Concat([]Step{builtIn(StepFailover)}, o.steps(StepList), s.programs(cluster, StepAfter), o.steps(StepMove, StepEnable))), nil
}

// withdraw cancels a run that has done nothing, so its policy has not acted.
func (s *State) withdraw(p *AutoPolicy, why string, m Meta) {
	r, _ := s.Run(p.Run)
	s.abandonRun(r, RunCancelled, refuse(ErrConflict, AutoWithdrawn, p.Name, why), m)
	p.Pending, p.Disarmed = nil, false
}

// release lets the failover of a cluster begin.
func (c JudgeAuto) release(s *State, p *AutoPolicy, m Meta) error {
	first, _ := s.Run(p.Run)
	switch cl, _ := s.Cluster(c.Release); {
	case s.FenceLapsed(p.Name, m.At):
		if p.Pending = nil; first.awaitsRelease() {
			s.abandonRun(first, RunFailed, refuse(ErrConflict, AutoFenceLapsed, int(autoFenceLasts.Minutes())), m)
		}
	case !slices.Contains(p.Pending, c.Release):
	case cl.Name == first.Cluster:
		if last := c.Verdict.Contact(0); last.At > first.Contact.At { // the site was back while the run had stopped
			first.Contact = last
		}
		s.letGo(&first, *first.Auto, m)
		s.putRun(&first, m)
	case cl.ActiveBackendID == first.From: // or an operator has moved it
		r, err := c.runOf(s, p, cl.Name)
		if err != nil {
			return err
		}
		r.Fenced = first.Fenced
		s.letGo(r, *first.Auto, m)
		s.addRun(r, m)
	}
	p.Pending = allBut(p.Pending, c.Release)
	return nil
}

func (s *State) letGo(r *Run, evidence RunAuto, m Meta) {
	evidence.Released = true
	r.Auto, r.AskedTerm = &evidence, s.requestTerm(m)
	s.cutDrill(r.Cluster, RunSuperseded, refuse(ErrConflict, DrillTakenOver, r.ID), m)
}
