package fsm

import (
	"cmp"
	"iter"
	"slices"
	"strings"

	"github.com/lockstep-storage/lockstep/fsm/internal/tree"
)

// Encryption says how servers encrypt the volumes of a type, in Cinder's terms. The keys are in
// Barbican. Records have only their ids.
type Encryption struct {
	ID              string `cbor:"1,keyasint,omitempty"` // empty: the type has no encryption
	Provider        string `cbor:"2,keyasint,omitempty"`
	Cipher          string `cbor:"3,keyasint,omitempty"`
	KeySize         int64  `cbor:"4,keyasint,omitempty"` // bits
	ControlLocation string `cbor:"5,keyasint,omitempty"`
	CreatedAt       Time   `cbor:"6,keyasint,omitempty"`
	UpdatedAt       Time   `cbor:"7,keyasint,omitempty"`
}

// LUKSCipher is the cipher of the volumes that members can read and write.
const LUKSCipher = "aes-xts-plain64"

// Native reports whether members can format, read and write such volumes. The compute host formats any
// other one when it first attaches it.
func (e *Encryption) Native() bool {
	return (e.Provider == "luks" || strings.HasSuffix(e.Provider, "LuksEncryptor")) && e.Cipher == LUKSCipher
}

// Like reports whether both encryptions store data in the same format, so that a retype need not copy the volume.
func (e *Encryption) Like(other *Encryption) bool {
	bothOrNeither := (e.ID == "") == (other.ID == "")
	sameProvider := e.Provider == other.Provider || (e.Native() && other.Native())
	return bothOrNeither && sameProvider && e.Cipher == other.Cipher && e.KeySize == other.KeySize
}

// Encrypted reports whether volumes of the type are encrypted.
func (t *VolumeType) Encrypted() bool { return t.Encryption.ID != "" }

// EncryptionOf returns the encryption of a volume type, which is zero for most.
func (s *State) EncryptionOf(volumeType string) *Encryption {
	t, _ := s.VolumeType(volumeType)
	return &t.Encryption
}

// SetEncryption replaces the encryption of a volume type that no volume has. The zero value removes it.
type SetEncryption struct {
	TypeID     string     `cbor:"1,keyasint"`
	Encryption Encryption `cbor:"2,keyasint,omitzero"`
}

func (c SetEncryption) apply(s *State, m Meta) error {
	t, ok := deref(s.volumeTypes.Get(c.TypeID))
	if !ok {
		return refuseField(ErrNotFound, VolumeTypeNotFound, "id", c.TypeID)
	}
	if s.TypeUsed(t.Name) {
		return refuseField(ErrConflict, VolumeTypeInUse, "volume_type_id", c.TypeID)
	}
	s.retainVolumeType(t, m)

	switch e := &c.Encryption; e.ID {
	case "": // removed
		*e = Encryption{}
	case t.Encryption.ID: // updated
		e.CreatedAt = t.Encryption.CreatedAt
		e.UpdatedAt = m.At
	default: // created
		e.CreatedAt = m.At
		e.UpdatedAt = 0
	}
	t.Encryption = c.Encryption
	s.volumeTypes.Set(t.ID, &t)
	return nil
}

// checkKey rejects a new volume unless it has a key exactly if its type is encrypted.
func (s *State) checkKey(v *Volume) error {
	return sameEncryption("volume_type", v.VolumeType, s.EncryptionOf(v.VolumeType).ID, v.KeyID)
}

// sameEncryption rejects a copy of which only one side has a key.
func sameEncryption(field, value, oneKey, otherKey string) error {
	if (oneKey == "") == (otherKey == "") {
		return nil
	}
	return refuseField(ErrConflict, EncryptionDiffers, field, value)
}

// needsLUKSFormat reports whether a member must write a new LUKS header when it fills a volume from an image.
// The image is zero for an empty volume.
func (s *State) needsLUKSFormat(v *Volume, image *Image) (bool, error) {
	switch {
	case image.Encrypted: // it brings its own header, and the volume needs a key
		return false, sameEncryption("image_id", image.ID, image.ID, v.KeyID)
	case v.KeyID == "":
		return false, nil
	case image.ID != "":
		return true, s.refuseForeignCipher(v.VolumeType)
	}
	return s.EncryptionOf(v.VolumeType).Native(), nil
}

