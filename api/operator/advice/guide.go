package advice

import (
	"fmt"
	"slices"

	"github.com/lockstep-storage/lockstep/api/client"
	"github.com/lockstep-storage/lockstep/fsm"
)

// Stage is one part of the procedure from the loss of a primary site to renewed protection.
type Stage struct {
	Title   string // begins in lower case
	Done    bool
	Current bool // it is the first that is not done

	// Step says what the stage waits for. It has a command once an operator can act, even before the stage is current.
	Step Step
}

// FailbackGuide returns the stages of a cluster's failback in their order. It keeps no progress of its own.
// rescues may be zero if they are unknown.
func FailbackGuide(cl client.Cluster, status client.Status, rescues client.Rescues) []Stage {
	returned := returnStage(cl)
	stages := []Stage{returned, rescueStage(cl, rescues), reprotectStage(cl), syncStage(cl)}
	if !returned.Done { // nothing is known about the site yet
		for i := 1; i < len(stages); i++ {
			stages[i] = Stage{Title: stages[i].Title}
		}
	}
	for _, step := range FencedHosts(status.Guards) {
		stages = append(stages, Stage{Title: "return the compute hosts to service", Step: step})
	}
	stages = slices.Concat(stages, []Stage{switchBackStage(cl)}, drillStages(cl), armStages(cl, status.Auto), keptStages(cl))

	if i := slices.IndexFunc(stages, func(s Stage) bool { return !s.Done }); i >= 0 {
		stages[i].Current = true
	}
	return stages
}

// Guidance sums up the stages of a cluster.
func Guidance(cl client.Cluster, stages []Stage) Sentence {
	i := slices.IndexFunc(stages, func(s Stage) bool { return s.Current })
	switch {
	case cl.Failover != "":
		return say(Busy, "%s is switching sites.", cl.Name)
	case !isServing(cl):
		return say(Bad, "%s does not serve volumes, so it cannot fail back now.", cl.Name)
	case i < 0:
		return say(Unknown, "No step of a failback is left for %s.", cl.Name)
	}
	return say(Busy, "Failback of %s, step %d of %d: %s.", cl.Name, i+1, len(stages), stages[i].Title)
}

// IsAway reports whether a cluster works at another site than its primary one.
func IsAway(cl client.Cluster) bool { return len(cl.Targets) > 0 && !primarySite(cl).InUse }

func returnStage(cl client.Cluster) Stage {
	primary := primarySite(cl)
	stage := Stage{Title: "wait until " + cl.SitePhrase(primary.Name) + " has returned"}
	switch {
	case primary.InUse:
	case primary.State == client.SiteAway:
		stage.Step = Step{Summary: "it is unreachable", Action: "start its storage, and keep its old instances off"}
	default:
		stage.Step.Summary = Unclosed(cl, primary.Name)
	}
	stage.Done = stage.Step.Summary == ""
	return stage
}

// awaitsDiscard reports whether the primary site has data that no other site has, and no operator has given them up.
func awaitsDiscard(cl client.Cluster) bool {
	return slices.Contains(DueSites(cl), fsm.DefaultBackendID) && !IsDiscarding(cl, fsm.DefaultBackendID)
}

// rescueStage stays open until the reprotection, because only the operator knows which copies are needed.
func rescueStage(cl client.Cluster, rescues client.Rescues) Stage {
	stage := Stage{Title: "rescue the unreplicated writes that you need", Done: !awaitsDiscard(cl)}
	if stage.Done {
		return stage
	}
	stage.Step = Step{
		Summary: "the next step discards what you have not rescued",
		Task:    TaskLostWrites.At(cl.Name, cl.SiteLabel(fsm.DefaultBackendID)),
	}
	if rescues.Done+rescues.Copying+rescues.Failed > 0 {
		stage.Step.Summary += fmt.Sprintf("; rescues so far: %d done, %d copying, %d failed", rescues.Done, rescues.Copying, rescues.Failed)
	}
	return stage
}

