package fsm

import (
	"slices"

	"github.com/lockstep-storage/lockstep/fsm/internal/tree"
)

// A scheduled backup shares the key of its volume, which a member can delete in Barbican. So the leader keeps
// a spare of that key in the nodes' own project. No record names a spare: Barbican finds it by the key's id,
// also after the state is lost.

// HasSpareKey reports whether the leader keeps a spare of the backup's key.
func (b *VolumeBackup) HasSpareKey() bool { return b.Schedule != "" && b.KeyID != "" }

// KeysToSpare returns the keys of scheduled backups, those of the newest backups first.
func (s *State) KeysToSpare() (keys []string) {
	if !s.has(sparesKeys) {
		return nil
	}
	seen := map[string]bool{}
	s.sparedKeys.Reverse(func(_ uint64, key string) bool {
		if !seen[key] {
			seen[key] = true
			keys = append(keys, key)
		}
		return true
	})
	return keys
}

// NeededSpares returns the keys whose spares must stay. That includes the keys of forgotten backups, which
// can be imported again.
func (s *State) NeededSpares() map[string]bool {
	needed := map[string]bool{}
	for _, key := range s.KeysToSpare() {
		needed[key] = true
	}
	for k := range tree.Values(s.retiredKeys) {
		if k.Cause == KeyUseUnknown {
			needed[k.KeyID] = true
		}
	}
	return needed
}

// queueSpareOfDropped queues the spare of a dropped backup's key, unless the volume has other backups with
// that key. The leader checks [State.NeededSpares] before it deletes the spare.
func (s *State) queueSpareOfDropped(b *VolumeBackup) {
	mayBeInStore := b.Imported && !b.Stored // an import has failed
	if !s.has(sparesKeys) || !b.HasSpareKey() || mayBeInStore {
		return
	}
	sharesKey := func(other *VolumeBackup) bool { return other.KeyID == b.KeyID }
	if !slices.ContainsFunc(s.scheduledBackupsOf(b.retentionVolumeID()), sharesKey) {
		s.queuePurgedKey(&PurgedKey{KeyID: b.KeyID, Spare: true})
	}
}
