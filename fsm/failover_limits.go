package fsm

import "time"

// Limits sets the timeouts and the number of attempts of a failover. They come from the
// leader's configuration.
type Limits struct {
	Drain    time.Duration // for a member to drain
	Promote  time.Duration // for the executor's driver call to return or to report progress
	Switch   time.Duration // for a member to be told of the new site
	Backoff  time.Duration // before the second attempt; doubles with each attempt, up to 16 times
	Attempts uint64        // that may fail before the failover does; a lost lease is no failure
}

// claimTimeout returns how long an executor has to claim its attempt. The time doubles with each attempt
// that passed unclaimed, up to eight times. A healthy executor must be able to claim even where
// every commit is slow.
func (l Limits) claimTimeout(unclaimed uint64) time.Duration { return l.Drain / 2 << min(unclaimed, 3) }

// memberReturnTimeout returns how long the leader waits for a member when none can do the work. That covers the
// restart of a node and its driver while every commit is slow.
func (l Limits) memberReturnTimeout() time.Duration { return 2 * (l.Drain + l.Switch) }

// backoff returns how long to wait after an attempt has ended.
func (l Limits) backoff(attempt uint64) time.Duration {
	return l.Backoff << min(max(attempt, 1)-1, 4)
}

// DefaultLimits returns limits that are generous to drivers and still bound a failover
// (G5).
func DefaultLimits() Limits {
	return Limits{
		Drain: 30 * time.Second, Promote: 10 * time.Minute, Switch: time.Minute,
		Backoff: 500 * time.Millisecond, Attempts: 8,
	}
}

// Observation is what the leader knows and the log does not hold.
type Observation struct {
	Term         uint64          // term in which the leader looked
	Now          Time            // the leader's clock, which need not tell the time of day; only paces steps
	FirstSeen    map[string]Time // when the leader first saw the current step of each unfinished failover; StepAt counts if an entry is missing
	Node         string          // the leader's node
	Live         map[string]bool // hosts that hold a lease, as far as the leader knows
	LeaseExpired map[string]bool // hosts that cannot hold a lease any more
	Limits       Limits

	// Late holds the ids of the failovers and runs whose requests the leader's node applied after
	// [RequestLifetime].
	Late map[string]bool

	Date Time // the time that an entry of this leader would have
}

// stepAge returns for how long the leader has seen the current step of f. It avoids
// StepAt, which comes from the clock of an earlier leader and may be an hour ahead.
func (o Observation) stepAge(f *Failover) time.Duration {
	if seen, ok := o.FirstSeen[f.ID]; ok {
		return o.Now.Sub(seen)
	}
	return o.Now.Sub(f.StepAt)
}
