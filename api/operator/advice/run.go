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
		return describeDrill(r)
	}
	return describeRun(Capitalize(runSubject(r)), r)
}

func describeRun(name string, r client.Run) Sentence {
	switch r.State {
	case client.RunRunning:
		if step, waiting := waitingStep(r); waiting {
			return Statement(Warn, "%s is retrying step %s", name, step.Name).with(step.WaitsFor)
		}
		return Statement(Busy, "%s is %s", name, currentActivity(r))
	case client.RunStopped:
		return Statement(Bad, "%s has stopped%s", name, stoppedAt(r)).with(r.Error)
	case client.RunFailed:
		return Statement(Bad, "%s has failed", name).with(r.Error)
	case client.RunCancelled:
		return Statement(Warn, "%s was cancelled", name).with(r.Error)
	case client.RunSuperseded:
		return Statement(Warn, "%s was replaced by a later request", name)
	}

	took := Duration(r.FinishedAt.Sub(r.RequestedAt))
	if n := Unfollowed(r); n > 0 {
		return Statement(Warn, "%s finished in %s, but %s could not be recovered", name, took, explain.Count(n, "instance"))
	}
	if HasStep(r, client.StageMove, client.StepSkipped) {
		return Statement(Warn, "%s finished in %s, but instance recovery was skipped", name, took)
	}
	return Statement(Good, "%s finished in %s", name, took)
}

// runSubject begins a clause about a run.
func runSubject(r client.Run) string {
	if r.Kind == client.KindFollow {
		return "instance recovery for " + r.Cluster
	}
	return "the failover of " + r.Cluster
}

func currentActivity(r client.Run) string {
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
		text += ", without a switch to " + r.SiteName(r.Target)
	}
	return text
}

// StepsIn returns the steps of a run that are in a state.
func StepsIn(r client.Run, state string) []client.RunStep {
	return filter(r.Steps, func(s client.RunStep) bool { return s.State == state })
}

// HasStep reports whether a step of a stage is in a state.
func HasStep(r client.Run, stage, state string) bool {
	return slices.ContainsFunc(r.Steps, func(s client.RunStep) bool { return s.Stage == stage && s.State == state })
}

// Switched reports whether the volumes have reached the target of a run.
func Switched(r client.Run) bool {
	return !slices.ContainsFunc(r.Steps, func(s client.RunStep) bool {
		return s.Stage == client.StageFailover && s.State != client.StepDone
	})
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
	if s.WaitsFor != "" {
		where = join(", ", where, "retrying")
	}
	if s.SkippedBy != "" {
		where = "by " + s.SkippedBy
	}

	levels := map[string]Level{
		client.StepRunning: Busy,
		client.StepDone:    Good,
		client.StepFailed:  Bad,
		client.StepSkipped: Warn,
	}
	return Sentence{Level: levels[s.State], Text: s.State, More: join(": ", where, cmp.Or(s.Message, s.WaitsFor))}
}

// RunSteps returns what a run needs from an operator, if it is the newest of its cluster.
func RunSteps(r client.Run) []Step {
	n := Unfollowed(r)
	step, waiting := waitingStep(r)

	switch {
	case r.Drill != nil:
		return drillSteps(r)
	case waiting:
		return waitingRunSteps(r, step)
	case r.State == client.RunRunning:
		return []Step{{
			Code: "run_running", Level: Busy,
			Summary: "a run of " + r.Cluster + " is " + currentActivity(r),
			Task:    TaskWatchRun.For(r.ID),
		}}
	case r.State == client.RunStopped:
		return stoppedRunSteps(r)
	case n > 0 && r.State != client.RunSuperseded:
		return []Step{{
			Code: "instances_not_recovered", Level: Warn,
			Summary: fmt.Sprintf("the last run of %s ended with %s that may not work",
				r.Cluster, explain.Count(n, "instance")),
			Task: recoverInstances(r).With("--wait"),
			Note: "to check and repair the instances",
		}}
	}
	return nil
}

// waitingStep returns the first step that waits for a fault to end.
func waitingStep(r client.Run) (client.RunStep, bool) {
	return find(r.Steps, func(s client.RunStep) bool { return s.WaitsFor != "" && r.State == client.RunRunning })
}

