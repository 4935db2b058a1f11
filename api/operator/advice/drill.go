package advice

import (
	"fmt"
	"time"

	"github.com/lockstep-storage/lockstep/api/client"
	"github.com/lockstep-storage/lockstep/fsm/explain"
)

// describeDrill is [Run] for a drill.
func describeDrill(r client.Run) Sentence {
	d := r.Drill
	tested := DrillCoverage(d)
	name := fmt.Sprintf("The drill of %s at %s", r.Cluster, r.SiteName(r.Target))
	switch {
	case DrillFailed(r) && d.Drillable > 0:
		return Statement(Bad, "%s has failed at step %s, after testing %s", name, failedTestName(r), tested).with(r.Error)
	case DrillFailed(r):
		return Statement(Bad, "%s has failed at step %s", name, failedTestName(r)).with(r.Error)
	case d.Passed && Caveat(d) != "":
		return Statement(Warn, "%s has passed with %s, but %s", name, tested, Caveat(d)).with(earlyCleanupNote(r))
	case d.Passed:
		return Statement(Good, "%s has passed with %s", name, tested).with(earlyCleanupNote(r))
	case isEnding(r):
		return Statement(Warn, "%s was cancelled, and proves nothing", name).with(r.Error)
	}
	return Statement(Busy, "%s is %s", name, currentActivity(r)).with(DrillProgress(d))
}

// earlyCleanupNote explains why the copies of a passed drill are missing before their time, if they are.
func earlyCleanupNote(r client.Run) string {
	if HasStep(r, client.StageKeep, client.StepCancelled) {
		return "a failover, a restore or an operator has ended its --keep early"
	}
	return ""
}

// DrillFailed reports whether a test of a drill has failed.
func DrillFailed(r client.Run) bool { return failedTestName(r) != "" }

func failedTestName(r client.Run) string {
	failed, _ := find(StepsIn(r, client.StepFailed), func(s client.RunStep) bool { return s.Stage != client.StageForecast })
	return failed.Name
}

// DrillResult says in one word what a drill has shown.
func DrillResult(r client.Run) string {
	switch {
	case DrillFailed(r):
		return "failed"
	case r.Drill.Passed:
		return "passed"
	case isEnding(r):
		return "cancelled"
	}
	return "running"
}

// isEnding reports whether a drill has finished, or has only its clean-up left after an interruption.
func isEnding(r client.Run) bool { return r.Finished() || r.Error != "" || r.CancelledBy != "" }

// DrillVerdict is [DrillResult] for a row of a list. More has the cause of a failure or a warning.
func DrillVerdict(r client.Run) Sentence {
	sentence := Sentence{Level: describeDrill(r).Level, Text: DrillResult(r), More: r.Error}
	if r.Drill.Passed && Caveat(r.Drill) != "" {
		sentence.Text += " with warnings"
		sentence.More = Caveat(r.Drill)
	}
	if !r.Finished() && sentence.Level != Busy {
		sentence.Text += " (not cleaned up)"
	}
	if r.Drill.Alike > 0 {
		sentence.Text += fmt.Sprintf(" (and %d more that day)", r.Drill.Alike)
	}
	return sentence
}

// DrillProgress counts the volumes of a drill. It is empty until they are chosen.
func DrillProgress(d *client.Drill) string {
	if d.Chosen == 0 {
		return ""
	}
	text := fmt.Sprintf("%d of %s tested", d.Tested, VolumesAndDisks(d.Chosen, d.DrillableDisks, ""))
	if d.Chosen < d.Drillable {
		text = fmt.Sprintf("%d of %d tested, chosen from %s", d.Tested, d.Chosen, VolumesAndDisks(d.Drillable, d.DrillableDisks, ""))
	}
	if d.Failed > 0 {
		text += fmt.Sprintf(", %d failed", d.Failed)
	}
	return text
}

// Staying counts what a forced failover would leave behind. It is empty if that is nothing.
func Staying(d *client.Drill) string {
	return volumesAndServers(d.StayingVolumes.Count, d.StayingServers.Count)
}

