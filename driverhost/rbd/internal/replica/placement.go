package replica

import (
	"slices"
	"strings"
)

// ClusterStatus is the part of the monitors' answer to "status" that describes placement groups.
type ClusterStatus struct {
	Manager struct {
		Available bool `json:"available"`
	} `json:"mgrmap"`
	OSDs struct {
		All int `json:"num_osds"`
		Up  int `json:"num_up_osds"`
	} `json:"osdmap"`
	Groups struct {
		States []struct {
			Name string `json:"state_name"` // such as active+clean
		} `json:"pgs_by_state"`
	} `json:"pgmap"`
}

// AllGroupsServe reports whether each placement group is known to answer requests. The monitors get the
// states from ceph-mgr, so those are outdated without one. A group that has moved to an OSD that is down
// also keeps its last state, because no OSD reports a new one.
func (s ClusterStatus) AllGroupsServe() bool {
	blocks := func(flag string) bool { return flag == "stale" || flag == "laggy" || flag == "wait" }
	for _, state := range s.Groups.States {
		flags := strings.Split(state.Name, "+")
		if !slices.Contains(flags, "active") || slices.ContainsFunc(flags, blocks) {
			return false
		}
	}
	return s.Manager.Available && s.OSDs.Up == s.OSDs.All && len(s.Groups.States) > 0
}
