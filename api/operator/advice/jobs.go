package advice

import "github.com/lockstep-storage/lockstep/fsm/explain"

// Jobs returns what a number of stalled jobs need from an operator.
func Jobs(stalled int) []Step {
	if stalled == 0 {
		return nil
	}
	return []Step{{
		Code: "jobs_stalled", Level: Warn,
		Summary: "a store or a service is unavailable to " + explain.Count(stalled, "job"),
		Action:  "see which one, and why",
		Task:    Task{Kind: taskListJobs},
	}}
}
