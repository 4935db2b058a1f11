package raftnode

import (
	"fmt"
	"math"
	"time"
)

// LeaseTiming sets how long members may serve without hearing from the leader, and how
// long the leader waits before it treats a member as gone. Nodes may have different
// settings: a leader waits longer for a member whose leases outlast its own grace.
type LeaseTiming struct {
	Duration   time.Duration `yaml:"duration"`    // L: length of a lease, counted from before the request
	Kill       time.Duration `yaml:"kill"`        // K: time from a lease's end until all its calls have ended
	Grace      time.Duration `yaml:"grace"`       // G: time from a grant until the member counts as gone
	ClockError float64       `yaml:"clock_error"` // rho: largest rate error of a clock, as a fraction
	Lateness   time.Duration `yaml:"lateness"`    // q: how late a timer may fire
}

// DefaultLeaseTiming returns timings that are safe for clocks with a rate error of up to
// 0.001.
func DefaultLeaseTiming() LeaseTiming {
	return LeaseTiming{
		Duration: 2200 * time.Millisecond, Kill: 500 * time.Millisecond, Grace: 2850 * time.Millisecond,
		ClockError: 0.001, Lateness: 100 * time.Millisecond,
	}
}

// maxClockError is the largest accepted rate error. Every real clock is far better.
const maxClockError = 0.1

// Span returns the longest time that calls may run under a lease, counted from the
// request on a perfect clock. It is (L+K)/(1-rho), because the member's clock may be
// slow.
func (t LeaseTiming) Span() time.Duration {
	return time.Duration(math.Ceil(float64(t.Duration+t.Kill) / (1 - t.ClockError)))
}

// LeastGrace returns how long a leader must wait on its own clock, which may be fast,
// until a span is certainly over. It is span (1+rho) + q/(1-rho).
//
// The grace must be at least the LeastGrace of [LeaseTiming.Span]. That is the inequality
// on which every lease relies: G(1-rho) >= (L+K)(1+rho)+q.
func (t LeaseTiming) LeastGrace(span time.Duration) time.Duration {
	return time.Duration(math.Ceil(float64(span)*(1+t.ClockError) + float64(t.Lateness)/(1-t.ClockError)))
}

// graceFor returns how long a leader waits for a member whose leases have a span.
func (t LeaseTiming) graceFor(span time.Duration) time.Duration {
	return max(t.Grace, t.LeastGrace(span))
}

func (t LeaseTiming) validate() error {
	if t.Duration <= 0 || t.Kill < 0 || t.Lateness < 0 {
		return fmt.Errorf("lease: duration %v must be positive, kill %v and lateness %v must not be negative", t.Duration, t.Kill, t.Lateness)
	}
	if !(t.ClockError >= 0 && t.ClockError <= maxClockError) {
		return fmt.Errorf("lease: clock_error %v must be between 0 and %v", t.ClockError, maxClockError)
	}
	if least := t.LeastGrace(t.Span()); t.Grace < least { //mutant:inequality-not-checked
		return fmt.Errorf("lease: grace %v is too short: a member may serve for %v (duration + kill, with clock_error and lateness)", t.Grace, least)
	}
	return nil
}
