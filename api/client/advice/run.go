package advice

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/lockstep-storage/lockstep/api/client"
	"github.com/lockstep-storage/lockstep/fsm/explain"
)

// Run says how far a run is, or how it has ended.
func Run(r client.Run) Sentence {
	if r.Drill != nil {
		return drill(r)
	}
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
		return say(Warn, "%s ended after %s, but %s could not be recovered.", name, took, explain.Count(n, "instance"))
	}
	if slices.ContainsFunc(StepsIn(r, client.StepSkipped), func(s client.RunStep) bool { return s.Stage == client.StageMove }) {
		return say(Warn, "%s ended after %s, but instance recovery was skipped.", name, took)
	}
	return say(Good, "%s is done, after %s.", name, took)
}

func underWay(r client.Run) string {
	names := ""
	for _, s := range StepsIn(r, client.StepRunning) {
		names = join(" and ", names, "step "+s.Name)
	}
	if names == "" && r.Policy != "" && r.Failover == "" {
		return "waiting for the checks of policy " + r.Policy
	}
	if names == "" {
		return "waiting for a member that can do its next step"
	}
	return "at " + names
}

func stoppedAt(r client.Run) (text string) {
	if failed, ok := Culprit(r); ok {
		text = " at step " + failed.Name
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
	case r.Drill != nil:
		return drillSteps(r)
	case r.State == client.RunRunning:
		return []Step{{Level: Busy, Problem: "a run of " + r.Cluster + " is " + underWay(r), Command: "lockstep run watch " + r.ID}}
	case r.State == client.RunStopped:
		return stoppedRun(r)
	case n > 0 && r.State != client.RunSuperseded:
		return []Step{{
			Level: Warn, Problem: fmt.Sprintf("the last run of %s ended with %s that may not work", r.Cluster, explain.Count(n, "instance")),
			Command: followAgain(r) + " --wait", Note: "to check and repair the instances", Task: Task{Kind: TaskServers, Cluster: r.Cluster},
		}}
	}
	return nil
}

func stoppedRun(r client.Run) []Step {
	steps := []Step{{
		Level: Bad, Problem: join(": ", "a run of "+r.Cluster+" has stopped"+stoppedAt(r), r.Error),
		Action: "fix the cause, then try again", Command: "lockstep run retry " + r.ID + " --wait",
	}}
	failed, _ := Culprit(r)
	if r.Policy != "" && failed.Stage == client.StageFence {
		steps = append(steps, Step{Level: Warn, Action: "then, if it is, " + steps[0].Action, Command: steps[0].Command})
		steps[0].Action, steps[0].Command = "see whether the site is still unreachable", "lockstep auto show "+r.Policy
	}
	if replaceable(r) && !r.Asked.HostsOff && (r.Counts[client.ServerBlocked] > 0 || failed.Stage == client.StageList) { // a retry cannot change the options
		steps = append(steps, Step{
			Level: Warn, Action: "or, if a compute host is lost and you know that it is powered off",
			Command: followAgain(r) + " --lost-host HOST --wait",
		})
	}
	if replaceable(r) && r.Counts[client.ServerBlocked] > 0 && len(LostHosts(r.Asked)) > 0 {
		steps = append(steps, Step{Level: Warn, Action: "or, if no host with a blocked instance is lost after all", Command: followAgain(r) + " --wait"})
	}
	if Switched(r) || failed.Stage != client.StageList { // a planned failover needs its list
		action := "or continue without step " + failed.Name
		if failed.Stage == client.StageFence {
			action = "or power off its hosts yourself, and continue without step " + failed.Name
		}
		steps = append(steps, Step{Level: Warn, Action: action, Command: "lockstep run skip " + r.ID + " --wait"})
	}
	if !Switched(r) && failed.Stage != client.StageStart {
		steps = append(steps, Step{Level: Warn, Action: "or give up the failover", Command: "lockstep run cancel " + r.ID + " --wait"})
	}
	return steps
}

// replaceable reports whether a stopped run makes way for one in which servers follow.
func replaceable(r client.Run) bool {
	return Switched(r) && !slices.ContainsFunc(r.Steps, func(s client.RunStep) bool {
		return s.Stage == client.StageAfter && s.State != client.StepDone && s.State != client.StepSkipped
	})
}

// Following returns what the newest run of a cluster needs, or else what its servers do.
func Following(cl client.Cluster) []Step {
	r := *cmp.Or(cl.Run, &client.Run{Cluster: cl.Name})
	steps := following(cl, r)
	if len(steps) == 0 || !cl.SiteHosts || !ServersWait(cl) || r.Asked.HostsOff || cl.PreviousSite == "" {
		return steps
	}
	old := cl.PreviousSite
	return slices.Insert(steps, 1, Step{
		Level: Warn, Action: "or, if you know that all compute hosts of " + old + " are powered off",
		Command: "lockstep failover --site " + old + " --servers --hosts-off" + LeaveFlags(r.Asked) + " --enable --wait",
	})
}

