package fsm

import (
	"slices"
	"time"

	"github.com/lockstep-storage/lockstep/fsm/internal/tree"
)

// recentPoints is how many of the newest points a history keeps, whatever their distance.
const recentPoints = 12

// pointsPerPeriod bounds the points that a history keeps of one period in which the disks of its set have changed.
const pointsPerPeriod = 6

// pointSpacing returns the time between the points that a history keeps of an age. Each spacing is a multiple of
// the one before, so a point that stays for long has been kept all along.
func pointSpacing(age time.Duration) time.Duration {
	const day = 24 * time.Hour
	switch {
	case age < time.Hour:
		return 5 * time.Minute
	case age < day:
		return time.Hour
	}
	return day
}

// HasSurplusPoints reports whether a [PointReport] would drop points or failed requests of a history.
func (s *State) HasSurplusPoints(h *PointHistory) bool {
	return len(s.neededPoints(h)) < len(h.Points) || slices.ContainsFunc(h.Saves, s.isForgottenSave)
}

// neededPoints returns the points of a history that stay. Without kept writes and a hold, that is fewer than 100, unless
// the set keeps changing its disks.
func (s *State) neededPoints(h *PointHistory) (needed []Point) {
	stays := make([]bool, len(h.Points))
	s.markForFailovers(h, stays)
	s.markForHistory(h, stays)
	h.markBase(stays)

	for i, p := range h.Points {
		isWanted := stays[i] || !p.IsScheduled() || p.IsUntaken() //mutant:saved-point-thinned
		if (isWanted && s.isOnStorage(&p)) || s.isPointInUse(h, &p) {
			needed = append(needed, p)
		}
	}
	return needed
}

// isOnStorage reports whether any volume still has its snapshot of a point.
func (s *State) isOnStorage(p *Point) bool {
	return slices.ContainsFunc(p.Disks, func(d PointDisk) bool {
		_, exists := s.pointVolume(d)
		return exists
	})
}

// isPointInUse reports whether a rollback or a new volume needs a point.
func (s *State) isPointInUse(h *PointHistory, p *Point) bool {
	r := h.Rollback
	isUnfinished := r.IsOpen() || len(s.InterruptedVolumes(h)) > 0
	if isUnfinished && (r.Point == p.ID || r.KeepAs == p.ID) {
		return true
	}
	for op := range tree.Values(s.readers) {
		if op.Point.ID == p.ID {
			return true
		}
	}
	return false
}

// markForFailovers marks the newest point that is usable at each site, and the next one, which is on its way
// there. If that had to yield to newer points, a slow site would never get any.
func (s *State) markForFailovers(h *PointHistory, stays []bool) {
	var current []int
	for i, p := range h.Points {
		if p.IsScheduled() && !p.IsUntaken() && s.currentDisks(&p) > 1 {
			current = append(current, i)
		}
	}

	for _, site := range s.replicaSites(h.Cluster) {
		next := len(current)
		for next > 0 && !h.Points[current[next-1]].UsableAt(site) {
			next--
		}
		if next > 0 {
			stays[current[next-1]] = true //mutant:newest-usable-point-pruned
		}
		if next < len(current) {
			stays[current[next]] = true
		}
	}
}

// markBase marks the newest point that two sites have, even if it is outdated. A driver compares the next point by
// what has changed since, and would otherwise have to read all data.
func (h *PointHistory) markBase(stays []bool) {
	for i, p := range slices.Backward(h.Points) {
		if p.IsScheduled() && len(p.Sites) > 1 {
			stays[i] = stays[i] || !h.Ended
			return
		}
	}
}

// markForHistory marks the points that the policy's history keeps: the pinned ones, the recent ones, and the first of
// each period of [pointSpacing].
func (s *State) markForHistory(h *PointHistory, stays []bool) {
	policy := s.ClusterPoints(h.Cluster).Policy
	now := s.RetentionClock()
	var candidates []int
	for i, p := range h.Points {
		switch s.protectionOf(policy, &p) {
		case ProtectedByHold:
			stays[i] = true
		case ProtectedByHistory:
			candidates = append(candidates, i)
		case Unprotected, ProtectedForOwner, ProtectedAsKept:
		}
	}

	var periods [][]int
	var last *Point
	for n, i := range candidates {
		p := &h.Points[i]
		spacing := pointSpacing(now - p.Clock)
		beginsPeriod := last == nil || p.Clock/spacing != last.Clock/spacing
		if beginsPeriod || len(candidates)-n <= recentPoints {
			stays[i] = true
			last = p
			periods = append(periods, nil)
		}
		periods[len(periods)-1] = append(periods[len(periods)-1], i)
	}
	if s.has(protectsPoints) { //mutant:thinning-drops-a-disk
		for _, period := range periods {
			h.markOtherDisks(period, stays)
		}
	}

	// The newest point tells when the next one is due, even if it does not join the history.
	newest := len(h.Points) - 1
	for newest >= 0 && h.Points[newest].Name != "" {
		newest--
	}
	if newest >= 0 && policy.History > 0 && s.currentDisks(&h.Points[newest]) > 0 {
		stays[newest] = true
	}
}

// markOtherDisks marks further points of a period, until each of its disks has one. It prefers the points with most disks.
func (h *PointHistory) markOtherDisks(period []int, stays []bool) {
	if len(period) == 1 {
		return
	}
	covered := map[string]bool{}
	next := period[0]
	for range pointsPerPeriod {
		stays[next] = true
		for _, d := range h.Points[next].Disks {
			covered[d.VolumeID] = true
		}

		most := 0
		for _, i := range period {
			disks := h.Points[i].Disks
			if len(disks) > most && slices.ContainsFunc(disks, func(d PointDisk) bool { return !covered[d.VolumeID] }) {
				most = len(disks)
				next = i
			}
		}
		if most == 0 {
			return
		}
	}
}