// waitingRunSteps lists the options for a run that retries a step by itself.
func waitingRunSteps(r client.Run, waiting client.RunStep) []Step {
	steps := []Step{{
		Code: "run_retrying", Level: Bad,
		Summary: "a run of " + r.Cluster + " is retrying step " + waiting.Name,
		Detail:  waiting.WaitsFor,
		Action:  "fix the cause, and the run continues by itself",
		Task:    TaskWatchRun.For(r.ID),
	}}
	if waiting.Stage == client.StageMove && !r.Asked.HostsOff {
		steps = append(steps, lostHostStep(r))
	}
	if waiting.Retries > 0 && waiting.Stage != client.StageFailover {
		steps = append(steps, skipStep(r, waiting))
	}
	return append(steps, followUp("or give up the run", TaskCancelRun.For(r.ID)))
}

func skipStep(r client.Run, failed client.RunStep) Step {
	action := "or continue without step " + failed.Name
	if failed.Stage == client.StageFence {
		action = "or power off its hosts yourself, and continue without step " + failed.Name
	}
	return followUp(action, TaskSkipStep.For(r.ID))
}

// stoppedRunSteps lists the options for a stopped run, the safest first: retry, replace, skip, cancel.
func stoppedRunSteps(r client.Run) []Step {
	failed, _ := Culprit(r)
	steps := slices.Concat(retrySteps(r, failed), replacementSteps(r, failed))

	// A planned failover cannot do without its list of instances.
	if Switched(r) || failed.Stage != client.StageList {
		steps = append(steps, skipStep(r, failed))
	}

	// A run that is restarting its instances has given up the failover already.
	if !Switched(r) && failed.Stage != client.StageStart {
		steps = append(steps, followUp("or give up the failover", TaskCancelRun.For(r.ID)))
	}
	return steps
}

func retrySteps(r client.Run, failed client.RunStep) []Step {
	retry := Step{
		Code: "run_stopped", Level: Bad,
		Summary: "a run of " + r.Cluster + " has stopped" + stoppedAt(r),
		Detail:  r.Error,
		Action:  "fix the cause, then try again",
		Task:    TaskRetryRun.For(r.ID),
	}
	if r.Policy == "" || failed.Stage != client.StageFence {
		return []Step{retry}
	}

	// The site may have returned since the auto-failover policy decided to fence it.
	check := Step{
		Finding: retry.Finding,
		Action:  "see whether the site is still unreachable",
		Task:    TaskShowPolicy.For(r.Policy),
	}
	return []Step{check, followUp("then, if it is, "+retry.Action, retry.Task)}
}

// replacementSteps advises a new run with other lost hosts, because a retry cannot change a run's options.
func replacementSteps(r client.Run, failed client.RunStep) (steps []Step) {
	if !isReplaceable(r) {
		return nil
	}

	hasBlockedInstances := r.Counts[client.ServerBlocked] > 0
	if !r.Asked.HostsOff && (hasBlockedInstances || failed.Stage == client.StageList) {
		steps = append(steps, lostHostStep(r))
	}
	if hasBlockedInstances && len(LostHosts(r.Asked)) > 0 {
		steps = append(steps, followUp("or, if no host with a blocked instance is lost after all", recoverInstances(r).With("--wait")))
	}
	return steps
}

func lostHostStep(r client.Run) Step {
	const action = "or, if a compute host is lost and you know that it is powered off"
	return followUp(action, recoverInstances(r).With("--lost-host HOST --wait"))
}

// isReplaceable reports whether an instance recovery may supersede a stopped run: the volumes have failed
// over, and no hook is outstanding.
func isReplaceable(r client.Run) bool {
	return Switched(r) && !slices.ContainsFunc(r.Steps, func(s client.RunStep) bool {
		return s.Stage == client.StageAfter && s.State != client.StepDone && s.State != client.StepSkipped
	})
}

// Following returns what the newest run of a cluster needs, or else what its instances need.
func Following(cl client.Cluster) []Step {
	r := *cmp.Or(cl.Run, &client.Run{Cluster: cl.Name})
	steps := runOrAttachmentSteps(cl, r)
	if len(steps) == 0 || !cl.SiteHosts || !ServersWait(cl) || r.Asked.HostsOff || cl.PreviousSite == "" {
		return steps
	}
	return slices.Insert(steps, 1, followUp(
		"or, if you know that all compute hosts of "+cl.SiteName(cl.PreviousSite)+" are powered off",
		TaskSiteFailover.At("", cl.SiteLabel(cl.PreviousSite)).With("--instances --hosts-off", LeaveFlags(r.Asked), "--enable --wait"),
	))
}

