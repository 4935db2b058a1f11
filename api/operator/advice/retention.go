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
			Level:   Warn,
			Problem: "the retention lock is delaying " + explain.Count(status.DelayedChanges, "change") + " that can destroy data",
			Action:  "review the list, and cancel what you do not expect",
			Command: "lockstep volume retention changes",
		})
	}
	if status.SizeInFullPools > 0 {
		steps = append(steps, Step{
			Level:   Warn,
			Problem: fmt.Sprintf("retained deleted volumes take %d GiB in pools that are nearly full", status.SizeInFullPools),
			Action:  "add capacity, or choose volumes to purge",
			Command: "lockstep volume deleted list",
		})
	}
	return steps
}
