package advice

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"github.com/lockstep-storage/lockstep/api/client"
	"github.com/lockstep-storage/lockstep/fsm"
	"github.com/lockstep-storage/lockstep/fsm/explain"
	"github.com/lockstep-storage/lockstep/fsm/preflight"
)

// pointNeeds returns what the recovery points of a cluster need: rollbacks, gaps, limits and kept writes.
func pointNeeds(cl client.Cluster) (needs []need) {
	if cl.Coverage == nil || cl.Coverage.Points == nil || cl.Failover != "" {
		return nil
	}
	status := cl.Coverage.Points
	needs = rankPending.each(rollbackSteps(status.Open)...)

	// A site that does not replicate has no points either, and needs no second remedy.
	for _, site := range Sites(cl) {
		if site.State != client.SiteFollowing || !isStable(cl) {
			continue
		}
		for _, gap := range pointGapsAt(cl, site.Name) {
			needs = append(needs, rankFault.each(PointGapStep(cl.Name, gap))...)
		}
	}
	return append(needs, rankUpkeep.each(slices.Concat(PointLimitSteps(*status), KeptWrites(cl))...)...)
}

// KeptWrites returns the step for the writes that rollbacks have kept, if there are any.
func KeptWrites(cl client.Cluster) []Step {
	if cl.Coverage == nil || cl.Coverage.Points == nil || cl.Coverage.Points.Kept.Count == 0 {
		return nil
	}
	return []Step{{
		Code:    "writes_kept",
		Summary: fmt.Sprintf("%s keeps the writes from before %s to a recovery point", cl.Name, explain.Count(cl.Coverage.Points.Kept.Count, "rollback")),
		Action:  "rescue or discard them",
		Task:    TaskShowKeptWrites.In(cl.Name),
	}}
}

// rollbackSteps names the first open rollbacks, those that are stuck before the others.
func rollbackSteps(open []client.Rollback) (steps []Step) {
	for _, r := range open {
		step := Step{Level: Busy, Code: "rolling_back", Summary: RollbackProgress(r), headline: "an instance has yet to return to its recovery point", Action: "wait, or see how far it is", Task: TaskListPoints.For(r.Set)}
		if r.Problem == "" {
			steps = append(steps, step)
			continue
		}
		step.Level = Bad
		step.Action = "fix that, or restore another point"
		steps = slices.Insert(steps, 0, step)
	}
	return steps[:min(len(steps), namedBlocked)]
}

func pointGapsAt(cl client.Cluster, site string) []client.PointGap {
	if cl.Coverage == nil || cl.Coverage.Points == nil {
		return nil
	}
	cover, _ := find(cl.Coverage.Points.Sites, func(s client.SiteCover) bool { return s.BackendID == site })
	return cover.Gaps
}

func hasOverduePoints(cl client.Cluster, site string) bool {
	return slices.ContainsFunc(pointGapsAt(cl, site), func(gap client.PointGap) bool { return gap.Code == string(preflight.GapOverdue) })
}

// PointGapStep returns a gap in the recovery points of a cluster, with its remedy.
func PointGapStep(cluster string, gap client.PointGap) Step {
	var example string
	if len(gap.Sets) > 0 {
		example = gap.Sets[0]
	}
	step := pointGapRemedy(fsm.PointGap(gap.Code), cluster, example)
	step.Finding = Finding{
		Code: Code("points_" + gap.Code), Level: Warn,
		Subject: explain.Count(gap.Count, "instance") + " of " + cluster, Summary: gap.Message, Detail: gap.Detail,
	}
	return step
}

func pointGapRemedy(gap fsm.PointGap, cluster, instance string) Step {
	switch gap {
	case fsm.GapDriver:
		return Step{Action: "use a driver that takes points, or accept the risk", Task: TaskPointSettings.In(cluster).With("--recovery newest")}
	case fsm.GapSplit:
		return Step{Action: "bring the disks into one cluster and site, or accept the risk with a volume in each", Task: Task{Kind: taskAcceptNewest}}
	case fsm.GapTooMany:
		return Step{Action: "use fewer disks, or accept the risk", Task: Task{Kind: taskAcceptNewest}}
	case fsm.GapNoPoint, fsm.GapPartial:
	}
	return Step{Action: "repair replication or what the driver reports, and check", Task: TaskListPoints.For(instance)}
}