func reprotectStage(cl client.Cluster) Stage {
	stage := Stage{Title: "reprotect " + cl.SitePhrase(fsm.DefaultBackendID), Done: !awaitsDiscard(cl)}
	if !stage.Done && MayDiscard(cl) {
		stage.Step = Step{
			Action: "when you have what you need, discard what only that site has",
			Task:   TaskReprotect.At(cl.Name, cl.SiteLabel(fsm.DefaultBackendID)),
		}
	}
	return stage
}

func syncStage(cl client.Cluster) Stage {
	primary := primarySite(cl)
	stage := Stage{Title: "wait until " + cl.SitePhrase(primary.Name) + " has caught up"}
	former, wasPrimary := findFormerPrimary(cl, primary.Name)
	if wasPrimary && former.State != client.OldSiteResyncing { // the copy has not begun
		return stage
	}
	stage.Step.Summary = AwaitedSync(cl, primary.Name)
	stage.Done = primary.InUse || stage.Step.Summary == ""
	return stage
}

func switchBackStage(cl client.Cluster) Stage {
	primary := primarySite(cl)
	stage := Stage{Title: "switch back to " + cl.SiteName(primary.Name)}
	switch {
	case cl.Failover != "":
		stage.Step = Step{Summary: "a failover is under way", Task: TaskWatchFailover.For(cl.Failover)}
	case cl.Run != nil && !cl.Run.Finished():
		stage.Step = Step{Summary: describeRun(runSubject(*cl.Run), *cl.Run).Clause(), Task: TaskWatchRun.For(cl.Run.ID)}
	case primary.InUse:
		stage.Done = true
	case isFailbackDue(cl):
		stage.Step = failbackStep(cl)
	}
	return stage
}

// drillStages is empty for a cluster at its primary site whose replicas cannot be drilled.
func drillStages(cl client.Cluster) []Stage {
	stage := Stage{Title: "test the replicas with a drill"}
	if IsAway(cl) {
		return []Stage{stage}
	}

	for _, o := range cl.Outlook {
		switch {
		case o.InUse:
		case HasPassedDrill(cl, o.BackendID):
			stage.Done = true
		case cl.Drill != nil && !cl.Drill.Finished():
			return []Stage{{Title: stage.Title, Step: drillSteps(*cl.Drill)[0]}}
		case o.Drillable:
			undrilled := Step{Summary: "no drill of " + cl.SiteName(o.BackendID) + " has passed since the last switch", Task: drillTask(cl, o.BackendID)}
			return []Stage{{Title: stage.Title, Step: undrilled}}
		}
	}

	if !stage.Done {
		return nil
	}
	return []Stage{stage}
}

// armStages is empty for a cluster without a policy that could act.
func armStages(cl client.Cluster, policies []client.AutoPolicy) []Stage {
	p, found := find(policies, func(p client.AutoPolicy) bool { return slices.Contains(p.Clusters, cl.Name) })
	if !found || p.Mode == string(fsm.AutoOff) {
		return nil
	}
	stage := Stage{Title: "arm policy " + p.Name, Done: !NeedsArming(p)}
	if !stage.Done && cl.ActiveBackendID != p.Target {
		stage.Step = Step{Summary: "until then, an operator must start each failover", Task: TaskArm.For(p.Name)}
	}
	return []Stage{stage}
}

// keptStages is empty unless rollbacks have kept writes. A failback takes those along, so they can wait.
func keptStages(cl client.Cluster) (stages []Stage) {
	for _, step := range KeptWrites(cl) {
		stages = append(stages, Stage{Title: "rescue or discard the kept writes", Step: step})
	}
	return stages
}

// NeedsArming reports whether a policy is disarmed or paused.
func NeedsArming(p client.AutoPolicy) bool {
	return p.Disarmed || fsm.AutoState(p.State) == fsm.AutoPaused
}
