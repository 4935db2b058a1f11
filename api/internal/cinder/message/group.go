package message

import (
	"github.com/lockstep-storage/lockstep/fsm"
)

// The event and the text of the message about an [fsm.GroupWarning].
const (
	inconsistentEvent = "VOLUME_GROUP_REPLICATION_NOT_CONSISTENT"
	inconsistentText  = "replicate group:The group type demands consistent replication, but the storage replicates each volume separately. " +
		"After a forced failover, the volumes of the group can hold data from different moments. " +
		"Keep data that must be consistent, such as a database and its log, on one volume."
)

// groupMessages returns the warnings about groups, newest first.
func groupMessages(state *fsm.State) []message {
	var all []message
	for _, w := range state.GroupWarnings() {
		all = append(all, message{Number: w.Number, At: w.Group.CreatedAt, project: w.Group.ProjectID, group: w.Group.ID})
	}
	return all
}