func (s *State) refuseForeignCipher(volumeType string) error {
	if e := s.EncryptionOf(volumeType); e.ID != "" && !e.Native() {
		return refuseField(ErrConflict, CipherUnsupported, "volume_type", volumeType, LUKSCipher)
	}
	return nil
}

// rekey replaces a volume's key by another id for the same bytes, also in its snapshots. The caller
// stores the volume.
func (s *State) rekey(v *Volume, key string, cause KeyRetirement, m Meta) {
	if key == "" || v.KeyID == "" {
		return
	}
	ids, _ := s.snapshotsIn(v.ID)
	for _, id := range ids {
		if sn, _ := deref(s.snapshots.Get(id)); sn.KeyID == v.KeyID {
			sn.KeyID = key
			s.putSnapshot(&sn, m)
		}
	}
	s.replaceKey(v, key, cause, m)
}

// KeysOf returns the keys of a volume and of its snapshots. Those differ after a restore from another volume.
func (s *State) KeysOf(volume string) (keys []string) {
	v, _ := s.stored(volume)
	if v.KeyID == "" {
		return nil
	}
	keys = []string{v.KeyID}
	ids, _ := s.snapshotsIn(volume)
	for _, id := range ids {
		sn, _ := deref(s.snapshots.Get(id))
		if sn.KeyID != "" && !slices.Contains(keys, sn.KeyID) {
			keys = append(keys, sn.KeyID)
		}
	}
	return keys
}

// EncryptedVolumes yields the volumes that have a key, by id. It looks at all volumes if a type is encrypted.
func (s *State) EncryptedVolumes() iter.Seq[Volume] {
	return func(yield func(Volume) bool) {
		if !slices.ContainsFunc(slices.Collect(s.VolumeTypes()), func(t VolumeType) bool { return t.Encrypted() }) {
			return
		}
		s.volumes.Scan(func(id string, r *record) bool {
			if r.rare().keyID == "" {
				return true
			}
			v, ok := s.usersVolume(id)
			return !ok || yield(v)
		})
	}
}

// UnusedKeys returns those of some keys that no record names, and that no [RetiredKey] keeps. It looks at all records.
func (s *State) UnusedKeys(keys []string) []string {
	unused := map[string]bool{}
	for _, key := range keys {
		unused[key] = key != ""
	}

	s.volumes.Scan(func(_ string, r *record) bool {
		delete(unused, r.rare().keyID)
		return true
	})
	s.snapshots.Scan(func(_ string, sn *Snapshot) bool {
		delete(unused, sn.KeyID) //mutant:key-of-a-snapshot-deleted
		return true
	})
	s.backups.Scan(func(_ string, b *VolumeBackup) bool {
		delete(unused, b.KeyID)
		return true
	})
	s.operations.Scan(func(_ uint64, op *Operation) bool {
		delete(unused, op.KeyID)
		return true
	})

	for k := range tree.Values(s.retiredKeys) {
		if unused[k.KeyID] && s.needsRetiredKey(&k) {
			delete(unused, k.KeyID)
		}
	}
	return slices.DeleteFunc(slices.Clone(keys), func(key string) bool { return !unused[key] })
}

// AtWork reports whether a volume, a backup or a group is still being changed.
func (s *State) AtWork(id string) bool {
	_, migrates := s.migrations.Get(id)
	g, _ := deref(s.groups.Get(id))
	return migrates || g.Status == GroupDeleting || len(s.JobsOf(id)) > 0 || s.workedOn(id)
}

// checkQuotaForHeader rejects the encryption of a plain volume that may not grow by 1 GiB.
func (s *State) checkQuotaForHeader(v *Volume, volumeType string) error {
	return cmp.Or(s.checkSize(volumeType, v.Size+1), s.checkLimits(v.ProjectID, []limited{
		{ResourceGigabytes, s.Usage(v.ProjectID).Gigabytes, 1},
		{ResourceGigabytes + "_" + volumeType, s.UsageOfType(v.ProjectID, volumeType).Gigabytes, v.Size + 1},
	}))
}

// hasHeader is false only for plain dm-crypt, whose data cannot be told from any other.
func (e Encryption) hasHeader() bool {
	return e.Provider != "plain" && !strings.HasSuffix(e.Provider, "CryptsetupEncryptor")
}
