package fsm

import "time"

// runClock measures time across elections without comparing two leaders' clocks. It adds up the time that
// each leader has seen pass between its own log entries. The gaps between terms are missing, so it runs slow.
type runClock struct {
	Term    uint64        `cbor:"1,keyasint,omitempty"`
	At      Time          `cbor:"2,keyasint,omitempty"` // on the clock of the leader of Term
	Elapsed time.Duration `cbor:"3,keyasint,omitempty"` // the sum until At
}

// runClockPeriod is how often the clock is stored within a term, so that most entries leave it alone.
const runClockPeriod = time.Minute

func (c runClock) elapsedAt(m Meta) time.Duration {
	if m.Term != c.Term {
		return c.Elapsed
	}
	return c.Elapsed + max(m.At.Sub(c.At), 0)
}

func (t *runTable) currentRunClock() runClock {
	clock, _ := deref(t.runClock.Get(wholeDeployment))
	return clock
}

func (t *runTable) putRunClock(c *runClock) { t.runClock.Set(wholeDeployment, c) }

// advanceRunClock follows each accepted command. The clock starts with the first run.
func (s *State) advanceRunClock(m Meta) {
	if s.runs.Len() == 0 || !s.has(comparesNoClocks) {
		return
	}
	clock := s.currentRunClock()
	if m.Term != clock.Term || m.At.Sub(clock.At).Abs() >= runClockPeriod {
		s.putRunClock(&runClock{Term: m.Term, At: m.At, Elapsed: clock.elapsedAt(m)})
	}
}
