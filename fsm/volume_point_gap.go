package fsm

import (
	"slices"
	"time"
)

// A history has a gap where points have stopped for a while, whatever the cause. The thinning also leaves time between
// points, but as the operator was told. So the log records each gap when the next point ends it.

const (
	// maxGaps bounds the gaps of a history. Beyond that, the oldest two become one.
	maxGaps = 32

	// gapGrace is added to two intervals, for the calls and the commits of a point.
	gapGrace = 10 * time.Second

	// completeWithin is the least by which a point with more disks may be older than the last one, and still be preferred.
	completeWithin = 5 * time.Minute
)

// HistoryGap is a span for which a history has only much older data.
type HistoryGap struct {
	From Time `cbor:"1,keyasint,omitempty"`
	To   Time `cbor:"2,keyasint,omitempty"` // zero while it lasts
}

// GapTolerance returns for how long a point stands for the time after it.
func (s *State) GapTolerance(cluster string) time.Duration {
	achieved, _ := s.AchievedPointInterval(cluster, s.PointPaceOf(cluster, nil))
	return 2*achieved + gapGrace
}

func (p *Point) isInHistory() bool { return p.IsScheduled() && !p.Transient && !p.IsUntaken() }

// GapAfter returns the gap that follows the last of some points that is in the history, and whether any is.
func (s *State) GapAfter(cluster string, points []Point) (HistoryGap, bool) {
	for _, p := range slices.Backward(points) {
		if p.isInHistory() {
			return HistoryGap{From: p.CurrentAt().add(s.GapTolerance(cluster))}, true
		}
	}
	return HistoryGap{}, false
}

// noteGapBefore records the gap that a point of h ends, if there is one. h must be a copy.
func (s *State) noteGapBefore(h *PointHistory, at int) {
	if !s.has(protectsPoints) || s.ClusterPoints(h.Cluster).Policy.History == 0 || !h.Points[at].isInHistory() {
		return
	}
	gap, hasEarlier := s.GapAfter(h.Cluster, h.Points[:at])
	gap.To = h.Points[at].At
	if !hasEarlier || gap.To <= gap.From { //mutant:gap-unrecorded
		return
	}

	// The new gap replaces those that it overlaps, and those from before the oldest point.
	gaps := slices.DeleteFunc(slices.Clone(h.Gaps), func(old HistoryGap) bool {
		return (old.From >= gap.From && old.To <= gap.To) || old.To <= h.Points[0].At
	})
	later := slices.IndexFunc(gaps, func(old HistoryGap) bool { return old.From > gap.From })
	if later < 0 {
		later = len(gaps)
	}
	gaps = slices.Insert(gaps, later, gap)
	if len(gaps) > maxGaps {
		gaps[1].From = gaps[0].From
		gaps = gaps[1:]
	}
	h.Gaps = gaps
}

// dropUntaken removes the points that no site has any more from h, which must be a copy, and records the gaps that leaves.
func (s *State) dropUntaken(h *PointHistory) {
	var followers []string // of a point that goes
	followsDropped := false
	for _, p := range h.Points {
		if followsDropped && p.isInHistory() {
			followers = append(followers, p.ID)
		}
		followsDropped = s.IsLeftOver(h, &p) || (followsDropped && !p.isInHistory())
	}

	h.Points = s.withoutUntaken(h)
	for _, id := range followers {
		s.noteGapBefore(h, h.indexOf(id))
	}
}

// PointAtTime is the point that stands for a requested time.
type PointAtTime struct {
	Point   Point
	History string // the set under whose ID the point is recorded
	InGap   bool   // the point is much older than that time, and not because of the thinning
}

// PointAt returns the last point of some histories up to a time that a site has. Of points from about the same
// time, it prefers the one with the greatest worth, and it skips those without any. It also skips kept writes, because
// their disks may not match, and saved points, which are chosen by their names.
func (s *State) PointAt(histories []PointHistory, site string, at Time, worth func(*Point) int) (found PointAtTime, ok bool) {
	var candidates []PointAtTime
	var newest Time
	for _, h := range histories {
		for _, p := range h.Points {
			if p.IsScheduled() && p.At <= at && p.UsableAt(site) && worth(&p) > 0 {
				candidates = append(candidates, PointAtTime{Point: p, History: h.Set})
				newest = max(newest, p.At)
			}
		}
	}
	if len(candidates) == 0 {
		return found, false
	}

	cluster := histories[0].Cluster
	tolerance := s.GapTolerance(cluster)
	best := 0
	for _, c := range candidates {
		value := worth(&c.Point)
		isRecent := newest.Sub(c.Point.CurrentAt()) <= max(tolerance, completeWithin)
		if isRecent && (value > best || (value == best && c.Point.At >= found.Point.At)) {
			found = c
			best = value
		}
	}

	h := s.PointHistory(cluster, found.History)
	last, hasHistory := s.GapAfter(cluster, h.Points)
	isRecorded := slices.ContainsFunc(h.Gaps, func(gap HistoryGap) bool { return gap.From < at && at < gap.To })
	distance := at.Sub(found.Point.CurrentAt())

	// No gap is recorded while the history is off, but a hold keeps its points from before.
	ageOfTime := s.RetentionClock() - found.Point.Clock - distance
	exceedsThinning := distance > 2*pointSpacing(ageOfTime)+tolerance //mutant:pinned-point-stands-for-ever

	// Nor is one recorded after a point outside the history, which stays only for replication.
	isMissing := isRecorded || !hasHistory || found.Point.Transient || last.From < at || h.hasLaterUpTo(&found.Point, at, site)
	found.InGap = distance > tolerance && (isMissing || exceedsThinning)
	return found, true
}

// hasLaterUpTo reports whether the history has a point for some time, but that has not reached a site.
func (h *PointHistory) hasLaterUpTo(chosen *Point, at Time, site string) bool {
	return slices.ContainsFunc(h.Points, func(p Point) bool {
		return p.isInHistory() && chosen.At < p.At && p.At <= at && !p.UsableAt(site)
	})
}