func following(cl client.Cluster, r client.Run) []Step {
	if steps := RunSteps(r); len(steps) > 0 || cl.StaleAttachments == 0 || cl.Failover != "" || cl.Held {
		return steps
	}
	return []Step{{
		Level: Warn, Problem: fmt.Sprintf("%s has %s at a former primary, and no reboot changes that", cl.Name, explain.Count(cl.StaleAttachments, "attachment")),
		Command: "lockstep servers follow " + cl.Name + " --wait", Note: "to connect Nova instances to " + cl.ActiveBackendID,
		Task: Task{Kind: TaskServers, Cluster: cl.Name},
	}}
}

// ServersWait reports whether a cluster has servers that a new run could make follow its last switch.
func ServersWait(cl client.Cluster) bool {
	r := *cmp.Or(cl.Run, &client.Run{State: client.RunDone})
	if r.Finished() {
		return cl.StaleAttachments+Unfollowed(r) > 0 && cl.Failover == "" && !cl.Held
	}
	return r.State == client.RunStopped && replaceable(r)
}

// followAgain returns the command for a new run that leaves the same servers alone. It names no
// lost host, because that may be on again. It quotes the names, which tenants choose.
func followAgain(r client.Run) string {
	return "lockstep servers follow " + r.Cluster + LeaveFlags(r.Asked)
}

// LeaveFlags spells for a shell the servers that a run leaves. Each flag begins with a space.
func LeaveFlags(o client.RunOptions) string {
	var flags strings.Builder
	for _, name := range o.Leave {
		flags.WriteString(" --leave '" + strings.ReplaceAll(name, "'", `'\''`) + "'")
	}
	return flags.String()
}

// Skipping warns of what happens if a run continues without its first failed step.
func Skipping(r client.Run) string {
	failed, ok := Culprit(r)
	if !ok {
		return "The run continues without a step that has failed."
	}
	if r.Policy != "" && failed.Stage == client.StageFence {
		return "All clusters of policy " + r.Policy + " fail over without a fence, even if their site answers again: see 'lockstep auto show'. " +
			"Instances that still run at the former primary lose their writes."
	}
	return cmp.Or(map[string]string{
		client.StageFence: "The hosts of step " + failed.Name + " do not count as powered off, and may still write.",
		client.StageList:  "No instance is recovered.",
		client.StageStop:  "The failover begins although instances still run, and these may lose writes.",
		client.StageMove:  "Instances that are not yet recovered stay as they are, and may not work.",
		client.StageStart: "Instances that the run has stopped stay stopped.",
	}[failed.Stage], "The run continues as if step "+failed.Name+" had succeeded.")
}

// Cancelling warns of what happens if a run is cancelled now.
func Cancelling(r client.Run) string {
	switch failed, _ := Culprit(r); {
	case r.Drill != nil && r.Drill.Boot != nil:
		return "Its test instances and copies are removed, with all that they have written."
	case r.Drill != nil:
		return "Its copies are removed, with all that tests have written to them."
	case failed.Stage == client.StageStart:
		return Skipping(r)
	case r.Policy != "" && !Switched(r):
		return "The failover does not happen. Hosts that the fence has powered off stay off. The policy stays disarmed until 'lockstep auto arm " + r.Policy + "'."
	case Switched(r):
		return "The volumes stay at " + r.Target + ". Instances that are not yet recovered stay as they are, and may not work."
	}
	return "The failover does not happen. Instances that the run has stopped start where they were."
}

// Abandoning warns of what happens if a drill ends without its clean-up.
func Abandoning(client.Run) string {
	return "Its copies and snapshots stay on the storage, with the data of their volumes, until the next drill removes them."
}

// Took returns how long a step took, or "" if it has not ended.
func Took(s client.RunStep) string {
	if s.StartedAt.IsZero() || s.FinishedAt.IsZero() {
		return ""
	}
	return Duration(s.FinishedAt.Sub(s.StartedAt))
}

// Culprit returns the failed step that a skip would pass. A run that starts servers again has
// given up all earlier steps.
func Culprit(r client.Run) (client.RunStep, bool) {
	failed := StepsIn(r, client.StepFailed)
	if len(failed) == 0 {
		return client.RunStep{}, false
	}
	if last := failed[len(failed)-1]; last.Stage == client.StageStart {
		return last, true
	}
	return failed[0], true
}
