package advice

import (
	"fmt"

	"github.com/lockstep-storage/lockstep/api/client"
)

// BackupStores returns what the backup stores that some member cannot use need from an operator.
func BackupStores(unavailable []string) (steps []Step) {
	for _, store := range unavailable {
		steps = append(steps, Step{
			Code: "store_unavailable", Level: Warn,
			Summary: "backup store " + store + " is unavailable",
			Action:  "see where, and why",
			Task:    Task{Kind: taskListStores},
		})
	}
	return steps
}

// StoreRemedy says how to accept a replaced backup store. It is empty while all members can use the store.
func StoreRemedy(s client.BackupStore) string {
	if len(s.Outages) == 0 {
		return ""
	}
	return fmt.Sprintf("Reset %[1]s only if its error asks for that, and its storage was really replaced. "+
		"Then type: lockstep volume backup store reset %[1]s", s.Name)
}
