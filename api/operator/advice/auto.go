package advice

import (
	"slices"
	"strings"
	"time"

	"github.com/lockstep-storage/lockstep/api/client"
	"github.com/lockstep-storage/lockstep/fsm"
)

// PauseDuration is how long the screens offer to pause a policy that counts down.
const PauseDuration = "1h"

// Auto says what an auto-failover policy does now.
func Auto(p client.AutoPolicy) Sentence { return describePolicy("Policy "+p.Name, p) }

// policyClause is [Auto] as a part of another sentence.
func policyClause(p client.AutoPolicy) string { return describePolicy("policy "+p.Name, p).Clause() }

func describePolicy(name string, p client.AutoPolicy) Sentence {
	switch fsm.AutoState(p.State) {
	case fsm.AutoReady:
		if len(p.UndrilledClusters) > 0 {
			return readyWithoutDrill(name, p)
		}
		if p.Mode == string(fsm.AutoAdvise) {
			return Statement(Good, "%s monitors the active site, and would only advise a failover to %s", name, p.SiteName(p.Target))
		}
		return Statement(Good, "%s would fail over to %s if the active site were lost", name, p.SiteName(p.Target))
	case fsm.AutoUnready:
		return Statement(Warn, "%s could not fail over now", name).with(p.Why)
	case fsm.AutoPaused:
		return Statement(Warn, "%s is paused until %s UTC, and decides at once if the active site is unreachable then", name, p.PausedUntil.UTC().Format(time.DateTime))
	case fsm.AutoDisarmed:
		if f := p.Failover; f != nil {
			return Statement(Warn, "%s failed over to %s on %s UTC, and %s", name, p.SiteName(f.Target), f.At.UTC().Format(time.DateTime), wholeLoss(*f)).
				with("It is disarmed, and will not act again until you arm it.")
		}
		return Statement(Warn, "%s is disarmed, and will not act again until you arm it", name).with(p.Why)
	case fsm.AutoWaiting:
		return Statement(Busy, "%s finds the active site unreachable, and waits for the detection timeout of %s%s", name, p.After, timeLeft(p))
	case fsm.AutoRefused:
		if p.Fence == client.FenceInDoubt {
			return Statement(Bad, "%s has stopped at its fence, and no longer finds the active site unreachable", name).with(p.Why)
		}
		return Statement(Bad, "%s has found the active site unreachable, and does not fail over", name).with(p.Why)
	case fsm.AutoDue:
		return Statement(Bad, "%s advises a failover to %s", name, p.SiteName(p.Target))
	case fsm.AutoActing:
		return Statement(Busy, "%s is fencing the active site, and failing over to %s", name, p.SiteName(p.Target))
	case client.AutoUnknown:
		return Statement(Busy, "%s has not been evaluated yet. The leader evaluates it within 10 s", name)
	default:
		return Statement(Unknown, "%s is off", name)
	}
}

// wholeLoss is [lostWrites] with the writes that no lag covers, for a sentence without further details.
func wholeLoss(f client.FailoverSummary) string {
	if f.Mode != client.Forced || f.Lag == "" {
		return lostWrites(f)
	}
	return lostWrites(f) + ", plus any writes after the last contact"
}

func timeLeft(p client.AutoPolicy) string {
	if p.TimeoutIn == "" {
		return ""
	}
	return ", with " + p.TimeoutIn + " left"
}

// autoWord says the state of a policy in a few words.
func autoWord(p client.AutoPolicy) string {
	state := fsm.AutoState(p.State)
	switch {
	case state == fsm.AutoReady && p.Mode == string(fsm.AutoAdvise):
		return "advises only"
	case state == fsm.AutoReady:
		return "armed"
	case state == fsm.AutoWaiting:
		return "counting down"
	}
	return p.State
}

// readyWithoutDrill has no level: untested replicas are not good, and the operator has accepted them.
func readyWithoutDrill(name string, p client.AutoPolicy) Sentence {
	action := "fail over"
	if p.Mode == string(fsm.AutoAdvise) {
		action = "advise a failover"
	}
	return Statement(Unknown, "%s would %s to %s if the active site were lost, although no drill tests the replicas of %s",
		name, action, p.SiteName(p.Target), strings.Join(p.UndrilledClusters, ", "))
}

// AutoCheck says in a word how a check stands. While the site works, the checks for its loss are not met.
func AutoCheck(c client.AutoCheck) Sentence {
	switch {
	case c.Unchecked:
		return say(Warn, "unchecked")
	case c.Passed:
		return say(Good, "met")
	case fsm.AutoCheck(c).Triggers():
		return Sentence{Text: "not met"}
	}
	return say(Bad, "failed")
}