// PointLimitSteps returns a step for each limit that keeps a cluster from following its policy.
func PointLimitSteps(s client.PointStatus) (steps []Step) {
	interval, _ := client.ParseSpan(s.Interval)
	target, _ := client.ParseSpan(s.Misses)
	if s.Slowed != "" {
		steps = append(steps, slowedPointsStep(s))
	}
	if s.Misses != "" && interval >= target {
		steps = append(steps, longPointIntervalStep(s, target))
	}

	if s.LowSpace && s.Policy.History != client.PointHistoryOff {
		steps = append(steps, Step{
			Code: "history_lacks_space", Level: Warn,
			Summary: "the storage of " + s.Cluster + " is nearly full, so no recovery point joins the history",
			Action:  "add capacity, or shorten the history",
			Task:    TaskPointSettings.In(s.Cluster).With("--history DURATION"),
		})
	} else if gap := s.HistoryGap; gap != nil {
		steps = append(steps, PointGapStep(s.Cluster, *gap))
	}
	if s.Policy.Hold != nil && *s.Policy.Hold {
		steps = append(steps, Step{
			Code:    "history_on_hold",
			Summary: "the history of " + s.Cluster + " is on hold, so its pinned recovery points take ever more space",
			Action:  "end the hold once the incident is over",
			Task:    TaskPointSettings.In(s.Cluster).With("--hold=false"),
		})
	}
	return steps
}

// slowedPointsStep says why a cluster takes its points less often than its policy says, and what helps.
func slowedPointsStep(s client.PointStatus) Step {
	var why string
	step := Step{Code: "points_slowed", Level: Warn, headline: "recovery points are late"}
	switch fsm.PointLimit(s.SlowedBy) {
	case fsm.LimitTrimBacklog:
		why = "its storage is behind in trimming removed snapshots"
		step.Action = "let the storage trim faster; on Ceph, look for the flag nosnaptrim, unclean placement groups and osd_snap_trim_sleep"
	case fsm.LimitFailures:
		why = "most points have failed"
		step.Action = "repair the storage; the members' logs have the errors"
	case fsm.LimitSlowStorage:
		why = "its storage needs that long"
		step.Action = "speed up the storage, or exempt the instances that need no points"
		step.Task = Task{Kind: taskAcceptNewest}
	case fsm.LimitRate:
		why = "its snapshot rate allows no more"
		step.Action = "raise the rate, if the storage can bear it"
		step.Task = TaskPointSettings.In(s.Cluster).With(fmt.Sprint("--rate ", s.NeededRate))
	}

	step.Summary = fmt.Sprintf("%s gets a recovery point only every %s instead of %s, because %s", s.Cluster, s.Slowed, s.Interval, why)
	if s.Misses != "" {
		step.Summary += "; that cannot meet its RPO target of " + s.Misses
	}
	return step
}

// longPointIntervalStep is about a policy whose own interval is too long for the RPO target.
func longPointIntervalStep(s client.PointStatus, target time.Duration) Step {
	step := Step{
		Code: "point_interval_too_long", Level: Warn,
		Summary: fmt.Sprintf("%s takes a recovery point every %s, which cannot meet its RPO target of %s", s.Cluster, s.Interval, s.Misses),
		Action:  "let the interval follow the target",
		Task:    TaskPointSettings.In(s.Cluster).With("--interval " + client.PointIntervalAuto),
	}
	if target <= fsm.MinPointInterval {
		step.Action = "raise the target, because no interval is shorter than " + explain.Span(fsm.MinPointInterval)
		step.Task = TaskPromise.In(s.Cluster).With("1m")
	}
	return step
}

// RollbackProgress says how far a rollback is.
func RollbackProgress(r client.Rollback) string {
	switch {
	case len(r.Remaining) == 0 && r.Problem != "":
		return fmt.Sprintf("%s has not returned to the recovery point: %s", r.Set, r.Problem)
	case len(r.Remaining) == 0:
		return r.Set + " has returned to the recovery point" + ofMoment(r.AsOf)
	}
	text := fmt.Sprintf("%s of %s returning to the recovery point %.13s", explain.Count(len(r.Remaining), "disk"), r.Set, r.Point)
	if r.Problem != "" {
		text += "; the last try has failed, and is repeated: " + r.Problem
	}
	return text
}

func ofMoment(at time.Time) string {
	if at.IsZero() {
		return ""
	}
	return " of " + explain.Clock(at)
}

// PointStakes returns what the options of a forced failover mean, for the confirmation prompt.
func PointStakes(recovery string, before time.Time) (lines []string) {
	if !before.IsZero() {
		lines = append(lines, "Instances go back to their last recovery point up to "+explain.Clock(before)+". Later writes are kept.")
	}
	if recovery == client.RecoverNewest {
		lines = append(lines, "Disks that keep their newest writes may not match the other disks of their instance.")
	}
	return lines
}

// Returning says how far the rollbacks after a failover are, or returns "" once all have ended.
func Returning(f client.Failover) string {
	r := f.Returning
	if r.Count == 0 {
		return ""
	}
	text := explain.Count(r.Count, "instance") + " still returning to recovery points"
	if f.Recovery != nil {
		p := f.Recovery.Points
		total := max(p.Returned+p.OneChanged+p.Abandoned+p.Unfinished, r.Count)
		text = fmt.Sprintf("%d of %s back at their recovery points", total-r.Count, explain.Count(total, "instance"))
	}
	if r.Stuck > 0 {
		text += fmt.Sprintf(", %d failing", r.Stuck)
	}
	if r.Unattended {
		text += ", waiting for a member that can reach the storage"
	}
	return text
}

