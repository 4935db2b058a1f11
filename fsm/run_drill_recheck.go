package fsm

import (
	"cmp"
	"time"
)

// Bounds of the pause between two drills of a faulty replica.
const (
	minRecheckPause = time.Minute
	maxRecheckPause = 6 * time.Hour
)

// recheckTime returns when the faulty replicas at the target of an auto-failover policy are drilled
// again, or 0. Replication may have repaired them, and until a drill shows that, they count against the
// policy's tolerance. The pause equals the age of the newest finding, so it doubles with each drill.
func (s *State) recheckTime(cluster, target string, lastDrillAt Time) Time {
	p, ok := s.AutoPolicyOf(cluster)
	if !ok || p.Terms.Mode == AutoOff || p.Terms.Target != target || !s.has(rechecksReplicas) {
		return 0
	}
	var due Time
	for f := range s.Suspects(cluster, "", target) {
		if f.Drill == "" || !s.Drillable(f.VolumeID) {
			continue
		}
		pause := maxRecheckPause
		if first, kept := s.Run(cmp.Or(f.FirstDrill, f.Drill)); kept {
			pause = min(max(lastDrillAt.Sub(first.RequestedAt), minRecheckPause), maxRecheckPause)
		}
		if at := lastDrillAt.add(pause); due == 0 || at < due {
			due = at
		}
	}
	return due
}
