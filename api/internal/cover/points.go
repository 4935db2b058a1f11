package cover

import (
	"cmp"
	"slices"
	"strings"
	"time"

	"github.com/lockstep-storage/lockstep/api/client"
	"github.com/lockstep-storage/lockstep/fsm"
	"github.com/lockstep-storage/lockstep/fsm/explain"
	"github.com/lockstep-storage/lockstep/fsm/preflight"
)

// maxNamedSets bounds the lists in a [client.PointStatus]. Only its own route has all kept writes.
const maxNamedSets = 50

// PointStatus judges the recovery points of a cluster, given its sets.
func PointStatus(state *fsm.State, cluster string, sets []fsm.PointSet, now time.Time) client.PointStatus {
	record := state.ClusterPoints(cluster)
	policy := record.Policy
	status := client.PointStatus{
		PrimaryName: state.PrimaryName(cluster),
		Cluster:     cluster,
		Policy: client.PointPolicy{
			Recovery: string(cmp.Or(policy.Recovery, fsm.RecoverConsistent)),
			Interval: cmp.Or(explain.Span(policy.Interval), client.PointIntervalAuto),
			History:  cmp.Or(explain.Span(policy.History), client.PointHistoryOff),
			Rate:     policy.SnapshotRate(),
			Hold:     &policy.Hold,
			Saved:    new(policy.SavedLimit()),
		},
		Interval: explain.Span(state.PointInterval(cluster)),
		NoPoints: whyNoPoints(state, cluster),
		LowSpace: record.ShortOfSpace,
		Sites:    []client.SiteCover{},
	}

	cl, _ := state.Cluster(cluster)
	if status.NoPoints == "" {
		addPace(&status, state, &cl, sets)
	}
	for _, site := range state.Standbys(&cl) {
		cover := siteCover(state, sets, site, now)
		awaited := state.AwaitedAt(cluster, "", site)
		cover.Awaited = awaited.Count
		cover.AwaitedSet = awaited.Set
		cover.AwaitedPoint = awaited.Point
		status.Sites = append(status.Sites, cover)
	}
	status.HistoryGap = historyGap(state, sets, now)
	for h := range state.PointHistories(cluster) {
		addRollbacks(&status, &h)
	}
	return status
}

// historyGap counts the sets whose history has stopped. It returns nil without any.
func historyGap(state *fsm.State, sets []fsm.PointSet, now time.Time) *client.PointGap {
	gap := client.PointGap{Code: "history", Message: explain.HistoryGap}
	for i := range sets {
		if !preflight.HasHistoryGap(state, &sets[i], now) {
			continue
		}
		gap.Count++
		gap.Detail = cmp.Or(gap.Detail, state.PointHistory(sets[i].Cluster, sets[i].ID).Problem)
		if gap.Count <= maxNamedSets {
			gap.Sets = append(gap.Sets, sets[i].ID)
		}
	}
	if gap.Count == 0 {
		return nil
	}
	return &gap
}

// addPace says whether the points come less often than the policy or the RPO target needs.
func addPace(status *client.PointStatus, state *fsm.State, cl *fsm.Cluster, sets []fsm.PointSet) {
	pace := state.PointPaceOf(cl.Name, sets)
	achieved, limit := state.AchievedPointInterval(cl.Name, pace)
	if limit != "" {
		status.Slowed = explain.Span(achieved)
		status.SlowedBy = string(limit)
	}
	if limit == fsm.LimitRate {
		seconds := int(state.PointInterval(cl.Name) / time.Second)
		status.NeededRate = min((pace.Snapshots+seconds-1)/seconds, fsm.MaxPointRate)
	}
	if _, misses := preflight.PointsMissRPO(state, cl, sets); misses {
		status.Misses = explain.Span(cl.Promise.MaxLoss)
	}
}

func whyNoPoints(state *fsm.State, cluster string) string {
	can, _ := state.Abilities(cluster)
	if !state.TakesPoints(cluster) {
		return cmp.Or(can.NoPoints, "its driver has no recovery points")
	}
	return ""
}

func siteCover(state *fsm.State, sets []fsm.PointSet, site string, now time.Time) client.SiteCover {
	counts := client.SiteCover{BackendID: site}
	for i := range sets {
		set := &sets[i]
		if set.Site == site {
			continue
		}
		judged := preflight.JudgeSet(state, set, site, now)
		switch {
		case !set.CanTear():
			counts.Needless++
		case judged.Choice == fsm.RecoverNewest:
			counts.Newest++
		case judged.Waiting:
			counts.Waiting++
		case judged.AtRisk():
			counts.Uncovered++
		default:
			counts.Covered++
		}

		if p := judged.Point; p != nil && (counts.OldestAt.IsZero() || p.DataAt().Time().Before(counts.OldestAt)) {
			counts.OldestAt = p.DataAt().Time()
		}
		if judged.Gap != "" && !judged.Waiting {
			addGap(&counts, set.ID, &judged, explain.NamingOf(state, set.Cluster))
		}
	}
	return counts
}

