package fsm

import (
	"iter"
	"slices"
	"time"
)

// A planned failover waits until its target has the protected points. It cannot wait for the newest ones too, because a
// busy cluster always has some on their way. The driver copies those with the last writes.

const (
	// inFlightFor is for how long a point or a retained disk counts as being on its way.
	inFlightFor = 10 * time.Minute

	// maxAwaited bounds the work of counting.
	maxAwaited = 10_000
)

// Awaited is what a planned failover waits for.
type Awaited struct {
	Count      int    // of points and retained disks, up to 10,000
	Set, Point string // one of them
}

// AwaitedAt returns what a planned failover of a cluster, or of one of its groups, to a site must wait for.
func (s *State) AwaitedAt(cluster, group, target string) (all Awaited) {
	for set, point := range s.awaitedCopies(cluster, group, target) {
		all = Awaited{Count: all.Count + 1, Set: set, Point: point}
		if all.Count == maxAwaited {
			break
		}
	}
	return all
}

// UnfitPoints returns the protected points that a planned failover leaves at the former site, because the storage has
// failed to copy them.
func (s *State) UnfitPoints(cluster, group, target string) (all Awaited) {
	policy := s.ClusterPoints(cluster).Policy
	for h := range s.PointHistories(cluster) {
		for _, p := range h.Points {
			if p.Unfit && !p.IsWholeAt(target) && s.protectionOf(policy, &p) != Unprotected && s.movesWith(&p, group, target) {
				all = Awaited{Count: all.Count + 1, Set: h.Set, Point: p.ID}
			}
		}
	}
	return all
}

// awaitedCopies yields sets and points. A retained disk counts as its last point.
func (s *State) awaitedCopies(cluster, group, target string) iter.Seq2[string, string] {
	return func(yield func(set, point string) bool) {
		policy := s.ClusterPoints(cluster).Policy
		for h := range s.PointHistories(cluster) {
			for _, p := range s.overduePoints(&h, policy, target) {
				if s.movesWith(&p, group, target) && !yield(h.Set, p.ID) {
					return
				}
			}
		}

		for v := range s.RetainedDisks(cluster) {
			lacksReplica := v.Follows() && v.Site != target && v.Status == StatusAvailable && !v.hasDiskReplica()
			if group != "" || !lacksReplica {
				continue
			}
			last := s.ProtectedPointOf(v.ID)
			if last.Protection != Unprotected && !s.isNewlyRetained(&v, policy) && !yield(last.Set, last.ID) {
				return
			}
		}
	}
}

// isNewlyRetained reports whether a retained disk has been in use so lately that its replica is still on its way.
func (s *State) isNewlyRetained(v *Volume, policy PointPolicy) bool {
	last := s.ProtectedPointOf(v.ID)
	if last.Protection == ProtectedForOwner {
		remaining := v.Retention.ExpiresOnClock + maxClockStep - s.RetentionClock()
		return ownersDiskRetention-remaining <= inFlightFor
	}
	return last.Protection != ProtectedAsKept && policy.History-last.Remaining <= inFlightFor
}

// overduePoints returns the protected points of a history that a site lacks, and that are not just on their way.
func (s *State) overduePoints(h *PointHistory, policy PointPolicy, target string) (overdue []Point) {
	lastArrived := -1
	for i, p := range h.Points {
		if p.UsableAt(target) && p.IsScheduled() {
			lastArrived = i
		}
	}

	// Many points share a disk, and each answer reads the whole history.
	answers := map[string]bool{}
	isNewlyRetained := func(v Volume) bool {
		if _, isKnown := answers[v.ID]; !isKnown {
			answers[v.ID] = v.Retained() && v.Disk != nil && s.isNewlyRetained(&v, policy)
		}
		return answers[v.ID]
	}

	// Points replicate in order. So the first current one after the last arrival is on its way, and all later ones are.
	isOnItsWay := false
	for i, p := range h.Points {
		if p.IsWholeAt(target) || p.Unfit || s.protectionOf(policy, &p) == Unprotected {
			continue
		}
		if p.UsableAt(target) && slices.ContainsFunc(s.StoredVolumes(&p), isNewlyRetained) {
			continue
		}
		isOnItsWay = isOnItsWay || (i > lastArrived && s.isCurrentPoint(&p))
		isRecent := s.RetentionClock()-p.Clock <= inFlightFor
		mustArrive := p.Kept && p.Maker != MadeByOwner // or else an owner could delay the failover again and again
		if mustArrive || (!isOnItsWay && !isRecent) {
			overdue = append(overdue, p)
		}
	}
	return overdue
}

// movesWith reports whether the volumes of a point have it at their own site, and would all switch to another.
func (s *State) movesWith(p *Point, group, target string) bool {
	stored := s.StoredVolumes(p)
	staysBehind := func(v Volume) bool {
		isOutside := group != "" && v.ReplicaGroup != group
		return isOutside || !v.Follows() || v.Site == target || !p.UsableAt(v.Site)
	}
	return len(stored) > 0 && !slices.ContainsFunc(stored, staysBehind)
}
