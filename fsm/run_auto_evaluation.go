package fsm

import "slices"

// AutoState sums up the checks of a policy.
type AutoState string

// The states. The last four are about an unreachable site.
const (
	AutoReady    AutoState = "ready"
	AutoUnready  AutoState = "unready" // it could not act if the site were lost now
	AutoPaused   AutoState = "paused"
	AutoDisarmed AutoState = "disarmed"
	AutoWaiting  AutoState = "waiting" // the detection timeout has not passed
	AutoRefused  AutoState = "refused" // the timeout has passed, but a check fails
	AutoDue      AutoState = "due"     // it would act, and may only advise
	AutoActing   AutoState = "acting"  // it fences, or fails over
)

// AutoCheck is the result of one check. It is kept in words, as a record of what the leader knew.
type AutoCheck struct {
	Name    string `cbor:"1,keyasint,omitempty" json:"name"`
	Passed  bool   `cbor:"2,keyasint,omitempty" json:"passed"`
	Message string `cbor:"3,keyasint,omitempty" json:"message" chars:"1024"`

	// Unchecked means that the check cannot be made, and an operator has waived it. It has neither passed nor failed.
	Unchecked bool `cbor:"4,keyasint,omitempty" json:"unchecked,omitempty" since:"5"`
}

func (c AutoCheck) failed() bool { return !c.Passed && !c.Unchecked }

func (c AutoCheck) hasSameResult(other AutoCheck) bool {
	return c.Name == other.Name && c.Passed == other.Passed && c.Unchecked == other.Unchecked
}

// AutoVerdict is the result of one evaluation of a policy by the leader.
type AutoVerdict struct {
	State    AutoState   `cbor:"1,keyasint,omitempty"`
	Checks   []AutoCheck `cbor:"2,keyasint,omitempty"`
	Contacts []Contact   `cbor:"3,keyasint,omitempty" items:"256"` // of each cluster; they outlast the member that knew them
	Version  uint64      `cbor:"4,keyasint,omitempty"`             // of the policy
	Term     uint64      `cbor:"5,keyasint,omitempty"`
	At       Time        `cbor:"6,keyasint,omitempty"` // on the leader's clock

	// Clocks tell the same moment on the clocks of some members.
	Clocks []ClockReading `cbor:"12,keyasint,omitempty" json:",omitempty" since:"5"`
}

// Like reports whether two evaluations differ only in their figures and their leader.
func (v *AutoVerdict) Like(other *AutoVerdict) bool {
	return v.State == other.State && v.Version == other.Version &&
		slices.EqualFunc(v.Checks, other.Checks, AutoCheck.hasSameResult)
}

// FirstFailure returns the message of the first check that has failed, or "". For an unready
// policy it skips the checks that fail only because the site works.
func (v *AutoVerdict) FirstFailure() string {
	for _, c := range v.Checks {
		if c.failed() && (v.State != AutoUnready || !c.Triggers()) {
			return c.Message
		}
	}
	return ""
}

// StoppedAtFence reports whether the fence of the policy's run needs an operator. That check comes first only once
// the fence has begun.
func (v *AutoVerdict) StoppedAtFence() bool {
	return len(v.Checks) > 0 && v.Checks[0].Name == "fence" && !v.Checks[0].Passed
}

// Fails reports whether a check was made, and has not passed.
func (v *AutoVerdict) Fails(check string) bool {
	return slices.ContainsFunc(v.Checks, func(c AutoCheck) bool { return c.Name == check && c.failed() })
}

// confirmsOutage reports whether the evaluation has looked for the loss of the site, and found it.
func (v *AutoVerdict) confirmsOutage() bool {
	return slices.ContainsFunc(v.Checks, func(c AutoCheck) bool { return c.Triggers() && c.Passed })
}

// Triggers reports whether the check looks for the loss of the site, and so fails while the site works.
func (c AutoCheck) Triggers() bool { return c.Name == "silent" || c.Name == "received" }

// Contact returns the last contact of the cluster at an index of [AutoTerms.Clusters].
func (v *AutoVerdict) Contact(i int) Contact {
	if i < 0 || i >= len(v.Contacts) {
		return Contact{}
	}
	return v.Contacts[i]
}

