package advice

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/lockstep-storage/lockstep/api/client"
	"github.com/lockstep-storage/lockstep/fsm/explain"
)

// drill is [Run] for a drill.
func drill(r client.Run) Sentence {
	d, name := r.Drill, fmt.Sprintf("The drill of %s at %s", r.Cluster, r.Target)
	switch {
	case DrillFailed(r):
		return say(Bad, "%s has failed at step %s.", name, failedTest(r)).with(r.Error)
	case d.Passed && Caveat(d) != "":
		return say(Warn, "%s has passed with %s, but %s.", name, explain.Count(d.Tested, "volume"), Caveat(d)).with(keptLess(r))
	case d.Passed:
		return say(Good, "%s has passed with %s.", name, explain.Count(d.Tested, "volume")).with(keptLess(r))
	case r.Finished() || r.Error != "" || r.CancelledBy != "":
		return say(Warn, "%s was cancelled, and proves nothing.", name).with(r.Error)
	}
	return say(Busy, "%s is %s.", name, underWay(r)).with(DrillProgress(d))
}

// keptLess explains why the copies of a passed drill are missing before their time, if they are.
func keptLess(r client.Run) string {
	for _, s := range StepsIn(r, client.StepCancelled) {
		if s.Stage == client.StageKeep {
			return "a failover, a restore or an operator has ended its --keep early"
		}
	}
	return ""
}

// DrillFailed reports whether a test of a drill has failed.
func DrillFailed(r client.Run) bool { return failedTest(r) != "" }

func failedTest(r client.Run) string {
	for _, s := range StepsIn(r, client.StepFailed) {
		if s.Stage != client.StageForecast {
			return s.Name
		}
	}
	return ""
}

// DrillResult says in one word what a drill has shown.
func DrillResult(r client.Run) string {
	return map[Level]string{Bad: "failed", Good: "passed", Busy: "running", Warn: map[bool]string{true: "passed", false: "cancelled"}[r.Drill.Passed]}[drill(r).Level]
}

// DrillVerdict is [DrillResult] for a row of a list. More has the cause of a failure or a warning.
func DrillVerdict(r client.Run) Sentence {
	said := Sentence{Level: drill(r).Level, Text: DrillResult(r), More: r.Error}
	if r.Drill.Passed && Caveat(r.Drill) != "" {
		said.Text, said.More = said.Text+" with warnings", Caveat(r.Drill)
	}
	if !r.Finished() && said.Level != Busy {
		said.Text += " (not cleaned up)"
	}
	if r.Drill.Alike > 0 {
		said.Text += fmt.Sprintf(" (and %d more that day)", r.Drill.Alike)
	}
	return said
}

// DrillProgress counts the volumes of a drill. It is empty until they are chosen.
func DrillProgress(d *client.Drill) string {
	if d.Chosen == 0 {
		return ""
	}
	text := fmt.Sprintf("%d of %s tested", d.Tested, explain.Count(d.Chosen, "volume"))
	if d.Failed > 0 {
		text += fmt.Sprintf(", %d failed", d.Failed)
	}
	return text
}

// Staying counts what a forced failover would leave behind. It is empty if that is nothing.
func Staying(d *client.Drill) (text string) {
	if n := d.StayingVolumes.Count; n > 0 {
		text = explain.Count(n, "volume")
	}
	if n := d.StayingServers.Count; n > 0 {
		text = join(" and ", text, explain.Count(n, "instance"))
	}
	return text
}

