package fsm

import "time"

// The retention clock measures how long data has been kept. The leader advances it by what its monotonic
// clock has measured, so no change of a node's date can make data expire early. It stands still without
// a leader, and while nothing is waiting to expire.

const (
	// RetentionClockInterval is how often the leader advances the retention clock.
	RetentionClockInterval = time.Minute

	// maxClockStep bounds one advance. It is also the most by which the clock overstates an age, because a
	// step may include time from before the record was made.
	maxClockStep = 2 * RetentionClockInterval
)

type retentionClock struct {
	Elapsed time.Duration `cbor:"1,keyasint"`
}

// RetentionClock returns the present reading. It is zero before log format 6.
func (s *State) RetentionClock() time.Duration {
	clock, _ := deref(s.retentionClock.Get(wholeDeployment))
	return clock.Elapsed
}

// RetentionClockRuns reports whether the leader must advance the retention clock.
func (s *State) RetentionClockRuns() bool {
	if !s.has(measuresRetention) || s.move.Phase != "" {
		return false
	}
	waiting := s.retained.Len() + s.backupSchedules.Len() + s.delayedChanges.Len()
	return waiting > 0 || s.hasRetainedTypes() || s.hasAgeingPoints()
}

// AdvanceRetentionClock moves the clock towards a later reading, and makes the delayed changes that are then due.
// It also ends the retention of volumes whose pool needs their space.
type AdvanceRetentionClock struct {
	To time.Duration `cbor:"1,keyasint"`
}

func (c AdvanceRetentionClock) apply(s *State, m Meta) error {
	reading := s.RetentionClock()
	if c.To <= reading {
		return overtaken()
	}
	next := min(c.To, reading+maxClockStep) //mutant:retention-clock-jumps
	s.retentionClock.Set(wholeDeployment, &retentionClock{Elapsed: next})
	s.makeDueChanges(m)
	s.limitRetainedByPools(m)
	s.reconcileRetainedTypes()
	return nil
}
