package fsm

import (
	"iter"

	"github.com/lockstep-storage/lockstep/fsm/internal/tree"
)

// PurgedKey is an encryption key that a purge has made needless, and that may still be in Barbican.
// An ordinary deletion removes its keys with the user's token, but a purge has no such token.
type PurgedKey struct {
	ProjectID string `cbor:"1,keyasint"` // of the volume
	KeyID     string `cbor:"2,keyasint"`

	// Spare says that not the key awaits deletion, but its spare. ProjectID is then empty.
	Spare bool `cbor:"3,keyasint,omitempty" json:",omitempty" since:"7"`
}

// maxPurgedKeys bounds the keys that await deletion. Further ones stay in Barbican.
const maxPurgedKeys = 16384

type purgedKeyTable struct {
	purgedKeys tree.Map[string, *PurgedKey] // by project/key
}

func (t *purgedKeyTable) copyFrom(s *State) { t.purgedKeys = tree.Copy(s.purgedKeys) }

func (t *purgedKeyTable) sections(*State) []section {
	return []section{sectionOf(57, t.purgedKeys, t.putPurgedKey)}
}

func (t *purgedKeyTable) putPurgedKey(k *PurgedKey) { t.purgedKeys.Set(k.tableKey(), k) }

func (k *PurgedKey) tableKey() string { return tree.ChildKey(k.ProjectID, k.KeyID) }

// PurgedKeys yields the keys that await deletion. Check [State.UnusedKeys] before deleting one, because a
// restored state may name it again.
func (s *State) PurgedKeys() iter.Seq[PurgedKey] { return tree.Values(s.purgedKeys) }

// PurgedKeysOf returns the ids of a project's purged keys, up to a positive limit.
func (s *State) PurgedKeysOf(project string, limit int) []string {
	var ids []string
	tree.EachChild(s.purgedKeys, project, func(_ string, k *PurgedKey) bool {
		if !k.Spare {
			ids = append(ids, k.KeyID)
		}
		return len(ids) < limit
	})
	return ids
}

// keysToPurge returns the present and former keys of a volume, if an operation has purged its data.
func (s *State) keysToPurge(op *Operation, v *Volume) []string {
	if !v.Retained() || op.Kind != OpDeleteVolume {
		return nil
	}
	keys := s.KeysOf(v.ID)
	for _, retired := range s.RetiredKeysOf(v.ID) {
		keys = append(keys, retired.KeyID)
	}
	return keys
}

// recordPurgedKeys queues those keys of a dropped volume that nothing else needs.
func (s *State) recordPurgedKeys(project string, keys []string) {
	if len(keys) == 0 {
		return // UnusedKeys reads every record
	}
	for _, id := range s.UnusedKeys(keys) {
		s.queuePurgedKey(&PurgedKey{ProjectID: project, KeyID: id})
	}
}

func (s *State) queuePurgedKey(k *PurgedKey) {
	if s.purgedKeys.Len() < maxPurgedKeys {
		s.putPurgedKey(k)
	}
}

// ForgetPurgedKey records that a key no longer awaits deletion.
type ForgetPurgedKey struct {
	Key PurgedKey `cbor:"1,keyasint"`
}

func (c ForgetPurgedKey) apply(s *State, _ Meta) error { //nolint:unparam // as all commands
	s.purgedKeys.Delete(c.Key.tableKey())
	return nil
}
