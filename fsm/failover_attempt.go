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

// begin records a new attempt. Call it and the methods below only on a copy that is not in
// the state yet: the old record shares the list.
func (f *Failover) begin(m Meta) {
	kept := f.Attempts[max(0, len(f.Attempts)-maxAttempts+1):]
	f.Attempts = append(slices.Clone(kept), Attempt{Number: f.Attempt, Executor: f.Executor, AssignedAt: m.At})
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

// end records how the current attempt has ended. It does nothing if that is known already.
func (f *Failover) end(how AttemptEnd, why *Refusal, m Meta) {
	f.editAttempt(func(a *Attempt) { a.End, a.Error, a.EndedAt = how, why.brief(), m.At })
}

// replaced records that the current attempt is over without a report of its executor.
func (f *Failover) replaced(why *Refusal, m Meta) {
	how := AttemptUnclaimed
	if f.ClaimIndex != 0 {
		how = AttemptLost
	}
	f.end(how, why, m)
}

// broken returns why a service cannot execute a failover, if that is known.
func (s *State) broken(host string) *Refusal {
	svc, ok := s.services.Get(host)
	if !ok {
		return nil
	}
	return svc.Broken()
}

// report adds a state of the member to its reports, unless it is the last one already.
func (v *Member) report() {
	if n := len(v.Reports); n < maxReports && (n == 0 || v.Reports[n-1].State != v.State) {
		v.Reports = append(slices.Clip(v.Reports), MemberReport{State: v.State, At: v.At, Error: v.Error.brief()})
	}
}

// brief returns the refusal with short facts, because a history keeps many of them.
func (r *Refusal) brief() *Refusal {
	if r == nil {
		return nil
	}
	next := new(*r)
	next.Args = slices.Clone(r.Args)
	for i, arg := range next.Args {
		next.Args[i] = short(arg)
	}
	return next
}

// short cuts a text to maxReason bytes.
func short(text string) string {
	return strings.ToValidUTF8(text[:min(len(text), maxReason)], "")
}
