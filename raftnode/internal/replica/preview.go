package replica

import (
	"github.com/hashicorp/raft"

	"github.com/lockstep-storage/lockstep/fsm"
)

// Preview returns the state that the replica would have if the log were committed up to lastIndex.
func (r *Replica) Preview(logs raft.LogStore, snapshotIndex, lastIndex uint64) (*fsm.State, error) {
	state := r.Clone()
	for index := max(state.Index(), snapshotIndex) + 1; index <= lastIndex; index++ {
		var entry raft.Log
		if err := logs.GetLog(index, &entry); err != nil {
			return nil, err
		}
		if entry.Type != raft.LogCommand {
			continue
		}
		meta, cmd, err := fsm.Decode(entry.Data)
		if err != nil {
			return nil, err
		}
		_ = state.Apply(completeMeta(meta, &entry), cmd) // a log also holds refused commands
	}
	return state, nil
}
