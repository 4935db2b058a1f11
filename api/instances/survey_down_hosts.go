package instances

import (
	"maps"
	"slices"
	"strings"
)

// DownHosts returns the sorted names of the hosts that are down unexpectedly. A host that is disabled
// or forced down has been dealt with by an operator or by a failover.
func DownHosts(hosts []Host) []string {
	var names []string
	for _, host := range hosts {
		if !host.Up && !host.Disabled && !host.ForcedDown && !host.CellDown {
			names = append(names, host.Name)
		}
	}
	slices.Sort(names)
	return names
}

// DownHosts is like the function [DownHosts], for the hosts of the survey.
func (v *Survey) DownHosts() []string { return DownHosts(slices.Collect(maps.Values(v.hosts.byName))) }

// Hosts returns all compute hosts, sorted by name.
func (v *Survey) Hosts() []Host {
	return slices.SortedFunc(maps.Values(v.hosts.byName), func(a, b Host) int { return strings.Compare(a.Name, b.Name) })
}

// IsHostDown reports whether Nova calls a host down, for any reason.
func (v *Survey) IsHostDown(name string) bool {
	host, known := v.hosts.byName[name]
	return known && !host.Up
}
