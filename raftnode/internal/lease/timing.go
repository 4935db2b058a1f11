package lease

import (
	"fmt"
	"math"
	"time"
)

// Timing is raftnode.LeaseTiming, which describes the fields.
type Timing struct {
	Duration, Kill, Grace time.Duration // L, K and G
	ClockError            float64       // rho
	Lateness              time.Duration // q
}

// MaxClockError is the largest accepted rate error. Every real clock is far better.
const MaxClockError = 0.1

// Span returns the longest time that calls may run under a lease, counted from the
// request on a perfect clock. It is (L+K)/(1-rho), because the member's clock may be
// slow.
func (t Timing) Span() time.Duration {
	return time.Duration(math.Ceil(float64(t.Duration+t.Kill) / (1 - t.ClockError)))
}

// LeastGrace returns how long a leader must wait on its own clock, which may be fast,
// until a span is certainly over. It is span (1+rho) + q/(1-rho).
//
// The grace must be at least the LeastGrace of [Timing.Span]. That is the inequality
// on which every lease relies: G(1-rho) >= (L+K)(1+rho)+q.
func (t Timing) LeastGrace(span time.Duration) time.Duration {
	return time.Duration(math.Ceil(float64(span)*(1+t.ClockError) + float64(t.Lateness)/(1-t.ClockError)))
}

// graceFor returns how long a leader waits for a member whose leases have a span.
func (t Timing) graceFor(span time.Duration) time.Duration {
	return max(t.Grace, t.LeastGrace(span))
}

// newLeaderGrace returns how long a new leader lets members ask or report before it counts them as gone.
func (t Timing) newLeaderGrace() time.Duration { return min(t.Grace/3, 2*time.Second) }

// StuckReportGrace returns how long after its lease a reachable member may report a stuck driver.
func (t Timing) StuckReportGrace() time.Duration { return min(t.Grace, t.Kill+3*time.Second) }

// RenewInterval returns the time between two requests of a holder. The rest of the lease has to outlast
// a stall and an election.
func (t Timing) RenewInterval() time.Duration { return min(t.Duration/5, time.Second) }

// Shortened returns how much of a span has passed for certain on every clock when it has
// passed on this one.
func (t Timing) Shortened(span time.Duration) time.Duration {
	return time.Duration(float64(span) * (1 - t.ClockError))
}

// Validate returns an error unless the grace covers the lease.
func (t Timing) Validate() error {
	if t.Duration <= 0 || t.Kill < 0 || t.Lateness < 0 {
		return fmt.Errorf("lease: duration %v must be positive, kill %v and lateness %v must not be negative",
			t.Duration, t.Kill, t.Lateness)
	}
	if !(t.ClockError >= 0 && t.ClockError <= MaxClockError) {
		return fmt.Errorf("lease: clock_error %v must be between 0 and %v", t.ClockError, MaxClockError)
	}
	if least := t.LeastGrace(t.Span()); t.Grace < least { //mutant:inequality-not-checked
		return fmt.Errorf("lease: grace %v is too short: "+
			"a member may serve for %v (duration + kill, with clock_error and lateness)",
			t.Grace, least)
	}
	return nil
}