func runOrAttachmentSteps(cl client.Cluster, r client.Run) []Step {
	steps := RunSteps(r)
	if len(steps) > 0 {
		steps[0].others = append(steps[0].others, mainCause(r))
	}
	if len(steps) > 0 || cl.StaleAttachments+cl.StaleDisks == 0 || cl.Failover != "" || cl.Held {
		return steps
	}
	var stale []string
	if cl.StaleAttachments > 0 {
		stale = append(stale, explain.Count(cl.StaleAttachments, "attachment"))
	}
	if cl.StaleDisks > 0 {
		stale = append(stale, explain.Count(cl.StaleDisks, "instance disk")+" in use")
	}
	return []Step{{
		Code: "stale_attachments", Level: Warn,
		Summary: fmt.Sprintf("%s has %s at a former primary, and no reboot changes that", cl.Name, strings.Join(stale, " and ")),
		Note:    "to connect Nova instances to " + cl.SiteName(cl.ActiveBackendID),
		Task:    TaskServers.In(cl.Name).With("--wait"),
	}}
}

// ServersWait reports whether a new run could recover instances that the last failover has left unrecovered.
func ServersWait(cl client.Cluster) bool {
	r := *cmp.Or(cl.Run, &client.Run{State: client.RunDone})
	if r.Finished() {
		return cl.StaleAttachments+cl.StaleDisks+Unfollowed(r) > 0 && cl.Failover == "" && !cl.Held
	}
	return r.State == client.RunStopped && isReplaceable(r)
}

// recoverInstances returns a new run that leaves the same instances alone. It names no
// lost host, because that host may be running again.
func recoverInstances(r client.Run) Task { return TaskServers.In(r.Cluster).With(LeaveFlags(r.Asked)) }

// LeaveFlags returns a run's --leave flags. Tenants choose the names, so they are quoted for a shell.
func LeaveFlags(o client.RunOptions) (flags string) {
	for _, name := range o.Leave {
		flags = join(" ", flags, "--leave '"+strings.ReplaceAll(name, "'", `'\''`)+"'")
	}
	return flags
}

// Skipping warns of what happens if a run continues without its first failed step.
func Skipping(r client.Run) string {
	failed, ok := Culprit(r)
	if !ok {
		return "The run continues without a step that has failed."
	}
	if r.Policy != "" && failed.Stage == client.StageFence {
		return "All clusters of policy " + r.Policy + " fail over without a fence, " +
			"even if their site answers again: see 'lockstep auto show'. " +
			"Instances that still run at the former primary lose their writes."
	}
	warnings := map[string]string{
		client.StageFence: "The hosts of step " + failed.Name + " do not count as powered off, and may still write.",
		client.StageList:  "No instance is recovered.",
		client.StageStop:  "The failover begins although instances still run, and these may lose writes.",
		client.StageMove:  "Instances that are not yet recovered stay as they are, and may not work.",
		client.StageStart: "Instances that the run has stopped stay stopped.",
	}
	return cmp.Or(warnings[failed.Stage], "The run continues as if step "+failed.Name+" had succeeded.")
}

// Cancelling warns of what happens if a run is cancelled now.
func Cancelling(r client.Run) string {
	failed, _ := Culprit(r)
	switch {
	case r.Drill != nil && r.Drill.Boot != nil:
		return "Its test instances and copies are removed, with all that they have written."
	case r.Drill != nil:
		return "Its copies are removed, with all that tests have written to them."
	case failed.Stage == client.StageStart:
		return Skipping(r)
	case r.Policy != "" && !Switched(r):
		return "The failover does not happen. Hosts that the fence has powered off stay off. " +
			"The policy stays disarmed until 'lockstep auto arm " + r.Policy + "'."
	case Switched(r):
		return "The volumes stay at " + r.SiteName(r.Target) + ". Instances that are not yet recovered stay as they are, and may not work."
	}
	return "The failover does not happen. Instances that the run has stopped start where they were."
}

// Abandoning warns of what happens if a drill ends without its clean-up.
func Abandoning(client.Run) string {
	return "Its copies and snapshots stay on the storage, with the data of their volumes, until the next drill removes them."
}

// Took returns how long a step took, or "" if it has not ended.
func Took(s client.RunStep) string { return Lasted(s.StartedAt, s.FinishedAt) }

// Culprit returns the failed step to which a skip applies. That is the first one, unless the run has given up
// and failed to restart its instances.
func Culprit(r client.Run) (client.RunStep, bool) {
	failed := filter(r.Steps, func(s client.RunStep) bool {
		return s.State == client.StepFailed || (s.Retries > 0 && s.WaitsFor != "")
	})
	if len(failed) == 0 {
		return client.RunStep{}, false
	}
	if last := failed[len(failed)-1]; last.Stage == client.StageStart {
		return last, true
	}
	return failed[0], true
}