// AutoEvent is what an event says about a policy.
type AutoEvent struct {
	Name   string      `cbor:"1,keyasint,omitempty"`
	Terms  AutoTerms   `cbor:"2,keyasint,omitzero"`
	Checks []AutoCheck `cbor:"3,keyasint,omitempty"`
}

// maxAutoHistory bounds [AutoPolicy.History].
const maxAutoHistory = 32

// JudgeAuto commits the leader's evaluation of a policy, which package preflight makes. What else it
// does depends on the policy's stage:
//
//	stage         with AutoActing                with any other state
//	AutoIdle      open the run, and disarm       nothing
//	AutoOpened    renew the fence's approval     cancel the run, and rearm
//	AutoFencing   renew the approval to retry    nothing, so the approval expires
//	AutoFenced    release the named cluster      release the named cluster
//
// A fence that is too old releases no cluster. See [JudgeAuto.FenceExpired].
type JudgeAuto struct {
	Name    string      `cbor:"1,keyasint,omitempty"`
	Verdict AutoVerdict `cbor:"2,keyasint,omitzero"`
	Stage   AutoStage   `cbor:"3,keyasint,omitempty"` // as the leader saw it
	Epochs  uint64      `cbor:"4,keyasint,omitempty"` // see [State.AutoEpochs]
	ID      string      `cbor:"5,keyasint,omitempty"` // for a new run
	Release string      `cbor:"6,keyasint,omitempty"` // with [AutoFenced]: a cluster whose failover begins now
}

// AutoEpochs returns a number that grows with the epoch of each of a policy's clusters.
func (s *State) AutoEpochs(name string) (sum uint64) {
	p, _ := s.AutoPolicy(name)
	for _, cluster := range p.Terms.Clusters {
		cl, _ := s.Cluster(cluster)
		sum += cl.Epoch
	}
	return sum
}

func (c JudgeAuto) apply(s *State, m Meta) error {
	p, exists := s.AutoPolicy(c.Name)
	outdated := c.Verdict.Version != p.Version || c.Verdict.Term != m.Term || c.Stage != s.AutoStage(c.Name)
	if !exists || outdated { //mutant:verdict-about-another-policy
		return overtaken()
	}
	if err := c.takeAction(s, &p, m); err != nil {
		return err
	}
	if !c.Verdict.Like(&p.Verdict) {
		c.recordChange(s, &p, m)
	}
	p.PausedUntil = p.OnClockOf(&c.Verdict).PausedUntil
	p.Verdict = c.Verdict
	s.putPolicy(&p)
	return nil
}

func (c JudgeAuto) takeAction(s *State, p *AutoPolicy, m Meta) error {
	acting := c.Verdict.State == AutoActing
	fenceBegun := c.Stage == AutoFencing || c.Stage == AutoFenced
	switch {
	case fenceBegun && c.fenceExpiredAt(s, m.At):
		c.expireFence(s, p, m)
	case c.Stage == AutoFenced:
		return c.releaseCluster(s, p, m)
	case c.Stage == AutoOpened && !acting:
		s.cancelFenceRun(p, c.Verdict.FirstFailure(), m)
	case !acting:
		// The evaluation is only recorded.
	case c.Epochs != s.AutoEpochs(p.Name):
		return overtaken() // a cluster has failed over since the evaluation
	case c.Stage == AutoIdle:
		return c.openFenceRun(s, p, m)
	default:
		c.renewFenceApproval(s, p, m)
	}
	return nil
}

// recordChange emits the event for a changed evaluation. The history keeps each decision about an outage.
func (c JudgeAuto) recordChange(s *State, p *AutoPolicy, m Meta) {
	result := c.Verdict
	s.addEvent(Event{
		Kind:    KindAuto,
		What:    string(result.State),
		Cluster: p.Terms.Clusters[0],
		Auto:    &AutoEvent{Name: p.Name, Terms: p.Terms, Checks: result.Checks},
	}, m)

	decidesOutage := result.State == AutoRefused || result.State == AutoDue || result.State == AutoActing
	if decidesOutage && result.State != p.Verdict.State {
		result.Contacts = nil
		result.Clocks = nil
		kept := p.History[:min(len(p.History), maxAutoHistory-1)]
		p.History = slices.Concat([]AutoVerdict{result}, kept)
	}
}
