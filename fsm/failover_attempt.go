package fsm

import (
	"slices"
	"strings"
)

// AttemptEnd is how an attempt of a failover has ended.
type AttemptEnd string

// The ends of an attempt. An attempt under way has an empty one.
const (
	AttemptSwitched  AttemptEnd = "switched"  // the target is promoted, and the switch committed
	AttemptRefused   AttemptEnd = "refused"   // the driver refused, and promoted nothing
	AttemptNotBegun  AttemptEnd = "not-begun" // the driver changed nothing, so another member took its turn
	AttemptUnknown   AttemptEnd = "unknown"   // the driver's call ended, and may have promoted something
	AttemptUnclaimed AttemptEnd = "unclaimed" // the executor did not claim in time
	AttemptLost      AttemptEnd = "lost"      // the executor claimed, and did not report
)

// Attempt records one assignment of a failover to an executor. People read it afterwards,
// and no rule depends on it.
type Attempt struct {
	Number     uint64     `cbor:"1,keyasint" json:"number"`
	Executor   string     `cbor:"2,keyasint" json:"executor"`
	AssignedAt Time       `cbor:"3,keyasint,omitempty" json:"assigned_at,omitempty"`
	ClaimedAt  Time       `cbor:"4,keyasint,omitempty" json:"claimed_at,omitempty"`  // first claim; 0 before it
	ClaimIndex uint64     `cbor:"5,keyasint,omitempty" json:"claim_index,omitempty"` // log index of the latest claim
	EndedAt    Time       `cbor:"6,keyasint,omitempty" json:"ended_at,omitempty"`
	End        AttemptEnd `cbor:"7,keyasint,omitempty" json:"end,omitempty"`
	Error      *Refusal   `cbor:"8,keyasint,omitempty" json:"error,omitempty"` // why it ended so, if that is known
}

// MemberReport is one change of a member's state during a failover.
type MemberReport struct {
	State MemberState `cbor:"1,keyasint" json:"state"`
	At    Time        `cbor:"2,keyasint,omitempty" json:"at,omitempty"`
	Error *Refusal    `cbor:"3,keyasint,omitempty" json:"error,omitempty"`
}

// A failover keeps its last attempts, and the first reports of each member. A member whose
// driver repeats an error has one report of it.
const (
	maxAttempts = 32
	maxReports  = 8
)

// beginAttempt starts the next attempt, unclaimed. Call it and the methods below only on a copy
// that is not in the state yet.
func (f *Failover) beginAttempt(executor string, m Meta) {
	f.Attempt++
	f.Executor = executor
	f.StepAt = m.At
	f.ClaimIndex = 0
	f.Ended = false
	f.LeaseLost = false
	f.ProgressClaims = 0

	// The stored record shares the history, so append to a clone.
	kept := f.Attempts[max(0, len(f.Attempts)-maxAttempts+1):]
	f.Attempts = append(slices.Clone(kept), Attempt{Number: f.Attempt, Executor: executor, AssignedAt: m.At})
}

// editAttempt changes the record of the current attempt, unless that has ended.
func (f *Failover) editAttempt(edit func(*Attempt)) {
	last := len(f.Attempts) - 1
	if last < 0 || f.Attempts[last].End != "" {
		return
	}
	f.Attempts = slices.Clone(f.Attempts)
	edit(&f.Attempts[last])
}

// endAttempt records how the current attempt has ended. It does nothing if that is known already.
func (f *Failover) endAttempt(how AttemptEnd, why *Refusal, m Meta) {
	f.editAttempt(func(a *Attempt) {
		a.End = how
		a.Error = why.truncated()
		a.EndedAt = m.At
	})
}

// endUnreportedAttempt records that the current attempt is over without a report of its executor.
func (f *Failover) endUnreportedAttempt(why *Refusal, m Meta) {
	how := AttemptUnclaimed
	if f.ClaimIndex != 0 {
		how = AttemptLost
	}
	f.endAttempt(how, why, m)
}

// driverProblem returns why a service cannot execute a failover, if that is known.
func (s *State) driverProblem(host string) *Refusal {
	svc, ok := s.services.Get(host)
	if !ok {
		return nil
	}
	return svc.Broken()
}

// appendReport adds a state of the member to its reports, unless it is the last one already.
func (v *Member) appendReport() {
	n := len(v.Reports)
	changed := n == 0 || v.Reports[n-1].State != v.State
	if changed && n < maxReports {
		v.Reports = append(slices.Clip(v.Reports), MemberReport{State: v.State, At: v.At, Error: v.Error.truncated()})
	}
}

// truncated returns a copy with shortened arguments, because a history keeps many refusals.
func (r *Refusal) truncated() *Refusal {
	if r == nil {
		return nil
	}
	next := new(*r)
	next.Args = slices.Clone(r.Args)
	for i, arg := range next.Args {
		next.Args[i] = truncateReason(arg)
	}
	return next
}

// truncateReason cuts a text to maxReason bytes.
func truncateReason(text string) string {
	return strings.ToValidUTF8(text[:min(len(text), maxReason)], "")
}
