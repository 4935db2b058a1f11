package message

import (
	"iter"
	"slices"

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
		all = append(all, message{Failure: fsm.Failure{Number: w.Number, At: w.Group.CreatedAt}, project: w.Group.ProjectID, group: w.Group.ID})
	}
	return all
}

// messagesBefore merges the failures and the warnings before a number, newest first. A before of zero
// starts with the newest.
func messagesBefore(state *fsm.State, before uint64) iter.Seq[message] {
	return func(yield func(message) bool) {
		warnings := slices.DeleteFunc(groupMessages(state), func(m message) bool { return before != 0 && m.Number >= before })
		for f := range state.Failures(before) {
			for len(warnings) > 0 && warnings[0].Number > f.Number {
				if !yield(warnings[0]) {
					return
				}
				warnings = warnings[1:]
			}
			if !f.Dismissed && !yield(messageOf(state, f)) {
				return
			}
		}
		slices.Values(warnings)(yield)
	}
}