// MissedPoints names the instances that a failover could not return to their recovery points, or returns "".
func MissedPoints(f client.Failover) string {
	count := f.Returning.Stuck
	var sets []string
	for _, r := range stuckRollbacks(f) {
		sets = append(sets, r.Set)
	}
	if f.Recovery != nil {
		count += f.Recovery.Points.Abandoned
		sets = append(sets, f.Recovery.Points.NamedAbandoned...)
	}
	if count == 0 {
		return ""
	}
	return fmt.Sprintf("%s not at a recovery point (%s)", explain.Count(count, "instance"), someSets(sets, count))
}

func stuckRollbacks(f client.Failover) []client.Rollback {
	return f.Returning.Rollbacks[:min(uint64(len(f.Returning.Rollbacks)), f.Returning.Stuck)]
}

// someSets lists the first of a number of sets.
func someSets(sets []string, count uint64) string {
	return explain.Names(sets[:min(len(sets), namedBlocked)], count)
}

// returningNotes says which instances are still blocked after a failover, and why.
func returningNotes(f client.Failover) (notes []string) {
	stuck := stuckRollbacks(f)
	for _, r := range stuck[:min(len(stuck), namedBlocked)] {
		notes = append(notes, fmt.Sprintf("%s cannot return to its recovery point, so its disks are blocked: %s; "+
			"the members keep trying; to check, type: lockstep points list %[1]s", r.Set, r.Problem))
	}
	if f.Returning.Count > uint64(min(len(stuck), namedBlocked)) {
		notes = append(notes, Returning(f)+"; the others are blocked; to list them, type: lockstep points status "+f.ClusterName())
	}
	return notes
}

// pointNotes says what a failover has done with the disks that belong together.
func pointNotes(f client.Failover) (notes []string) {
	p := f.Recovery.Points
	note := func(count uint64, format string, args ...any) {
		if count > 0 {
			notes = append(notes, explain.Count(count, "instance")+" "+fmt.Sprintf(format, args...))
		}
	}
	status := "lockstep points status " + f.ClusterName()
	note(p.Returned, "returned to a recovery point, the oldest from %s; the writes after it are kept: list them with '%s', "+
		"rescue them with 'lockstep points copy INSTANCE POINT', and then use 'lockstep points discard INSTANCE POINT'",
		explain.Clock(p.OldestAt), status)
	for _, returned := range f.Returned {
		notes = append(notes, fmt.Sprintf("instance %s is from %s, and its later writes are kept as %.13s",
			cmp.Or(returned.Name, returned.Set), explain.Clock(returned.AsOf), returned.KeptAs))
	}
	if named := uint64(len(f.Returned)); named > 0 && p.Returned > named {
		notes = append(notes, "for the moment of any other instance, type: lockstep points list INSTANCE")
	}
	if f.Returning.Count == 0 {
		note(p.Unfinished, "had yet to return to a recovery point after the switch; to check, type: %s", status)
	}
	note(p.Abandoned, "did not return to a recovery point, and may have disks that do not match: %s; "+
		"the storage lacked the point, or an operator has accepted a disk", someSets(p.NamedAbandoned, p.Abandoned))
	note(p.NotEarlier, "had no recovery point from before %s, and recovered with later data", explain.Clock(p.Before))
	note(p.Complete, "needed no recovery point, because all writes had arrived")
	note(p.OneChanged, "needed no rollback, because no disk had changed since the recovery point")
	note(p.Newest, "kept the newest writes of each disk, as chosen")
	note(p.Uncovered, "had no recovery point of all disks")
	return notes
}

// PointRenewal says why a point has no successor, or nothing.
func PointRenewal(p client.Point) string {
	switch {
	case p.Abandoned:
		return "lacks the last writes of a crashed guest"
	case !p.TakenAt.IsZero():
		return "unchanged since " + explain.Clock(p.TakenAt)
	}
	return ""
}

// CopiedMoment says which moment the copy of a volume has.
func CopiedMoment(v client.DrilledVolume) string {
	if v.PointAt.IsZero() {
		return "newest writes"
	}
	return explain.Clock(v.PointAt)
}

// pointDrillCaveat is empty unless a drill of the past has copied later data.
func pointDrillCaveat(d *client.Drill) string {
	later := 0
	for _, v := range d.Volumes {
		if v.PointAt.IsZero() || v.PointAt.After(d.Asked.Point) {
			later++
		}
	}
	if later == 0 || d.Asked.Point.IsZero() {
		return ""
	}
	return explain.Count(later, "tested replica") + " had no recovery point from before " + explain.Clock(d.Asked.Point)
}
