package follow

// The times, in ticks. Work ends within one tick after its lease.
const (
	leaseTicks   = 2
	graceTicks   = 3
	transitTicks = 1 // a request reaches Nova within this time, or never
	doubtTicks   = 2 // a member waits this long for a request without a trace
)

const maxAttempts = 3

// phase is the state of the step in the log.
type phase uint8

const (
	due phase = iota
	assigned
	running
	done
)

// step is what a decision or a report compares with the log.
type step struct {
	phase   phase
	attempt uint8
}

// stage is how far a member is in an attempt.
type stage uint8

const (
	idle     stage = iota
	claiming       // the claim is on its way
	claimed        // the answer is on its way
	watching       // from here on, the member works
	decided        // to evacuate
	recorded       // the intent is committed
)

// work is what a member forgets when it crashes.
type work struct {
	stage   stage
	attempt uint8
	lapsed  bool  // the lease has ended since before the claim
	doubt   uint8 // ticks until it may evacuate
}

type member struct {
	work

	lease, grace uint8 // ticks left, for the member and for the leader
	owes         step  // its newest attempt, which may be over without its knowledge
	report       step  // on its way to the log, with the phase that it asks for; none without an attempt
}

// guest is the server in Nova.
type guest uint8

const (
	stranded guest = iota
	rebuilding
	moved
)

type state struct {
	step       step
	host       int8 // the member of that attempt
	intent     bool
	unwanted   bool // the step belongs to a run that is superseded
	superseded bool // that happens once

	deciding bool // a decision of a leader is on its way to the log
	saw      step

	members [2]member

	transit [transitTicks + 1]uint8 // requests to evacuate, by age
	guest   guest
	twice   bool
}

// Harm is a broken guarantee.
type Harm string

// The harms.
const (
	Overlap Harm = "overlap" // two members work on the step
	Twice   Harm = "twice"   // Nova gets an evacuation during another
	Silent  Harm = "silent"  // the step is done, and the server has no guest
)

func (s state) harm() Harm {
	switch {
	case s.members[0].stage >= watching && s.members[1].stage >= watching:
		return Overlap
	case s.twice:
		return Twice
	case s.step.phase == done && s.guest != moved:
		return Silent
	}
	return ""
}
