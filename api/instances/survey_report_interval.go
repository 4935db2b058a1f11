package instances

import (
	"cmp"
	"slices"
	"time"
)

// Nova's API does not show report_interval, but the steps by which the timestamp of a host advances do. A node
// learns it on ordinary days, because a host that is declared lost sends no heartbeat to measure.

const (
	// keptSteps is the number of steps of which the median counts. An outage or an edit changes single ones.
	keptSteps = 5
	// maxReadingGap is the longest time between two readings in which at most two default heartbeats fit.
	maxReadingGap = 15 * time.Second
	// maxReportInterval is the longest interval that is assumed while none is known.
	maxReportInterval = 2 * time.Minute
)

// reportIntervals has the intervals between the heartbeats of compute hosts.
type reportIntervals struct {
	byHost map[string]hostSteps
	usual  time.Duration // the median of all hosts; 0 until any has sent a heartbeat
}

type hostSteps struct {
	last   Host
	readAt time.Time
	steps  []time.Duration
}

// observe compares a reading of all hosts with the previous one.
func (r *reportIntervals) observe(all []Host) {
	next := make(map[string]hostSteps, len(all))
	var medians []time.Duration
	for _, now := range all {
		h := r.byHost[now.Name]
		h.observe(now)
		next[now.Name] = h
		if len(h.steps) > 0 {
			medians = append(medians, upperMedian(h.steps))
		}
	}
	r.byHost = next
	r.usual = cmp.Or(upperMedian(medians), r.usual)
}

// observe adds the step since the last timestamp. One that is too short for a heartbeat counts towards the next.
func (h *hostSteps) observe(now Host) {
	step := now.Updated.Sub(h.last.Updated)
	isOneStep := time.Since(h.readAt) <= max(maxReadingGap, step/2)
	h.readAt = time.Now()
	if now.hasReportedSince(h.last) && step < heartbeatInterval/2 {
		return
	}
	if !h.last.Updated.IsZero() && now.hasReportedSince(h.last) && isOneStep {
		h.steps = append(h.steps[max(len(h.steps)+1-keptSteps, 0):], step)
	}
	h.last = now
}

// of returns the interval of a host, or 0 if it is unknown. It is never below Nova's default.
func (r *reportIntervals) of(host string) time.Duration {
	interval := max(upperMedian(r.byHost[host].steps), r.usual)
	if interval == 0 {
		return 0
	}
	return min(max(interval.Round(time.Second), heartbeatInterval), maxReportInterval)
}

// upperMedian returns 0 for no values.
func upperMedian(values []time.Duration) time.Duration {
	if len(values) == 0 {
		return 0
	}
	return slices.Sorted(slices.Values(values))[len(values)/2]
}

// withReportIntervals sets the interval of each host, and learns from the reading. Without an inventory, nothing
// has watched the hosts, and Nova's default is assumed.
func withReportIntervals(nova Compute, all []Host) []Host {
	all = slices.Clone(all)
	inv := InventoryOf(nova)
	if inv == nil {
		for i := range all {
			all[i].reportInterval = heartbeatInterval
		}
		return all
	}

	inv.mu.Lock()
	defer inv.mu.Unlock()
	inv.intervals.observe(all)
	for i := range all {
		all[i].reportInterval = inv.intervals.of(all[i].Name)
	}
	return all
}

// hasReportedSince reports whether a heartbeat lies between two readings. Disabling a host or forcing it down
// updates the same timestamp.
func (h Host) hasReportedSince(earlier Host) bool {
	isEdited := earlier.ForcedDown != h.ForcedDown || earlier.Disabled != h.Disabled
	return !isEdited && h.Updated.After(earlier.Updated)
}

// interval returns the time between the host's heartbeats, or Nova's default.
func (h Host) interval() time.Duration { return cmp.Or(h.reportInterval, heartbeatInterval) }

// isOverdue reports whether the host's heartbeat is late, as far as its interval is known.
func (h Host) isOverdue() bool { return h.Silent >= h.interval()+heartbeatRounding }

// hasMissedHeartbeat is isOverdue for a decision that could harm a live host.
func (h Host) hasMissedHeartbeat() bool {
	isDownByNova := !h.Up && !h.ForcedDown
	if h.reportInterval == 0 && !isDownByNova {
		return h.Silent >= maxReportInterval+heartbeatRounding
	}
	return h.isOverdue() || (isDownByNova && h.Silent >= serviceDownTime)
}

// hasHeartbeatGap reports whether the host has been silent for two of its intervals.
func (h Host) hasHeartbeatGap() bool { return h.Silent >= 2*h.interval() }
