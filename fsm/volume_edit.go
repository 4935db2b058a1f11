package fsm

import (
	"cmp"
	"slices"
	"strings"
)

// Edit is a user's change to the description of a volume, snapshot or backup. Nil fields leave
// it unchanged.
type Edit struct {
	Name        *string    `cbor:"1,keyasint,omitempty"`
	Description *string    `cbor:"2,keyasint,omitempty"`
	Metadata    []KeyValue `cbor:"3,keyasint,omitempty"` // pairs to set, by key
	Replace     bool       `cbor:"4,keyasint,omitempty"` // drop the keys that Metadata does not have
	Drop        string     `cbor:"5,keyasint,omitempty"` // a metadata key to drop
}

// maxMetadata bounds the metadata of one record.
const maxMetadata = 128

// change edits the fields of a record's copy.
func (e Edit) change(name, description *string, metadata *[]KeyValue) (err error) {
	*name, *description = *cmp.Or(e.Name, name), *cmp.Or(e.Description, description)
	*metadata, err = e.metadata(*metadata)
	return err
}

// metadata returns old with the edit applied, and leaves old unchanged.
func (e Edit) metadata(old []KeyValue) ([]KeyValue, error) {
	most := max(maxMetadata, len(old)) // an import may have brought more
	if e.Replace {
		old = nil
	}
	next := setPairs(old, e.Metadata)
	if e.Drop != "" {
		at, ok := findPair(next, e.Drop)
		if !ok {
			return nil, refuseField(ErrNotFound, MetadataNotFound, "key", e.Drop)
		}
		next = slices.Delete(next, at, at+1)
	}
	if len(next) > most {
		return nil, refuseField(ErrTooLarge, TooManyItems, "metadata", len(next), most)
	}
	if len(next) == 0 {
		return nil, nil
	}
	return next, nil
}

func findPair(pairs []KeyValue, key string) (int, bool) {
	return slices.BinarySearchFunc(pairs, key, func(kv KeyValue, key string) int { return strings.Compare(kv.Key, key) })
}

// setPairs returns a copy of old, which is ordered by key, with pairs set in it.
func setPairs(old, pairs []KeyValue) []KeyValue {
	next := slices.Clone(old)
	for _, kv := range pairs {
		at, ok := findPair(next, kv.Key)
		if ok {
			next[at] = kv
		} else {
			next = slices.Insert(next, at, kv)
		}
	}
	return next
}

// EditVolume changes the description of a volume. No member takes part, because the
// storage does not know any of these fields.
type EditVolume struct {
	ID       string `cbor:"1,keyasint"`
	Edit     Edit   `cbor:"2,keyasint"`
	Bootable *bool  `cbor:"3,keyasint,omitempty"`
	Readonly *bool  `cbor:"4,keyasint,omitempty"`
}

func (c EditVolume) apply(s *State, m Meta) error {
	return s.editVolumeWith(c.ID, m, func(v, seen *Volume) error {
		if err := c.Edit.change(&v.Name, &v.Description, &v.Metadata); err != nil {
			return err
		}
		if c.Bootable != nil {
			v.Bootable = *c.Bootable
		}
		if c.Readonly != nil {
			if seen.Status != StatusAvailable {
				return statusRefusal(seen.Status, StatusAvailable)
			}
			v.AdminMetadata = setPairs(v.AdminMetadata, []KeyValue{{Key: metadataReadonly, Value: pyBool(c.Readonly)}})
		}
		return nil
	})
}

// The keys of a volume's admin metadata, as Cinder names them.
const (
	metadataReadonly     = "readonly"
	metadataAttachedMode = "attached_mode"
)

// pyBool writes a flag as Cinder stores it in metadata.
func pyBool(v *bool) string {
	if v != nil && *v {
		return "True"
	}
	return "False"
}

// ResetVolume sets the status of a volume at an administrator's request, because the
// recorded status is wrong. The state rejects it while a member owes an operation,
// because the end of that operation would contradict it. If the new status announces an
// operation or its failure, [Volume.Nominal] marks that no operation is behind it.
type ResetVolume struct {
	ID              string       `cbor:"1,keyasint"`
	Status          VolumeStatus `cbor:"2,keyasint,omitempty"`
	MigrationStatus string       `cbor:"3,keyasint,omitempty"` // "none" clears it
	Detached        bool         `cbor:"4,keyasint,omitempty"` // forget its attachments
}

func (c ResetVolume) apply(s *State, m Meta) error {
	if mg, ok := s.Migration(c.ID); ok && !mg.Switched && c.endsMigration() {
		return mg.cancelByReset(s)
	}

	return s.editVolumeWith(c.ID, m, func(v, _ *Volume) error {
		if err := c.check(s, v); err != nil {
			return err
		}

		if c.Status != "" {
			s.resetStatus(v, c.Status)
		}
		switch c.MigrationStatus {
		case "":
		case "none":
			v.MigrationStatus = ""
		default:
			v.MigrationStatus = c.MigrationStatus
		}

		if c.Detached {
			s.dropAttachments(v.ID)
			s.followAttachments(v)
		}
		return nil
	})
}

func (c ResetVolume) check(s *State, v *Volume) error {
	if v.busy() {
		return busyRefusal(v.Status)
	}
	if err := s.refuseUse(v.ID, UseSetStatus); err != nil && c.Status != "" {
		return err
	}
	if c.Status == StatusInUse && !s.attached(v.ID) && s.has(checksInUse) {
		return refuseField(ErrConflict, VolumeNotAttached, "status", c.Status)
	}
	if _, offered := s.transferOf.Get(v.ID); offered && c.Status != "" && v.KeyID != "" {
		return refuseField(ErrConflict, KeyInTransfer, "volume_id", v.ID)
	}
	if v.unplaced() && c.Status.healthy() {
		return refuseField(ErrConflict, VolumeNotCreated, "volume_id", v.ID)
	}
	return nil
}

// resetStatus gives a volume the status that an administrator asks for. One who marks it usable
// confirms that the storage has all of it.
func (s *State) resetStatus(v *Volume, status VolumeStatus) {
	v.Status, v.PreviousStatus, v.Nominal = VolumeStatus(intern(string(status))), "", s.nominal(status)
	v.Uncreated = v.Uncreated && status != StatusAvailable && status != StatusInUse
	v.Partial = v.Partial && !status.healthy()
	s.forgetFailure(v.ID, "")
}

// nominal reports whether an administrator must have set a status if no operation explains
// it. With log format 1, that is only known of statuses that announce an operation.
func (s *State) nominal(status VolumeStatus) bool {
	return status.busy() || s.has(keepsFailures) && status.failed()
}
