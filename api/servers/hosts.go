package servers

import (
	"context"
	"fmt"
	"slices"
	"time"
)

// heartbeat is the default of Nova's report_interval.
const heartbeat = 10 * time.Second

// rounding is the most by which a heartbeat can seem too young: Nova's times are whole seconds.
const rounding = 2 * time.Second

// hosts remembers the compute hosts, and which have shown life. Nova itself calls a dead host
// up for a minute, and a live one down if it was forced down.
type hosts struct {
	byName map[string]Host
	alive  map[string]bool
	missed map[string]bool // it was seen to miss a heartbeat; forcing it down hides that again
}

// read asks Nova again. Heartbeats count from since.
func (h *hosts) read(ctx context.Context, nova Compute, since time.Time) error {
	passed := time.Since(since)
	all, err := nova.Hosts(ctx)
	if err != nil {
		return fmt.Errorf("list compute hosts: %w", err)
	}
	next := hosts{byName: map[string]Host{}, alive: map[string]bool{}, missed: map[string]bool{}}
	for _, now := range all {
		old, seen := h.byName[now.Name]
		// To disable a host or force it down changes the same time as a heartbeat.
		beat := seen && old.ForcedDown == now.ForcedDown && old.Disabled == now.Disabled && now.Updated.After(old.Updated)
		recent := !seen && now.Up && !now.Disabled && now.Silent < passed-rounding
		next.byName[now.Name], next.alive[now.Name] = now, h.alive[now.Name] || beat || recent
		next.missed[now.Name] = h.missed[now.Name] || now.Silent >= heartbeat+rounding
	}
	*h = next
	return nil
}

// unknown returns the names that no host has.
func (h *hosts) unknown(names []string) []string {
	return slices.DeleteFunc(slices.Clone(names), func(name string) bool { return h.byName[name].Name != "" })
}

// silent reports whether Nova calls a host up that has not shown life.
func (h *hosts) silent(name string) bool { return h.byName[name].Up && !h.alive[name] }

// offers reports whether Nova's scheduler may choose a host that matches.
func (h *hosts) offers(matches func(Host) bool) bool {
	for _, host := range h.byName {
		if host.Up && !host.Disabled && matches(host) {
			return true
		}
	}
	return false
}

// zoned reports whether the hosts are in more than one zone.
func (h *hosts) zoned() bool {
	zones := map[string]bool{}
	for _, host := range h.byName {
		zones[host.Zone] = true
	}
	return len(zones) > 1
}
