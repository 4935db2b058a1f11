package preflight

import (
	"slices"

	"github.com/lockstep-storage/lockstep/fsm"
)

// ReadinessCondition is something that can stand in the way of a failover to one site, with its
// effect on each kind of failover. A zero effect leaves that kind unaffected. The effects are
// independent: Forced does not apply to a policy, and only Protection makes a target not ready.
type ReadinessCondition struct {
	Code string // the API shows it, so it never changes

	Forced, Planned Effect
	Auto            AutoEffect
	Protection      ProtectionEffect

	// find returns nil unless the condition holds. Every request and status read calls it, so it
	// must not look at every volume. It must tolerate missing evidence: see [Refuses] and [AutoEffect].
	find func(subject) error

	// The remaining fields are optional. They report a condition under a more specific name. A check
	// named here must exist: a plan's must have a finding whenever the condition holds, and a policy's
	// must call checkConditions. Otherwise that plan or policy ignores the condition.
	planCheck   string // the check of a plan that describes it; the default is "readiness"
	policyCheck string // the check of a policy that it fails; the default is "request"
	policyFault Fault  // the default is [Blocked]
	cause       Cause  // of each volume with [Unprotected]; the default is [NoFailover]
}

// Effect is what a readiness condition does to an operator's failover.
type Effect uint8

// Values of Effect, from the mildest to the most severe.
const (
	// Warns means that the failover works, and that its plan has a warning.
	Warns Effect = iota + 1

	// Stalls means that the failover cannot work now, and the status says so. The condition may end
	// at any moment, so the plan only warns and a request is not refused for it.
	Stalls

	// Refuses means that the plan fails, and that a request is refused before anything is drained.
	// The predicate may use only the evidence that [Vetoes] names.
	Refuses
)

// AutoEffect is what a readiness condition does to an auto-failover policy. A policy has the state,
// the nodes and the leases, but no measurements: its own checks probe the storage.
type AutoEffect uint8

// Values of AutoEffect.
const (
	// BlocksFence means that a policy does not begin to fence. A policy that has already begun
	// continues, because the site's instances are off.
	BlocksFence AutoEffect = iota + 1

	// BlocksPromotion means that a policy neither fences, nor fails over after a fence.
	BlocksPromotion
)

// ProtectionEffect is what a readiness condition does to the protection that a target gives. With any
// such effect, the status, metrics and webhooks do not call the target ready.
type ProtectionEffect uint8

// Values of ProtectionEffect.
const (
	// Degraded means that the measurement of each volume decides whether that volume is protected.
	Degraded ProtectionEffect = iota + 1

	// Unprotected means that no volume counts as protected by the target.
	Unprotected
)

// ReadinessConditions returns all conditions, in the order in which they are reported.
func ReadinessConditions() []ReadinessCondition { return slices.Clone(readinessConditions) }

// EffectOn returns the condition's effect on an operator's failover in a mode.
func (c ReadinessCondition) EffectOn(mode fsm.Mode) Effect {
	if mode == fsm.Planned {
		return c.Planned
	}
	return c.Forced
}

// Inconclusive reports whether the condition only says that information is missing.
func (c ReadinessCondition) Inconclusive() bool { return c.cause.Doubtful() }

// Problem is a readiness condition that holds now. The zero value means that there is no problem.
type Problem struct {
	ReadinessCondition

	Err error // the reason, for package explain
}

// Problems are in the order of [ReadinessConditions]. They are the finding of the check "readiness".
type Problems []Problem

func (all Problems) warns() bool     { return len(all) > 0 }
func (Problems) fingerprint() string { return "" }

// first returns the first problem that matches, or the zero value.
func (all Problems) first(matches func(Problem) bool) Problem {
	if i := slices.IndexFunc(all, matches); i >= 0 {
		return all[i]
	}
	return Problem{}
}

// blocking returns the first problem with which a failover in a mode cannot work.
func (all Problems) blocking(mode fsm.Mode) Problem {
	return all.first(func(p Problem) bool { return p.EffectOn(mode) >= Stalls })
}

// notReady returns the first problem with which a target does not fully protect its cluster.
func (all Problems) notReady() Problem {
	return all.first(func(p Problem) bool { return p.Protection >= Degraded })
}

// subject is everything that a readiness condition or a check may look at.
type subject struct {
	Request
	Evidence

	state  *fsm.State
	ownRun string // the open run of the policy that asks, if any
}

func (s subject) cluster() fsm.Cluster {
	cl, _ := s.state.Cluster(s.Cluster)
	return cl
}

// problems returns the readiness conditions that hold. No other code calls their predicates.
func (s subject) problems() Problems {
	var found Problems
	for _, condition := range readinessConditions {
		if err := condition.find(s); err != nil {
			found = append(found, Problem{ReadinessCondition: condition, Err: err})
		}
	}
	return found
}

// Blocker is the reason of a readiness condition that has no further facts. People see its text,
// unless package explain has a longer sentence for it.
type Blocker string

// The blockers that callers can test for with [errors.Is].
const (
	ErrInUse          Blocker = "in use"
	ErrNoLeader       Blocker = "no leader"
	ErrNoLiveMember   Blocker = "no live member"
	ErrStuckMember    Blocker = "stuck member"
	ErrStale          Blocker = "stale measurement"
	ErrNotFollowing   Blocker = "not following"
	ErrBrokenReplicas Blocker = "broken replicas"
	ErrAhead          Blocker = "storage ahead"
	ErrHeld           Blocker = "held"
	ErrSwitched       Blocker = "switched by hand"
	ErrTargetFull     Blocker = "target full"
	ErrSourceFull     Blocker = "active site full"
)

// Error implements the error interface.
func (b Blocker) Error() string { return string(b) }
