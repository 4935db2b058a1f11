package advice

import "github.com/lockstep-storage/lockstep/fsm/explain"

// Unconfirmed returns the step for the volumes that are closed since a state restore or a quorum recovery.
func Unconfirmed(volumes int) []Step {
	if volumes == 0 {
		return nil
	}
	return []Step{{
		Code: "volumes_unconfirmed", Level: Bad,
		Summary: "a restore or recovery of the state has closed " + explain.Count(volumes, "volume") + " with an unconfirmed owner or use",
		Action:  "see what the storage and Nova have not confirmed",
		Task:    Task{Kind: TaskConfirm},
	}}
}
