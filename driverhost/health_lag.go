package driverhost

import (
	"slices"
	"time"
)

// lagMinutes is for how many minutes a service remembers the lag of its targets.
const lagMinutes = 60

// pastLag holds the longest lag of a target in each of the last minutes, the newest last. It
// is negative for a minute in which the lag was unknown.
type pastLag struct {
	minute time.Time // the newest one
	most   []time.Duration
}

// note adds a measurement. In a minute, an unknown lag counts less than a known one.
func (p *pastLag) note(at time.Time, lag time.Duration) {
	lag = max(lag, -1)
	minute := at.Truncate(time.Minute)
	missed := int(min(minute.Sub(p.minute)/time.Minute, lagMinutes))
	if len(p.most) == 0 {
		missed = 1
	}
	for range missed {
		p.most = append(p.most, -1)
	}
	if missed > 0 {
		p.minute = minute
		p.most = slices.Clone(p.most[max(len(p.most)-lagMinutes, 0):])
	}
	last := len(p.most) - 1
	p.most[last] = max(p.most[last], lag)
}
