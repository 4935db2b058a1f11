package preflight

import (
	"slices"
	"strconv"
	"time"

	"github.com/lockstep-storage/lockstep/fsm"
)

const (
	// firstPointGrace is how long a set that has changed may wait for a usable recovery point before it is at risk.
	firstPointGrace = 10 * time.Minute

	// abilitiesGrace is how long after an upgrade the members may need to report that their driver takes points.
	abilitiesGrace = time.Minute
)

// GapOverdue says that a set has a usable point, but has received no newer one for [OverduePointAge].
const GapOverdue fsm.PointGap = "overdue"

// PointGaps returns all values of [SetCover].Gap.
func PointGaps() []fsm.PointGap {
	return []fsm.PointGap{fsm.GapDriver, fsm.GapSplit, fsm.GapTooMany, fsm.GapNoPoint, fsm.GapPartial, GapOverdue}
}

// OverduePointAge returns the age from which a usable point shows that points have stopped. A healthy one is
// up to an interval old when the next is taken, and that one then has to replicate.
func OverduePointAge(state *fsm.State, cluster string) time.Duration {
	achieved, _ := state.AchievedPointInterval(cluster, state.PointPaceOf(cluster, nil))
	return achieved + LongLag
}

// PointsMissRPO reports whether a failover would return any of a cluster's sets to points that come too rarely for
// the RPO target. It also returns their interval.
func PointsMissRPO(state *fsm.State, cl *fsm.Cluster, sets []fsm.PointSet) (achieved time.Duration, misses bool) {
	achieved, _ = state.AchievedPointInterval(cl.Name, state.PointPaceOf(cl.Name, sets))
	returns := func(set fsm.PointSet) bool {
		return set.CanTear() && set.Choice != fsm.RecoverNewest && state.WantsPoints(&set)
	}
	target := cl.Promise.MaxLoss
	return achieved, target > 0 && achieved >= target && state.TakesPoints(cl.Name) && slices.ContainsFunc(sets, returns)
}

// SetCover judges the recovery points of one set of disks at one target.
type SetCover struct {
	fsm.PointCover

	Waiting bool   // the gap is young, and closes by itself
	Problem string // the driver's words about the gap
}

// AtRisk reports whether the disks can recover to different moments, and that needs an operator.
func (c *SetCover) AtRisk() bool { return c.Gap != "" && c.Gap != GapOverdue && !c.Waiting }

// JudgeSet says what a forced failover without options would do with a set.
func JudgeSet(state *fsm.State, set *fsm.PointSet, target string, now time.Time) SetCover {
	c := SetCover{PointCover: state.PointCover(set, target, fsm.RecoveryMoment{})}
	h := state.PointHistory(set.Cluster, set.ID)
	switch c.Gap {
	case fsm.GapDriver:
		can, _ := state.Abilities(set.Cluster)
		c.Problem = can.NoPoints
		if c.Problem == "" && now.Sub(state.ClusterPoints(set.Cluster).WantedAt.Time()) < abilitiesGrace {
			c.Gap = fsm.GapNoPoint
			c.Waiting = true
		}
	case fsm.GapNoPoint, fsm.GapPartial:
		c.Problem = h.Problem
		c.Waiting = h.Problem == "" && now.Sub(awaitedSince(state, set, &h, target).Time()) < firstPointWait(state, set.Cluster)
	case fsm.GapSplit, fsm.GapTooMany:
	default:
		if c.Point != nil && now.Sub(c.Point.CurrentAt().Time()) > OverduePointAge(state, set.Cluster) {
			c.Gap = GapOverdue
			c.Problem = h.Problem
		}
	}
	return c
}

// HasHistoryGap reports whether the history of a set has stopped, or has never begun.
func HasHistoryGap(state *fsm.State, set *fsm.PointSet, now time.Time) bool {
	if state.ClusterPoints(set.Cluster).Policy.History == 0 || len(set.Volumes) > fsm.MaxPointDisks {
		return false
	}
	h := state.PointHistory(set.Cluster, set.ID)
	if state.RetentionClock() < h.PausedUntil { // an operator has asked for that
		return false
	}
	if gap, hasPoint := state.GapAfter(set.Cluster, h.Points); hasPoint {
		return now.After(gap.From.Time())
	}
	return now.Sub(awaitedSince(state, set, &h, set.Site).Time()) > firstPointWait(state, set.Cluster)
}

