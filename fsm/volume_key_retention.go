package fsm

import (
	"cmp"
	"slices"
	"strconv"

	"github.com/lockstep-storage/lockstep/fsm/internal/tree"
)

// RetiredKey is an encryption key that its record no longer names. A state backup of any age may still name
// it, and unreplicated writes at a former primary may need it. So it stays in Barbican as long as its volume
// exists, and beyond that while the cluster may have unreplicated writes.
type RetiredKey struct {
	RecordID string        `cbor:"1,keyasint"` // the volume, or a forgotten backup
	KeyID    string        `cbor:"2,keyasint"`
	Cause    KeyRetirement `cbor:"3,keyasint"`
	At       Time          `cbor:"4,keyasint,omitempty"`

	// These describe the volume when it last had the key.
	Cluster    string `cbor:"5,keyasint,omitempty"`
	Site       string `cbor:"6,keyasint,omitempty"`
	StorageID  string `cbor:"7,keyasint,omitempty"`
	VolumeType string `cbor:"8,keyasint,omitempty"`
	Group      string `cbor:"9,keyasint,omitempty" json:",omitempty" since:"7"` // its replica group

	// These place the retirement in the log: among other retirements, and among the switches of Cluster.
	// They are zero if an older format has retired the key.
	Index uint64 `cbor:"10,keyasint,omitempty" json:",omitempty" since:"7"`
	Epoch uint64 `cbor:"11,keyasint,omitempty" json:",omitempty" since:"7"`
}

// KeyRetirement says why a record stopped naming a key.
type KeyRetirement uint8

// The causes of a retirement. Values are stored: append only.
const (
	KeyDataReplaced  KeyRetirement = iota + 1 // the volume was overwritten, migrated or deleted
	KeyTransferBegun                          // the same secret has a new id
	KeyTransferEnded                          // likewise; the retired key belongs to the nodes' account
	KeyUseUnknown                             // data without a record may need the key, so it stays for ever
)

// maxRetiredKeys bounds the retired keys of a volume. An older one is forgotten, and stays in Barbican.
const maxRetiredKeys = 64

type retiredKeyTable struct {
	retiredKeys tree.Map[string, *RetiredKey] // by record/key/storage/index
}

func (t *retiredKeyTable) copyFrom(s *State) { t.retiredKeys = tree.Copy(s.retiredKeys) }

func (t *retiredKeyTable) sections(*State) []section {
	return []section{sectionOf(54, t.retiredKeys, t.putRetiredKey)}
}

func (t *retiredKeyTable) putRetiredKey(k *RetiredKey) { t.retiredKeys.Set(k.tableKey(), k) }

// tableKey includes the index, because a revert can bring a key back, which is then retired a second time.
func (k *RetiredKey) tableKey() string {
	key := tree.ChildKey(tree.ChildKey(k.RecordID, k.KeyID), k.StorageID)
	if k.Index == 0 {
		return key
	}
	return tree.ChildKey(key, strconv.FormatUint(k.Index, 10))
}

// compareRetirements orders keys by the log. Those without an index are older than all others.
func compareRetirements(a, b RetiredKey) int {
	return cmp.Or(cmp.Compare(a.Index, b.Index), cmp.Compare(a.At, b.At))
}

// RetiredKeysOf returns the former keys of a volume, the oldest first.
func (s *State) RetiredKeysOf(volume string) (all []RetiredKey) {
	tree.EachChild(s.retiredKeys, volume, func(_ string, k *RetiredKey) bool {
		all = append(all, *k)
		return true
	})
	slices.SortStableFunc(all, compareRetirements)
	return all
}

// retireKey records the present key of a volume, which is about to lose it.
func (s *State) retireKey(v *Volume, cause KeyRetirement, at Time) {
	isInternal := v.Role != "" && v.Role != RoleRetained
	if v.KeyID == "" || isInternal || !s.has(retainsKeys) {
		return
	}
	if earlier := s.RetiredKeysOf(v.ID); len(earlier) >= maxRetiredKeys {
		s.retiredKeys.Delete(earlier[0].tableKey())
	}
	seen, _ := s.derive(v)
	k := &RetiredKey{
		RecordID: v.ID, KeyID: v.KeyID, Cause: cause, At: at,
		Cluster: v.ClusterName(), Site: seen.Site, StorageID: cmp.Or(v.NameID, v.ID), VolumeType: v.VolumeType,
	}
	if s.has(ordersRetiredKeys) {
		cl, _ := s.Cluster(k.Cluster)
		k.Group = v.ReplicaGroup
		k.Index = s.index
		k.Epoch = cl.Epoch
	}
	s.putRetiredKey(k)
}

// replaceKey gives a volume another key, unless that is empty. The caller stores the volume.
func (s *State) replaceKey(v *Volume, key string, cause KeyRetirement, m Meta) {
	if key != "" && key != v.KeyID {
		s.retireKey(v, cause, m.At)
		v.KeyID = key
	}
}

// retainKeyOfForgotten keeps the key of a backup whose data stay in the store. A volume may share that key.
func (s *State) retainKeyOfForgotten(b *VolumeBackup, m Meta) {
	if b.KeyID != "" && b.Whole && s.has(retainsKeys) {
		s.putRetiredKey(&RetiredKey{RecordID: b.ID, KeyID: b.KeyID, Cause: KeyUseUnknown, At: m.At})
	}
}

// retireKeysOfDropped retires the key of a volume whose record was just dropped, and forgets all retired
// keys that nothing needs any more.
func (s *State) retireKeysOfDropped(v *Volume) {
	s.retireKey(v, KeyDataReplaced, v.UpdatedAt)
	if len(s.RetiredKeysOf(v.ID)) == 0 {
		return
	}
	for _, k := range slices.Collect(tree.Values(s.retiredKeys)) {
		if !s.needsRetiredKey(&k) {
			s.retiredKeys.Delete(k.tableKey())
		}
	}
}

func (s *State) needsRetiredKey(k *RetiredKey) bool {
	_, volumeExists := s.volumes.Get(k.RecordID)
	return volumeExists || k.Cause == KeyUseUnknown || s.mayHaveLostWrites(k.Cluster) //mutant:key-of-lost-writes-deleted
}

// SetVolumeKey corrects the key id of an encrypted volume, for example after an old state backup was
// restored. It changes no data.
type SetVolumeKey struct {
	ID    string `cbor:"1,keyasint"`
	KeyID string `cbor:"2,keyasint"`
}

func (c SetVolumeKey) apply(s *State, m Meta) error {
	return s.editVolumeWith(c.ID, m, func(v, _ *Volume) error {
		switch {
		case v.KeyID == "":
			return refuseField(ErrConflict, VolumeNotEncrypted, "volume_id", v.ID)
		case s.AtWork(v.ID), v.Status == StatusAwaitingTransfer:
			return refuseField(ErrConflict, VolumeBusy, "volume_id", v.ID)
		}
		if err := checkName("encryption_key_id", c.KeyID); err != nil {
			return err
		}
		s.replaceKey(v, c.KeyID, KeyUseUnknown, m) // the operator may be wrong
		return nil
	})
}
