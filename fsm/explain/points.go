package explain

import (
	"cmp"
	"fmt"
	"strconv"
	"strings"
	"time"

	"github.com/lockstep-storage/lockstep/fsm"
	"github.com/lockstep-storage/lockstep/fsm/preflight"
)

// PointGap says what is wrong with the recovery points of an instance at a site.
func PointGap(gap fsm.PointGap, site string, n Naming) string {
	const torn = "the disks can recover to different moments, because "
	name := n.SiteName(site)
	return map[fsm.PointGap]string{
		fsm.GapDriver:        torn + "the driver takes no recovery points",
		fsm.GapSplit:         torn + "they are in several clusters, or active at several sites",
		fsm.GapTooMany:       torn + fmt.Sprint("a recovery point has at most ", fsm.MaxPointDisks, " disks"),
		fsm.GapNoPoint:       torn + name + " has no usable recovery point",
		fsm.GapPartial:       torn + "the newest recovery point at " + name + " lacks a disk",
		preflight.GapOverdue: "new recovery points have stopped arriving at " + name,
	}[gap]
}

// HistoryGap says that the history of an instance has stopped.
const HistoryGap = "no recovery point joins the history, so a restore to this time would give older data"

// RollbackProblem says why the last try of a set's rollback has failed, or returns "".
func RollbackProblem(set string, r *fsm.Rollback) string {
	if len(r.Interrupted) > 0 {
		return fmt.Sprintf("a part of the log was lost, so the return may have ended, and is not repeated; "+
			"if the instance has not run since the return began, type 'lockstep points restore %s %s'; "+
			"otherwise type 'lockstep volume accept VOLUME' for %s", set, r.Point, strings.Join(r.Interrupted, ", "))
	}
	if r.Abandoned && !r.IsOpen() {
		return "a disk was accepted, deleted or failed over before it had returned, so the disks may not match"
	}
	if r.IsOpen() && r.IsStuck() && r.Problem == "" {
		return "the driver or its node has stopped during each try: see the logs of the cluster's nodes"
	}
	return r.Problem
}

// AwaitedPoint says that an instance waits for a recovery point of its present disks at a site.
func AwaitedPoint(site string, n Naming) string {
	return "the disks can recover to different moments until their recovery point has reached " + n.SiteName(site)
}

// Clock returns a time as commands show and accept it.
func Clock(t time.Time) string { return t.UTC().Format("2006-01-02 15:04:05Z") }

func pointForecast(f preflight.PointForecast) Words {
	var parts []string
	if f.Returning > 0 {
		parts = append(parts,
			Count(f.Returning, "instance")+agree(f.Returning, " returns", " return")+" to a recovery point",
			"the oldest is from "+Clock(f.OldestAt.Time()),
			fmt.Sprintf("loss with points: %s, of which the replicated writes are kept", lossBound(f.Loss)),
			fmt.Sprintf("loss with --recovery newest: %s, but disks may not match", lossBound(f.NewestLoss)))
	}

	if f.Overdue {
		parts = append(parts, "newer points have stopped arriving: see lockstep points status")
	}
	if f.Partial > 0 {
		parts = append(parts, fmt.Sprintf("%s %s a disk that the point lacks, which keeps its newest writes and will not match the others",
			Count(f.Partial, "instance"), agree(f.Partial, "has", "have")))
	}
	if f.InGap > 0 {
		parts = append(parts, fmt.Sprintf("%s %s a gap in the history at that time", Count(f.InGap, "instance"), agree(f.InGap, "has", "have")))
	}
	if f.NotEarlier > 0 {
		parts = append(parts, fmt.Sprintf("%s %s no point from before %s, and %s with later data", Count(f.NotEarlier, "instance"),
			agree(f.NotEarlier, "has", "have"), Clock(f.Moment.Before.Time()), agree(f.NotEarlier, "recovers", "recover")))
	}

	return Words{Value: strconv.Itoa(f.Returning), Threshold: "every instance has the requested point", Message: strings.Join(parts, "; ")}
}

func stayingPoints(f preflight.StayingPoints) Words {
	message := fmt.Sprintf("the storage has failed to copy %s of the history, which the target will lack; "+
		"to keep the data of one, first type: lockstep points copy %s %s", Count(f.Count, "recovery point"), f.Set, f.Point)
	return Words{Value: strconv.Itoa(f.Count), Threshold: "the target has the whole history", Message: message}
}

func lossBound(span time.Duration) string {
	if span < 0 {
		return "unknown"
	}
	return "up to " + LagBound(span)
}

// pointPolicyChange describes a [fsm.ChangeSetPoints].
func pointPolicyChange(cluster string, p fsm.PointPolicy) string {
	text := fmt.Sprintf("set the history of recovery points of %s to %s", cluster, cmp.Or(Span(p.History), "off"))
	if !p.Hold {
		text += ", without a hold"
	}
	return text
}
