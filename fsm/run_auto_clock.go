package fsm

import (
	"cmp"
	"slices"
	"time"
)

// minClockOffset is the smallest difference between two leaders' clocks that is corrected. A smaller one
// may only be the delay of a member's report.
const minClockOffset = 10 * time.Second

// OnClockOf returns the policy with its pause and its contacts converted to the clock of a later
// evaluation, which another leader may have made. The members' clock readings relate the two clocks.
func (p *AutoPolicy) OnClockOf(later *AutoVerdict) *AutoPolicy {
	offset := p.Verdict.clockOffset(later)
	if offset.Abs() < minClockOffset { //mutant:policy-compares-two-clocks
		return p
	}
	converted := *p

	// A pause that is newer than the last evaluation is taken to be from the current leader.
	if p.Verdict.Version == p.Version && p.PausedUntil != 0 {
		converted.PausedUntil = p.PausedUntil.add(offset)
	}
	converted.Verdict.Contacts = slices.Clone(p.Verdict.Contacts)
	for i, contact := range p.Verdict.Contacts {
		if contact.At != 0 {
			converted.Verdict.Contacts[i].At = contact.At.add(offset)
		}
	}
	return &converted
}

// clockOffset returns how far the clock of a later leader is ahead of this evaluation's, or 0 if that is
// unknown. A member's clock may have been set in between, so the smallest result counts.
func (v *AutoVerdict) clockOffset(later *AutoVerdict) time.Duration {
	var offsets []time.Duration
	for _, reading := range v.Clocks {
		if elapsed, known := elapsedBetween([]ClockReading{reading}, later.Clocks); known {
			offsets = append(offsets, later.At.Sub(v.At)-elapsed)
		}
	}
	if v.Term == later.Term || len(offsets) == 0 {
		return 0
	}
	return slices.MinFunc(offsets, func(a, b time.Duration) int { return cmp.Compare(a.Abs(), b.Abs()) })
}