// Caveat says why a failover may not bring everything back, although a drill has passed. It has the
// cause of the first warning, and is empty if the drill has found no reason.
func Caveat(d *client.Drill) (text string) {
	if staying := Staying(d); staying != "" {
		text = staying + " would stay behind"
	}
	if n := d.UnknownServers.Count; n > 0 {
		text = join(", and ", text, "the readiness of "+explain.Count(n, "instance")+" is unknown")
	}
	if len(d.Warnings) > 0 {
		cause, _, _ := strings.Cut(d.Warnings[0], ": ")
		text = join(", and ", text, cause)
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
	return text
}

// Leftovers says what has become of the copies of a drill.
func Leftovers(r client.Run) Sentence {
	things := "copies"
	if r.Drill.Boot != nil {
		things = "test instances and copies"
	}
	switch clean := r.Steps[len(r.Steps)-1]; {
	case clean.State == client.StepDone && r.Drill.Boot != nil:
		return say(Good, "No test instance, no copy and no snapshot of it is left.")
	case clean.State == client.StepDone:
		return say(Good, "No copy and no snapshot of it is left.")
	case clean.State == client.StepSkipped:
		return say(Warn, "Its clean-up was abandoned by %s: %s and snapshots may be left until the next drill.", clean.SkippedBy, things)
	case r.Drill.CleanUpError != "":
		return say(Warn, "Its clean-up has failed so far, and is repeated.").with(r.Drill.CleanUpError)
	case !r.Drill.KeptUntil.IsZero():
		return say(Busy, "Its %s stay until %s.", things, minute(r.Drill.KeptUntil))
	}
	return say(Busy, "It has not cleaned up yet.")
}

func minute(t time.Time) string { return t.UTC().Format("2006-01-02 15:04 UTC") }

// drillSteps is [RunSteps] for a drill.
func drillSteps(r client.Run) []Step {
	switch name := "a drill of " + r.Cluster; {
	case r.Finished():
		return nil
	case r.Drill.CleanUpError != "":
		return []Step{
			{Level: Warn, Problem: name + " cannot clean up: " + r.Drill.CleanUpError, Action: "fix the cause; the clean-up repeats by itself"},
			{Level: Warn, Action: "or, if a site is lost for good", Command: "lockstep drills abandon " + r.ID},
		}
	case !r.Drill.KeptUntil.IsZero():
		return []Step{{
			Level: Busy, Problem: name + " keeps its copies until " + minute(r.Drill.KeptUntil),
			Command: "lockstep drills cancel " + r.ID, Note: "to remove them earlier",
		}}
	}
	return []Step{{Level: Busy, Problem: "a drill of " + r.Cluster + " is " + underWay(r), Command: "lockstep drills watch " + r.ID}}
}

// DrillStakes returns what a prompt names before the user confirms a drill.
func DrillStakes(r client.DrillRequest) []string {
	lines := []string{
		fmt.Sprintf("This copies %s of %s at %s, and runs your drill steps on the copies.", DrillScope(r.DrillOptions), r.Cluster, r.BackendID),
		"Instances keep working. The storage gets more load, and may take a snapshot of each volume.",
	}
	if r.Boot != nil {
		lines = append(lines, bootStakes(r.Boot))
	}
	if r.Keep != "" {
		lines = append(lines, "The copies stay for "+r.Keep+", and hold the data of their volumes. No other drill starts before they are gone.")
	}
	return lines
}

// NotProved returns what even a drill that has passed leaves open.
func NotProved() []string {
	return notProved("That the former primary can be fenced, and that instances start at the target.")
}

func notProved(ofServers string) []string {
	return []string{
		"That the promotion works: a drill copies replicas, and promotes none.",
		ofServers,
		"That the copies show one instant across volumes, or that an application can use them, unless your own steps test that.",
		"That the replicas have writes newer than their age, or that bytes outside a sample are equal.",
	}
}

// Terms says what is promised.
func Terms(t client.Terms) string {
	var parts []string
	if t.MaxLoss != "" {
		parts = append(parts, "lose at most "+t.MaxLoss)
	}
	if t.DrillEvery != "" {
		parts = append(parts, fmt.Sprintf("drill %s every %s", DrillScope(client.DrillOptions{Sample: t.Sample}), t.DrillEvery))
	}
	if len(parts) == 0 {
		return "nothing"
	}
	return strings.Join(parts, "; ")
}

// Drilled says in a few words what the drills of a site have shown.
func Drilled(s client.Standing) Sentence {
	said := say(Unknown, "not drilled")
	if s.Passed != "" {
		said = say(Good, "drill passed on %s", minute(s.PassedAt))
	}
	if s.Caveat != "" {
		said = say(Warn, "%s, but %s", said.Text, s.Caveat)
	}
	if s.Failed != "" {
		said = say(Bad, "drill failed")
	}
	if slices.ContainsFunc(s.Breaches, func(b client.Breach) bool { return b.Kind == client.BreachOverdue }) {
		said.More = "the next is overdue"
	} else if !s.NextAt.IsZero() {
		said.More = "next from " + minute(s.NextAt)
	}
	return said
}
