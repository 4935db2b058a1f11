package advice

import (
	"github.com/lockstep-storage/lockstep/api/client"
	"github.com/lockstep-storage/lockstep/fsm/explain"
)

// guardNeeds returns what the guards of compute hosts need. Both needs rank before a failback.
func guardNeeds(guards client.GuardCounts) []need {
	var steps []Step
	if guards.Faulty > 0 {
		steps = append(steps, Step{
			Code: "guard_faulty", Level: Warn,
			Summary: "the guard has a problem on " + explain.Count(guards.Faulty, "compute host"),
			Action:  "see where, and why",
			Task:    Task{Kind: taskListGuards},
		})
	}
	return rankFault.each(append(steps, FencedHosts(guards)...)...)
}

// FencedHosts returns the step for compute hosts that are still fenced, if there are any.
func FencedHosts(guards client.GuardCounts) []Step {
	if guards.Fenced == 0 {
		return nil
	}
	return []Step{{
		Code: "hosts_fenced", Level: Warn,
		Summary: "a fence keeps instances from starting on " + explain.Count(guards.Fenced, "compute host"),
		Action:  "once the instances are recovered and the hosts are back, readmit the hosts",
		Task:    Task{Kind: TaskReadmit},
	}}
}

// pausedGuestsNeeds warns that the loss of the quorum also stops instances.
func pausedGuestsNeeds(guards client.GuardCounts) []need {
	if guards.Enforcing == 0 {
		return nil
	}
	return rankServers.each(Step{
		Code: "guests_paused", Level: Bad,
		Summary: "without a majority of the voters, guards pause instances on " + explain.Count(guards.Enforcing, "compute host"),
		Action:  "to resume the instances, see docs/guards.md#guests-are-paused",
	})
}
