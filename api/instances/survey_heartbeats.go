package instances

import "time"

// A heartbeat passes through nova-compute, the message bus, the conductor and the database. A series of
// them therefore shows that Nova could have worked on that host. Nova's timestamps are only compared with
// each other, and all other times are on this node's clock.

const (
	// heartbeatGap is the time between two heartbeats from which one is missing.
	heartbeatGap = 2 * heartbeatInterval
	// heartbeatSettleTime is how long after an outage every live host has reported again.
	heartbeatSettleTime = 3 * heartbeatInterval
)

// heartbeats sums up the heartbeats that this node has seen from one host.
type heartbeats struct {
	count       int
	stamp       time.Time     // Nova's timestamp of the last one
	interval    time.Duration // between the last two
	seenAt      time.Time     // when this node saw the last one
	steadySince time.Time     // when this node began to watch, or saw the end of the last gap
}

// add counts a heartbeat. Those that a stalled conductor delivers together count as one.
func (b *heartbeats) add(stamp time.Time) {
	interval := stamp.Sub(b.stamp)
	if b.count > 0 && interval < heartbeatInterval/2 {
		return
	}
	regular := (interval - b.interval).Abs() < heartbeatInterval/2 // a cloud may have a longer report_interval
	if interval >= heartbeatGap && !regular {
		b.steadySince = time.Now()
	}
	b.count++
	b.stamp = stamp
	b.interval = interval
	b.seenAt = time.Now()
}

// steadyAfter returns for how long the host has reported without a gap since a time.
func (b heartbeats) steadyAfter(since time.Time) time.Duration {
	return max(min(b.seenAt.Sub(since), b.seenAt.Sub(b.steadySince)), 0)
}

// anyHeartbeats reports whether the heartbeats of any host match.
func (h *hostTracker) anyHeartbeats(match func(heartbeats) bool) bool {
	for _, b := range h.beats {
		if match(b) {
			return true
		}
	}
	return false
}

// wasDeliveredLate reports whether a host's only heartbeat must have waited in a queue while the host died:
// no second one has followed, although other hosts have sent several.
func (h *hostTracker) wasDeliveredLate(name string) bool {
	own := h.beats[name]
	if own.count != 1 || time.Since(own.seenAt) < heartbeatSettleTime {
		return false
	}
	return h.anyHeartbeats(func(other heartbeats) bool {
		return other.steadyAfter(own.seenAt) >= max(heartbeatSettleTime, 3*other.interval)
	})
}

// restartedAfter reports whether a host has had a gap since a time, while another host had none. Nova's API
// has no better sign that a nova-compute has restarted.
func (h *hostTracker) restartedAfter(name string, since time.Time) bool {
	resumedAt := h.beats[name].steadySince
	return resumedAt.After(since) && h.anyHeartbeats(func(other heartbeats) bool {
		return !other.steadySince.After(since) && other.seenAt.After(resumedAt)
	})
}

// inOutage reports whether all heartbeats have recently been missing. Nova then calls live hosts down.
func (h *hostTracker) inOutage() bool { return time.Since(h.allSilentAt) < heartbeatSettleTime }
