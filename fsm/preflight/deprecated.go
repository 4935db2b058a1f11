package preflight

import (
	"time"

	"github.com/lockstep-storage/lockstep/fsm"
)

// Obstacle is the former name of [Blocker].
//
// Deprecated: Use [Blocker].
type Obstacle = Blocker

// Ruling is the former name of [CheckResult].
//
// Deprecated: Use [CheckResult].
type Ruling = CheckResult

// Pledge is the former name of [Compliance].
//
// Deprecated: Use [Compliance].
type Pledge = Compliance

// FewHeard is the former name of [NoQuorum].
//
// Deprecated: Use [NoQuorum].
const FewHeard = NoQuorum

// Answers is the former name of [SiteResponds].
//
// Deprecated: Use [SiteResponds].
const Answers = SiteResponds

// Unasked is the former name of [ProbedTooBriefly].
//
// Deprecated: Use [ProbedTooBriefly].
const Unasked = ProbedTooBriefly

// NoTestimony is the former name of [NoHeartbeatSupport].
//
// Deprecated: Use [NoHeartbeatSupport].
const NoTestimony = NoHeartbeatSupport

// Impatient is the former name of [TimeoutTooShort].
//
// Deprecated: Use [TimeoutTooShort].
const Impatient = TimeoutTooShort

// NoPulse is the former name of [NoHeartbeat].
//
// Deprecated: Use [NoHeartbeat].
const NoPulse = NoHeartbeat

// Receives is the former name of [HeartbeatRecent].
//
// Deprecated: Use [HeartbeatRecent].
const Receives = HeartbeatRecent

// Judge is the former name of [NewPlan].
//
// Deprecated: Use [NewPlan].
func Judge(state *fsm.State, r Request, e Evidence) Plan {
	return NewPlan(state, r, e)
}

// JudgeReach is the former name of [CheckReach].
//
// Deprecated: Use [CheckReach].
func JudgeReach(closes, target string, answers []Answer) error {
	return CheckReach(closes, target, answers)
}

// Pledges is the former name of [CheckCompliance].
//
// Deprecated: Use [CheckCompliance].
func Pledges(state *fsm.State, cl *fsm.Cluster, e Evidence) []Compliance {
	return CheckCompliance(state, cl, e)
}

// Vouched is the former name of [TracksCompliance].
//
// Deprecated: Use [TracksCompliance].
func Vouched(state *fsm.State, cluster string) bool {
	return TracksCompliance(state, cluster)
}

// Unfit is the former name of [ArmingFailures].
//
// Deprecated: Use [ArmingFailures].
func Unfit(state *fsm.State, p *fsm.AutoPolicy, h *Hearing) []CheckResult {
	return ArmingFailures(state, p, h.inputs())
}

// Decide is the former name of [EvaluatePolicy].
//
// Deprecated: Use [EvaluatePolicy].
func Decide(private *fsm.State, p *fsm.AutoPolicy, h *Hearing) Decision {
	e := EvaluatePolicy(private, p, h.inputs())
	return Decision{State: e.State, Rulings: e.Results, Contacts: e.Contacts, Release: e.Release, HandOver: e.BetterLeader}
}

// Decision has the former field names of [Evaluation].
//
// Deprecated: Use [Evaluation].
type Decision struct {
	State    fsm.AutoState
	Rulings  []CheckResult
	Contacts []fsm.Contact
	Release  string
	HandOver string
}

// Testimony has the former field names of [ProbeReport].
//
// Deprecated: Use [ProbeReport].
type Testimony struct {
	Host      string        `json:"host"`
	Cluster   string        `json:"cluster"`
	SiteEpoch uint64        `json:"site_epoch"`
	Target    string        `json:"target"`
	Age       time.Duration `json:"age"`
	Via       string        `json:"-"`

	Answered time.Duration `json:"answered"`
	Silent   time.Duration `json:"silent"`
	Synced   time.Duration `json:"synced"`

	Reaches bool          `json:"reaches"`
	Pulse   string        `json:"pulse"`
	Still   time.Duration `json:"still"`
	Every   time.Duration `json:"every"`

	HostsLeft bool `json:"hosts_left"`
}

// Hearing has the former field names of [PolicyInputs].
//
// Deprecated: Use [PolicyInputs].
type Hearing struct {
	Now   time.Time
	Nodes []Node
	Live  map[string]bool
	Said  []Testimony
}

func (h *Hearing) inputs() *PolicyInputs {
	in := &PolicyInputs{Now: h.Now, Nodes: h.Nodes, Live: h.Live}
	for _, t := range h.Said {
		in.Reports = append(in.Reports, ProbeReport{
			Host:              t.Host,
			Cluster:           t.Cluster,
			SiteEpoch:         t.SiteEpoch,
			Target:            t.Target,
			Age:               t.Age,
			Via:               t.Via,
			ResponseAge:       t.Answered,
			UnreachableFor:    t.Silent,
			RecoveryPointAge:  t.Synced,
			TargetReachable:   t.Reaches,
			Heartbeat:         t.Pulse,
			HeartbeatAge:      t.Still,
			HeartbeatInterval: t.Every,
			HasComputeHost:    t.HostsLeft,
		})
	}
	return in
}