// firstPointWait adds to the grace the time that the rate needs if all sets wait at once.
func firstPointWait(state *fsm.State, cluster string) time.Duration {
	return firstPointGrace + state.ClusterPoints(cluster).Policy.ShortestInterval(state.PointPaceOf(cluster, nil).Snapshots)
}

// awaitedSince returns since when a set has been waiting for a point of all its disks at a target.
func awaitedSince(state *fsm.State, set *fsm.PointSet, h *fsm.PointHistory, target string) fsm.Time {
	cl, _ := state.Cluster(set.Cluster)
	since := max(cl.SwitchedAt, state.ClusterPoints(set.Cluster).WantedAt)
	for _, id := range set.Volumes {
		v, _ := state.Volume(id)
		since = max(since, v.CreatedAt)
		for _, a := range state.Attachments(id) {
			since = max(since, a.CreatedAt)
		}
	}

	// Any other change, such as a restore, shows in the first point that is on its way.
	for _, p := range h.Points {
		lacks := func(volume string) bool {
			d, covered := p.Disk(volume)
			return !covered || d.Outdated
		}
		if p.Kept {
			since = max(since, p.At)
		} else if p.IsScheduled() && !p.UsableAt(target) && !slices.ContainsFunc(set.Volumes, lacks) {
			return max(since, p.At)
		}
	}
	return since
}

// PointForecast counts what a forced failover would do with the sets of disks that belong together.
type PointForecast struct {
	Moment fsm.RecoveryMoment

	Returning  int // have a point to return to
	NotEarlier int // lack a point from before the requested time
	Partial    int // return to a point that lacks one of their disks
	InGap      int // have only much older data for the requested time

	// Loss is the span of writes that the failover loses, and NewestLoss that if no disk returned to a point.
	// Each is negative if it is unknown.
	Loss, NewestLoss time.Duration
	OldestAt         fsm.Time // of the points
	Overdue          bool     // newer ones should have arrived long ago
}

func (f PointForecast) warns() bool {
	return f.NotEarlier+f.InGap > 0 || f.Overdue || (f.Partial > 0 && f.Moment.Before != 0)
}

func (f PointForecast) fingerprint() string { return strconv.FormatBool(f.Moment.Before != 0) }

// StayingPoints are the points of the history that the target of a planned failover will lack.
type StayingPoints fsm.Awaited

func (StayingPoints) warns() bool         { return true }
func (StayingPoints) fingerprint() string { return "" }

// checkPoints says nothing about a failover for which no point matters.
func (s subject) checkPoints() Finding {
	if s.Mode != fsm.Forced {
		if unfit := s.state.UnfitPoints(s.Cluster, s.Group, s.To); unfit.Count > 0 {
			return StayingPoints(unfit)
		}
		return nil
	}
	found := s.forecastPoints()
	if found.Returning+found.NotEarlier == 0 {
		return nil
	}
	return found
}

func (s subject) forecastPoints() PointForecast {
	found := PointForecast{Moment: s.Moment}
	if !s.state.ClusterPoints(s.Cluster).Used && s.Moment.Before == 0 {
		return found
	}

	var lagFrom fsm.Time
	for _, set := range s.state.PointSets(s.Cluster) {
		if set.Site == s.To || !slices.ContainsFunc(set.Volumes, s.moves) {
			continue
		}
		cover := s.state.PointCover(&set, s.To, s.Moment)
		if s.Moment.Before != 0 && !cover.Earlier {
			found.NotEarlier++
		}
		if cover.Point == nil {
			continue
		}

		if at := cover.Point.AsOf(s.Moment.Before); found.Returning == 0 || at < found.OldestAt {
			found.OldestAt = at
		}
		if at := cover.Point.LagFrom(s.Moment.Before); found.Returning == 0 || at < lagFrom {
			lagFrom = at
		}
		found.Returning++
		if cover.Gap == fsm.GapPartial {
			found.Partial++
		}
		if cover.InGap {
			found.InGap++
		}
	}

	// Both losses end at the same time, which for a lost site is the last contact.
	newest, until := s.newestReplication().Lacks()
	found.NewestLoss = newest
	found.Loss = newest
	if newest >= 0 && found.Returning > 0 {
		age := until.Sub(lagFrom.Time())
		found.Loss = max(newest, age)
		found.Overdue = s.Moment.Before == 0 && age > OverduePointAge(s.state, s.Cluster)
	}
	return found
}

// newestReplication is like [subject.targetReplication] if no disk returns to a recovery point.
func (s subject) newestReplication() Replication {
	s.Evidence = s.newestWrites()
	return s.targetReplication()
}
