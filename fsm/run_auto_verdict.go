package fsm

import "slices"

// AutoState sums up the checks of a policy.
type AutoState string

// The states. The last four are about a silent site.
const (
	AutoReady    AutoState = "ready"
	AutoUnready  AutoState = "unready" // it could not act if the site were lost now
	AutoPaused   AutoState = "paused"
	AutoDisarmed AutoState = "disarmed"
	AutoWaiting  AutoState = "waiting" // its patience has not ended
	AutoRefused  AutoState = "refused"
	AutoDue      AutoState = "due" // it would act, and may only advise
	AutoActing   AutoState = "acting"
)

// AutoCheck is the result of one check. It is kept in words, because it is evidence of what the leader knew.
type AutoCheck struct {
	Name    string `cbor:"1,keyasint,omitempty" json:"name"`
	Passed  bool   `cbor:"2,keyasint,omitempty" json:"passed"`
	Message string `cbor:"3,keyasint,omitempty" json:"message" chars:"1024"`
}

// AutoVerdict is what the leader has found about a policy.
type AutoVerdict struct {
	State    AutoState   `cbor:"1,keyasint,omitempty"`
	Checks   []AutoCheck `cbor:"2,keyasint,omitempty"`
	Contacts []Contact   `cbor:"3,keyasint,omitempty" items:"256"` // of each cluster; they outlast the member that knew them
	Version  uint64      `cbor:"4,keyasint,omitempty"`             // of the policy
	Term     uint64      `cbor:"5,keyasint,omitempty"`
	At       Time        `cbor:"6,keyasint,omitempty"` // on the leader's clock
}

// Like reports whether two verdicts differ only in their figures and their leader.
func (v *AutoVerdict) Like(other *AutoVerdict) bool {
	return v.State == other.State && v.Version == other.Version &&
		slices.EqualFunc(v.Checks, other.Checks, func(a, b AutoCheck) bool { return a.Name == b.Name && a.Passed == b.Passed })
}

// Objection returns the message of the first check that has failed, or "".
func (v *AutoVerdict) Objection() string {
	for _, c := range v.Checks {
		if !c.Passed && (v.State != AutoUnready || !c.Triggers()) {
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
	return slices.ContainsFunc(v.Checks, func(c AutoCheck) bool { return c.Name == check && !c.Passed })
}

func (v *AutoVerdict) silent() bool {
	return slices.ContainsFunc(v.Checks, func(c AutoCheck) bool { return c.Triggers() && c.Passed })
}

// Triggers reports whether the check looks for the loss of the site, and so does not pass on a good day.
func (c AutoCheck) Triggers() bool { return c.Name == "silent" || c.Name == "received" }

// Contact returns that of the policy's cluster at a position.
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

// maxVerdicts bounds [AutoPolicy.History].
const maxVerdicts = 32

// JudgeAuto records the leader's verdict. With [AutoActing] it opens the policy's run, or renews the right to begin
// its fence. Any other verdict withdraws a run whose fence has not begun.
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
	p, ok := s.AutoPolicy(c.Name)
	if !ok || c.Verdict.Version != p.Version || c.Verdict.Term != m.Term || c.Stage != s.AutoStage(c.Name) { //mutant:verdict-about-another-policy
		return overtaken()
	}
	if err := c.act(s, &p, m); err != nil {
		return err
	}
	if v := c.Verdict; !v.Like(&p.Verdict) {
		s.addEvent(Event{Kind: KindAuto, What: string(v.State), Cluster: p.Terms.Clusters[0], Auto: &AutoEvent{p.Name, p.Terms, v.Checks}}, m)
		if v.State != p.Verdict.State && (v.State == AutoRefused || v.State == AutoDue || v.State == AutoActing) {
			v.Contacts = nil
			p.History = slices.Concat([]AutoVerdict{v}, p.History[:min(len(p.History), maxVerdicts-1)])
		}
	}
	p.Verdict = c.Verdict
	s.putPolicy(&p)
	return nil
}

func (c JudgeAuto) act(s *State, p *AutoPolicy, m Meta) error {
	switch acts := c.Verdict.State == AutoActing; {
	case c.Stage == AutoFenced, c.Stage == AutoFencing && s.FenceLapsed(p.Name, m.At):
		return c.release(s, p, m)
	case c.Stage == AutoOpened && !acts:
		s.withdraw(p, c.Verdict.Objection(), m)
	case !acts:
	case c.Epochs != s.AutoEpochs(p.Name):
		return overtaken()
	case c.Stage != AutoIdle:
		r, _ := s.Run(p.Run)
		if r.FenceInDoubt() && c.Verdict.silent() {
			r.Auto = new(*r.Auto)
			r.Auto.Term, r.Auto.JudgedAt = c.Verdict.Term, c.Verdict.At
			s.putRun(&r, m)
		}
	default:
		return c.open(s, p, m)
	}
	return nil
}
