package instances

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"time"
)

// heartbeatInterval is the default of Nova's report_interval.
const heartbeatInterval = 10 * time.Second

// serviceDownTime is the default of Nova's service_down_time, after which it calls a silent host down.
const serviceDownTime = time.Minute

// heartbeatRounding is the most by which a heartbeat can seem too young: Nova's times are whole seconds.
const heartbeatRounding = 2 * time.Second

// hostTracker tracks the heartbeats of compute hosts. Nova's own state is not enough: it calls a dead
// host up for a minute, and a live one down if it was forced down.
type hostTracker struct {
	byName map[string]Host
	alive  map[string]bool // the host has sent a heartbeat since the first reading
	missed map[string]bool // the host has missed a heartbeat; never reset, because forcing it down hides that

	beats       map[string]heartbeats
	allSilentAt time.Time // the last reading in which every host had missed a heartbeat
	slow        bool      // the last reading has taken [CellWait]
}

// refresh asks Nova again.
func (h *hostTracker) refresh(ctx context.Context, nova Compute) error {
	began := time.Now()
	all, err := nova.Hosts(ctx)
	if err != nil {
		return fmt.Errorf("list compute hosts: %w", err)
	}
	took := time.Since(began)

	// Compare each host with the last reading. Only a timestamp that advances shows a heartbeat.
	next := hostTracker{
		byName: map[string]Host{}, alive: map[string]bool{}, missed: map[string]bool{}, beats: map[string]heartbeats{},
		allSilentAt: time.Now(), slow: took >= CellWait,
	}
	for _, now := range withReportIntervals(nova, all) {
		if now.CellDown {
			next.keepUnread(h, now.Name)
			continue
		}
		if next.slow {
			now = now.before(took)
		}
		beats := h.beats[now.Name]
		old, seen := h.byName[now.Name]
		switch {
		case !seen || (old.CellDown && old.Updated.IsZero()):
			beats = heartbeats{stamp: now.Updated, steadySince: time.Now()}
		case now.hasReportedSince(old):
			beats.add(now.Updated)
		}

		// One host that reports in time shows that heartbeats get through, so the last general silence stays
		// the earlier one.
		if now.Up && !now.isOverdue() {
			next.allSilentAt = h.allSilentAt
		}
		next.byName[now.Name] = now
		next.beats[now.Name] = beats
		next.missed[now.Name] = h.missed[now.Name] || now.hasMissedHeartbeat()
	}

	for name, beats := range next.beats {
		next.alive[name] = beats.count > 0 && !next.wasDeliveredLate(name)
	}
	*h = next
	return nil
}

// keepUnread keeps what an earlier reading has of a host whose cell is down. That says nothing about its heartbeats.
func (h *hostTracker) keepUnread(earlier *hostTracker, name string) {
	host := earlier.byName[name]
	host.Name = name
	host.Up = false
	host.CellDown = true
	h.byName[name] = host
	h.beats[name] = earlier.beats[name]
	h.missed[name] = earlier.missed[name]
}

// isAnyCellDown reports whether Nova's lists lack a cell.
func (h *hostTracker) isAnyCellDown() bool {
	return h.slow || CheckCells(slices.Collect(maps.Values(h.byName))) != nil
}

// before returns the host as it was when Nova read its record. Nova judges a host only after it has waited
// for a dead cell, and by then the last heartbeat of every host is too old.
func (h Host) before(wait time.Duration) Host {
	h.Silent = max(h.Silent-wait, 0)
	h.Up = h.Up || (!h.ForcedDown && h.Silent < serviceDownTime)
	return h
}

// IsReporting reports whether a host sends heartbeats, even if it is forced down. Forcing a host down
// looks like a heartbeat, so a dead host also passes for a minute after that.
func (h Host) IsReporting() bool { return !h.CellDown && h.Silent < serviceDownTime }

// unknownNames returns the names that no host has.
func (h *hostTracker) unknownNames(names []string) []string {
	return slices.DeleteFunc(slices.Clone(names), func(name string) bool { return h.byName[name].Name != "" })
}

// upWithoutHeartbeat reports whether Nova calls a host up that has not been seen to send a heartbeat.
func (h *hostTracker) upWithoutHeartbeat(name string) bool {
	return h.byName[name].Up && !h.alive[name]
}

// anySchedulable reports whether Nova's scheduler may choose a host that matches.
func (h *hostTracker) anySchedulable(matches func(Host) bool) bool {
	for _, host := range h.byName {
		if host.Up && !host.Disabled && matches(host) {
			return true
		}
	}
	return false
}

// spansZones reports whether the hosts are in more than one zone.
func (h *hostTracker) spansZones() bool {
	zones := map[string]bool{}
	for _, host := range h.byName {
		if !host.CellDown {
			zones[host.Zone] = true
		}
	}
	return len(zones) > 1
}
