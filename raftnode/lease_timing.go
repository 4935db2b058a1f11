package raftnode

import (
	"time"

	"github.com/lockstep-storage/lockstep/raftnode/internal/lease"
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

// DefaultLeaseTiming returns a lease that outlasts a stall of 10s and the election after it. It is
// safe for clocks with a rate error of up to 0.001.
func DefaultLeaseTiming() LeaseTiming {
	return LeaseTiming{
		Duration: 20 * time.Second, Kill: 2 * time.Second, Grace: 25 * time.Second,
		ClockError: 0.001, Lateness: 100 * time.Millisecond,
	}
}

// QuickLeaseTiming returns the lease that suits [QuickTiming]. A stall of two seconds ends it.
func QuickLeaseTiming() LeaseTiming {
	t := DefaultLeaseTiming()
	t.Duration = 2200 * time.Millisecond
	t.Kill = 500 * time.Millisecond
	t.Grace = 2850 * time.Millisecond
	return t
}

// Span returns the longest time that calls may run under a lease, counted from the
// request on a perfect clock.
func (t LeaseTiming) Span() time.Duration { return t.rules().Span() }

// LeastGrace returns how long a leader must wait on its own clock until a span is certainly
// over. The grace must be at least the LeastGrace of [LeaseTiming.Span].
func (t LeaseTiming) LeastGrace(span time.Duration) time.Duration { return t.rules().LeastGrace(span) }

func (t LeaseTiming) rules() lease.Timing { return lease.Timing(t) }