// AutoSteps returns what a policy needs from an operator.
func AutoSteps(p client.AutoPolicy) []Step {
	status := Auto(p)
	step := Step{
		Level:   status.Level,
		Code:    Code("policy_" + p.State),
		Summary: policyClause(p),
		Detail:  status.More,
		Action:  "see its checks",
		Task:    TaskShowPolicy.For(p.Name),
	}

	state := fsm.AutoState(p.State)
	switch {
	case p.Fence == client.FenceFailed:
		step.Action = "fix the fence, then try again"
		step.Task = TaskRetryRun.For(p.Run)
		return []Step{step, followUp("or power off the hosts of the site yourself, and continue", TaskSkipStep.For(p.Run))}
	case p.Fence == client.FenceInDoubt:
		step.Action = "if the site works, give up the failover"
		step.Task = TaskCancelRun.For(p.Run)
		return []Step{step, followUp("then power on the fenced hosts, and arm the policy", TaskArm.For(p.Name))}
	case state == fsm.AutoDue:
		return dueFailoverSteps(step.Finding, p)
	case state == fsm.AutoWaiting && p.Mode == string(fsm.AutoOn):
		pause := followUp("or, if the site is not lost, pause the policy", TaskPause.For(p.Name).With(PauseDuration))
		pause.Code = CodeCountdown
		step.Code = CodeCountdown
		step.Action = "wait for it, and see its checks"
		return []Step{step, pause}
	case state == fsm.AutoDisarmed && p.Failover != nil:
		step.Detail = ""
		step.Action = "when its clusters are protected again, arm the policy"
		step.Task = TaskArm.For(p.Name)
	case state == fsm.AutoDisarmed:
		step.Action = "when its clusters are protected, arm the policy"
		step.Task = TaskArm.For(p.Name)
	case state == fsm.AutoPaused:
		step.Action = "when the maintenance is over, end the pause"
		step.Task = TaskArm.For(p.Name)
	case state == fsm.AutoActing:
		step.Action = ""
		step.Task = TaskWatchRun.For(p.Run)
	case state == fsm.AutoReady, p.JudgedAt.IsZero():
		return nil
	}

	return []Step{step}
}

// dueFailoverSteps returns the failovers that a policy advises, in its order.
func dueFailoverSteps(due Finding, p client.AutoPolicy) (steps []Step) {
	for i, cluster := range p.Clusters {
		failover := TaskFailover.At(cluster, p.SiteLabel(p.Target)).With(runFlags(client.RunOptions{Servers: p.Servers, Enable: p.Enable}))
		step := Step{Finding: due, Action: "make sure that the site is lost, then fail over", Task: failover}
		if i > 0 {
			step = followUp("then", failover)
		}
		step.needsNova = p.Servers
		steps = append(steps, step)
	}
	return steps
}

func autoNeeds(policies []client.AutoPolicy) (needs []need) {
	for _, p := range policies {
		urgency := rankOutage
		if Auto(p).Level == Warn {
			urgency = rankUpkeep
		}
		steps := AutoSteps(p)
		switch {
		case p.Fence != "": // unlike its run, the policy knows whether the site is back
			needs = append(needs, rankPolicy.effectOf(ofPolicy(p.Run), steps...))
		case fsm.AutoState(p.State) == fsm.AutoActing && p.WaitsFor != "":
		// The steps of its run say more.
		default:
			needs = append(needs, urgency.each(steps...)...)
		}
	}
	return needs
}

// deferToPolicies withdraws the advice to fail over a cluster that a policy is failing over. A manual
// failover would replace the policy's run, and would not wait for the fence.
func deferToPolicies(needs []need, policies []client.AutoPolicy) {
	for _, p := range policies {
		if fsm.AutoState(p.State) != fsm.AutoActing {
			continue
		}
		for i, n := range needs {
			manual := n.steps[0].Task
			if n.rank != rankOutage || !manual.movesCluster() || !slices.Contains(p.Clusters, manual.Cluster) {
				continue
			}
			wait := Step{
				Finding: n.steps[0].Finding,
				Action:  "let policy " + p.Name + " finish the failover",
				Task:    TaskShowPolicy.For(p.Name),
			}
			needs[i] = rankOutage.effectOf(wait.String(), wait)
		}
	}
}

// ofPolicy is the cause of all that waits for a run which a policy has opened.
func ofPolicy(run string) string { return "run " + run }

func followingNeeds(cl client.Cluster) []need {
	steps := Following(cl)
	if len(steps) > 0 && cl.Run != nil && cl.Run.Policy != "" {
		urgency := rankServers
		waiting, _ := waitingStep(*cl.Run)
		if waiting.Stage == client.StageFence || waiting.Stage == client.StageFailover {
			urgency = rankPolicy
		}
		return []need{urgency.effectOf(ofPolicy(cl.Run.ID), steps...)}
	}
	return rankServers.together(steps...)
}
