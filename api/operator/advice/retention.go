package advice

import (
	"fmt"

	"github.com/lockstep-storage/lockstep/api/client"
	"github.com/lockstep-storage/lockstep/fsm/explain"
)

// Retention returns what delayed changes and retained volumes need from an operator.
func Retention(status client.RetentionStatus) (steps []Step) {
	if status.DelayedChanges > 0 {
		steps = append(steps, Step{
			Code: "changes_delayed", Level: Warn,
			Summary: "the retention lock is delaying " + explain.Count(status.DelayedChanges, "change") + " that can destroy data",
			Action:  "review the list, and cancel what you do not expect",
			Task:    Task{Kind: taskListChanges},
		})
	}
	if status.SizeInFullPools > 0 {
		steps = append(steps, Step{
			Code: "retained_in_full_pool", Level: Warn,
			Summary: fmt.Sprintf("retained deleted volumes take %d GiB in pools that are nearly full", status.SizeInFullPools),
			Action:  "add capacity, or choose volumes to purge",
			Task:    Task{Kind: taskListDeleted},
		})
	}
	return steps
}