func addGap(counts *client.SiteCover, set string, judged *preflight.SetCover, naming explain.Naming) {
	at := slices.IndexFunc(counts.Gaps, func(gap client.PointGap) bool { return gap.Code == string(judged.Gap) })
	if at < 0 {
		at = len(counts.Gaps)
		message := explain.PointGap(judged.Gap, counts.BackendID, naming)
		counts.Gaps = append(counts.Gaps, client.PointGap{Code: string(judged.Gap), Message: message})
	}
	gap := &counts.Gaps[at]
	gap.Count++
	gap.Detail = cmp.Or(gap.Detail, judged.Problem)
	if gap.Count <= maxNamedSets {
		gap.Sets = append(gap.Sets, set)
	}
}

// addRollbacks adds the open rollback of a history, the writes that earlier ones have kept, and its saved points.
func addRollbacks(status *client.PointStatus, h *fsm.PointHistory) {
	if h.Rollback.IsOpen() && len(status.Open) < maxNamedSets {
		status.Open = append(status.Open, RollbackOf(h))
	}
	for _, p := range h.Points {
		switch {
		case p.IsScheduled() || !h.IsListed(&p):
		case !p.Kept:
			status.Saved++
		case p.Maker == fsm.MadeByOwner:
			status.Kept.Owners++
		default:
			status.Kept.Count++
			status.Kept.Points = append(status.Kept.Points, client.KeptPoint{Set: h.Set, ID: p.ID, At: p.At.Time()})
		}
	}
}

// RollbackOf returns the last rollback of a history, which must have one.
func RollbackOf(h *fsm.PointHistory) client.Rollback {
	r := h.Rollback
	return client.Rollback{
		Set: h.Set, Point: r.Point, KeptAs: r.KeepAs, Remaining: append([]string{}, r.Volumes...), Problem: explain.RollbackProblem(h.Set, r), Failover: r.Failover,
		AsOf: r.AsOf.Time(),
	}
}

// clusterSets are the sets of disks in one cluster.
type clusterSets struct {
	all        []fsm.PointSet
	byInstance map[string]*fsm.PointSet
}

// setsOf finds the sets of a cluster once for a census. It skips that while recovery points do not count.
func (c *Census) setsOf(cluster string) *clusterSets {
	if found := c.sets[cluster]; found != nil {
		return found
	}

	found := &clusterSets{byInstance: map[string]*fsm.PointSet{}}
	switch {
	case c.WithoutDrivers:
	case c.around != nil:
		found.all = c.State.PointSetsAround(cluster, c.around)
	default:
		found.all = c.State.PointSets(cluster)
	}
	for i, set := range found.all {
		for _, id := range set.Instances {
			found.byInstance[id] = &found.all[i]
		}
	}

	if c.sets == nil {
		c.sets = map[string]*clusterSets{}
	}
	c.sets[cluster] = found
	return found
}

// pointCauses returns why the disks of a server can recover to different moments, given the causes of the single disks.
func (c *Census) pointCauses(t serverMove, ofDisks []client.Cause) []client.Cause {
	set := c.setsOf(t.cluster).byInstance[strings.ToLower(t.server)]
	if set == nil || set.Site == t.target {
		return nil
	}
	judged := preflight.JudgeSet(c.State, set, t.target, time.Now())
	followsFromDisks := len(ofDisks) > 0 && (judged.Gap == fsm.GapNoPoint || judged.Gap == fsm.GapPartial)
	naming := explain.NamingOf(c.State, t.cluster)
	cause := client.Cause{Cluster: t.cluster, Site: t.target}
	hasHistoryGap := preflight.HasHistoryGap(c.State, set, time.Now())
	switch {
	case hasHistoryGap && (followsFromDisks || !judged.AtRisk()):
		cause.Code = client.CausePointsHistoryGap
		cause.Verdict = client.Unprotected
		cause.Message = explain.HistoryGap
		cause.Detail = c.State.PointHistory(set.Cluster, set.ID).Problem
	case followsFromDisks:
		return nil
	case judged.Waiting: // like a volume in its first copy
		cause.Code = client.CausePointsWaiting
		cause.Verdict = verdictOf(preflight.Syncing)
		cause.Message = explain.AwaitedPoint(t.target, naming)
	case judged.AtRisk():
		cause.Code = "points_" + string(judged.Gap)
		cause.Verdict = client.Unprotected
		cause.Message = explain.PointGap(judged.Gap, t.target, naming)
		cause.Detail = judged.Problem
	default:
		return nil
	}
	return []client.Cause{cause}
}

func (c *Census) pointCoverage(cluster string) *client.PointStatus {
	sets := c.setsOf(cluster).all
	canTear := slices.ContainsFunc(sets, func(set fsm.PointSet) bool { return set.CanTear() })
	if !canTear && !c.State.ClusterPoints(cluster).Used {
		return nil
	}
	status := PointStatus(c.State, cluster, sets, time.Now())
	status.Kept.Points = status.Kept.Points[:min(status.Kept.Count, maxNamedSets)]
	return &status
}