// Caveat says why a failover may not bring everything back, although a drill has passed. It is empty
// if the drill has found no reason.
func Caveat(d *client.Drill) (text string) {
	if staying := Staying(d); staying != "" {
		text = staying + " would stay behind"
	}
	if n := d.UnknownServers.Count; n > 0 {
		text = join(", and ", text, "the readiness of "+explain.Count(n, "instance")+" is unknown")
	}
	text = join(", and ", text, pointDrillCaveat(d))
	if len(d.Warnings) > 0 {
		text = join(", and ", text, d.Warnings[0])
	}
	if more := len(d.Warnings) - 1; more > 0 {
		text += ", with " + explain.Count(more, "more warning")
	}
	return text
}

// DrillScope says which volumes a drill is about.
func DrillScope(o client.DrillOptions) string {
	text := "all replicated volumes"
	if o.Sample > 0 {
		text = "a sample of " + explain.Count(o.Sample, "replicated volume")
	}
	if o.Group != "" {
		text += " in group " + o.Group
	}
	if o.Project != "" {
		text += " of project " + o.Project
	}
	if !o.Point.IsZero() {
		text += " (as of " + explain.Clock(o.Point) + ")"
	}
	return text
}

// Leftovers says what has become of the copies of a drill.
func Leftovers(r client.Run) Sentence {
	things := "copies"
	if r.Drill.Boot != nil {
		things = "test instances and copies"
	}
	clean := r.Steps[len(r.Steps)-1] // the clean-up is always last
	switch {
	case clean.State == client.StepDone && r.Drill.Boot != nil:
		return Statement(Good, "All test instances, copies and snapshots were removed")
	case clean.State == client.StepDone:
		return Statement(Good, "All test copies and snapshots were removed")
	case clean.State == client.StepSkipped:
		return Statement(Warn, "Its clean-up was abandoned by %s: %s and snapshots may be left until the next drill",
			clean.SkippedBy, things)
	case r.Drill.CleanUpError != "":
		return Statement(Warn, "Its clean-up has failed so far, and is repeated").with(r.Drill.CleanUpError)
	case !r.Drill.KeptUntil.IsZero():
		return Statement(Busy, "Its %s stay until %s", things, formatMinute(r.Drill.KeptUntil))
	}
	return Statement(Busy, "It has not cleaned up yet")
}

func formatMinute(t time.Time) string { return t.UTC().Format("2006-01-02 15:04 UTC") }

// drillSteps is [RunSteps] for a drill. One that works has no level, so that it hides no problem in a headline.
func drillSteps(r client.Run) []Step {
	name := "a drill of " + r.Cluster

	switch {
	case r.Finished():
		return nil
	case r.Drill.CleanUpError != "":
		return []Step{
			{
				Code: "drill_cannot_clean_up", Level: Warn,
				Summary: name + " cannot clean up",
				Detail:  r.Drill.CleanUpError,
				Action:  "fix the cause; the clean-up repeats by itself",
			},
			followUp("or, if a site is lost for good", TaskAbandonDrill.For(r.ID)),
		}
	case !r.Drill.KeptUntil.IsZero():
		return []Step{{
			Code:    "drill_keeps_copies",
			Summary: name + " keeps its copies until " + formatMinute(r.Drill.KeptUntil),
			Task:    TaskCancelDrill.For(r.ID),
			Note:    "to remove them earlier",
		}}
	}
	return []Step{{Code: "drill_running", Summary: name + " is " + currentActivity(r), Task: TaskWatchDrill.For(r.ID)}}
}

// DrillStakes returns the side effects of a drill, for the confirmation prompt.
func DrillStakes(r client.DrillRequest) []string {
	lines := []string{
		fmt.Sprintf("This copies %s of %s at %s, and runs your drill hooks on the copies.",
			DrillScope(r.DrillOptions), r.Cluster, client.Naming{}.SiteName(r.BackendID)),
		"Instances keep working. The storage gets more load, and may take a snapshot of each volume.",
	}
	if r.Boot != nil {
		lines = append(lines, bootWarning(r.Boot))
	}
	if r.Keep != "" {
		lines = append(lines, "The copies stay for "+r.Keep+", and hold the data of their volumes. "+
			"No other drill starts before they are gone.")
	}
	return lines
}

// NotProved returns what even a drill that has passed leaves open.
func NotProved() []string {
	return notProved("That the former primary can be fenced, and that instances start at the target.")
}

func notProved(aboutInstances string) []string {
	return []string{
		"That the promotion works: a drill copies replicas, and promotes none.",
		aboutInstances,
		"That the copies show one instant across volumes, or that an application can use them, unless your hooks test that.",
		"That the replicas have writes newer than their age, or that bytes outside a sample are equal.",
	}
}
