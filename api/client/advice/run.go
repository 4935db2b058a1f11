package advice

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/lockstep-storage/lockstep/api/client"
)

// Run says how far a run is, or how it has ended.
func Run(r client.Run) Sentence {
	name := "The run of " + r.Cluster
	switch r.State {
	case client.RunRunning:
		return say(Busy, "%s is %s.", name, underWay(r))
	case client.RunStopped:
		return say(Bad, "%s has stopped%s.", name, stoppedAt(r)).with(r.Error)
	case client.RunFailed:
		return say(Bad, "%s has failed.", name).with(r.Error)
	case client.RunCancelled:
		return say(Warn, "%s was cancelled.", name).with(r.Error)
	case client.RunSuperseded:
		return say(Warn, "%s was replaced by a later request.", name)
	}
	took := Duration(r.FinishedAt.Sub(r.RequestedAt))
	if n := Unfollowed(r); n > 0 {
		return say(Warn, "%s ended after %s, but %s did not follow.", name, took, count(n, "server"))
	}
	return say(Good, "%s is done, after %s.", name, took)
}

func underWay(r client.Run) string {
	names := ""
	for _, s := range StepsIn(r, client.StepRunning) {
		names = join(" and ", names, "step "+s.Name)
	}
	if names == "" {
		return "waiting for a member that can do its next step"
	}
	return "at " + names
}

func stoppedAt(r client.Run) (text string) {
	if failed := StepsIn(r, client.StepFailed); len(failed) > 0 {
		text = " at step " + failed[0].Name
	}
	if !Switched(r) {
		text += ", without a switch to " + r.Target
	}
	return text
}

// StepsIn returns the steps of a run that are in a state.
func StepsIn(r client.Run, state string) []client.RunStep {
	return slices.DeleteFunc(slices.Clone(r.Steps), func(s client.RunStep) bool { return s.State != state })
}

// Switched reports whether the volumes have reached the target of a run.
func Switched(r client.Run) bool {
	return !slices.ContainsFunc(r.Steps, func(s client.RunStep) bool { return s.Stage == client.StageFailover && s.State != client.StepDone })
}

// RunStep says in one word how far a step is. More has the details.
func RunStep(s client.RunStep) Sentence {
	where := ""
	if s.Executor != "" {
		where = "on " + s.Executor
	}
	if s.Attempt > 1 {
		where = join(", ", where, fmt.Sprintf("attempt %d", s.Attempt))
	}
	if s.SkippedBy != "" {
		where = "by " + s.SkippedBy
	}
	levels := map[string]Level{client.StepRunning: Busy, client.StepDone: Good, client.StepFailed: Bad, client.StepSkipped: Warn}
	return Sentence{Level: levels[s.State], Text: s.State, More: join(": ", where, s.Message)}
}

// RunSteps returns what a run needs from an operator, if it is the newest of its cluster.
func RunSteps(r client.Run) []Step {
	switch n := Unfollowed(r); {
	case r.State == client.RunRunning:
		return []Step{{Level: Busy, Problem: "a run of " + r.Cluster + " is " + underWay(r), Command: "lockstep run watch " + r.ID}}
	case r.State == client.RunStopped:
		return stoppedRun(r)
	case n > 0 && r.State != client.RunSuperseded:
		return []Step{{
			Level: Warn, Problem: fmt.Sprintf("the last run of %s ended with %s that may not work", r.Cluster, count(n, "server")),
			Command: "lockstep servers follow " + r.Cluster + " --wait", Note: "to check and repair the servers",
		}}
	}
	return nil
}

func stoppedRun(r client.Run) []Step {
	steps := []Step{{
		Level: Bad, Problem: join(": ", "a run of "+r.Cluster+" has stopped"+stoppedAt(r), r.Error),
		Action: "fix the cause, then try again", Command: "lockstep run retry " + r.ID + " --wait",
	}}
	names, servers := "", false
	for _, s := range StepsIn(r, client.StepFailed) {
		names = join(" and ", names, "step "+s.Name)
		servers = servers || s.Stage == client.StageMove || s.Stage == client.StageList
	}
	if servers && Switched(r) { // a retry cannot change the options
		steps = append(steps, Step{
			Level: Warn, Action: "or, if a compute host is lost and you know that it is powered off",
			Command: "lockstep servers follow " + r.Cluster + " --lost-host HOST --wait",
		})
	}
	steps = append(steps, Step{Level: Warn, Action: "or continue without " + cmp.Or(names, "the step"), Command: "lockstep run skip " + r.ID + " --wait"})
	if !Switched(r) {
		steps = append(steps, Step{Level: Warn, Action: "or give up the failover", Command: "lockstep run cancel " + r.ID + " --wait"})
	}
	return steps
}

// lastRun returns the steps for the newest run of a cluster.
func lastRun(cl client.Cluster) []Step {
	if cl.Run == nil {
		return nil
	}
	return RunSteps(*cl.Run)
}
