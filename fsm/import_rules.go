package fsm

import (
	"cmp"
	"errors"
	"iter"
	"reflect"
	"strings"
	"unicode/utf8"

	"github.com/lockstep-storage/lockstep/fsm/internal/tree"
)

// maxRecord bounds a record in bytes, so that an entry has room for it after its secret is sealed.
const maxRecord = MaxEntry / 2

// Check returns the [*Refusal] for which no deployment would import an arranged record. It never
// repeats a secret.
func (r Record) Check() error {
	if err := cmp.Or(r.checkBounds(), r.checkRules()); err != nil {
		return err
	}
	if size := r.Size(); size > maxRecord {
		return refuseField(ErrTooLarge, TextTooLarge, "record", r.Key().ID, size, maxRecord)
	}
	return nil
}

// checkBounds applies the bounds of commands, but allows more metadata: Cinder does not bound them.
func (r Record) checkBounds() error {
	// Mask the secret, because a refusal may quote the text.
	r, _ = r.WithSecrets(func(text string) (string, error) {
		return strings.Repeat("*", utf8.RuneCountInString(text)), nil
	})

	// Take long metadata out of a copy of the record, and check them against their own bound.
	var metadata []KeyValue
	switch {
	case r.Volume != nil && len(r.Volume.Metadata) > defaultItems:
		r.Volume = new(*r.Volume)
		metadata = r.Volume.Metadata
		r.Volume.Metadata = nil
	case r.Snapshot != nil && len(r.Snapshot.Metadata) > defaultItems:
		r.Snapshot = new(*r.Snapshot)
		metadata = r.Snapshot.Metadata
		r.Snapshot.Metadata = nil
	case r.Backup != nil && len(r.Backup.Metadata) > defaultItems:
		r.Backup = new(*r.Backup)
		metadata = r.Backup.Metadata
		r.Backup.Metadata = nil
	}

	return cmp.Or(
		checkFields(reflect.ValueOf(r), ""),
		checkItems(reflect.ValueOf(metadata), "Metadata", `items:"1000"`),
	)
}

// checkRules rejects a record that would break an invariant of the state.
func (r Record) checkRules() error {
	key := r.Key()
	if key.Kind == "" {
		return refuse(ErrInvalid, RecordKindUnknown)
	}
	if place, _ := r.listPosition(); place != nil && (*place == 0 || *place >= firstOwnPlace) {
		return invalidField("index", *place)
	}
	switch {
	case r.TypeAccess != nil:
		return cmp.Or(checkName("volume_type_id", r.TypeAccess.TypeID), checkName("project_id", r.TypeAccess.ProjectID))
	case r.Initiator != nil:
		return checkName("cluster", r.Initiator.Cluster)
	case key.ID == DefaultQuota && (r.Quota != nil || r.DefaultType != nil):
		return nil
	}
	return cmp.Or(checkName("id", key.ID), r.checkValues())
}

func (r Record) checkValues() error {
	switch {
	case r.Backend != nil:
		return checkName("backend_id", r.Backend.Site)
	case r.VolumeType != nil && r.VolumeType.Name == "", r.GroupType != nil && r.GroupType.Name == "":
		return invalidField("name", "")
	case r.QoS != nil:
		return r.QoS.check()
	case r.Group != nil && (r.Group.busy() || r.Group.Status == GroupDeleting):
		return invalidField("status", r.Group.Status)
	case r.Group != nil && r.Group.Retained:
		return invalidField("retained", true)
	case r.GroupSnapshot != nil && r.GroupSnapshot.busy():
		return invalidField("status", r.GroupSnapshot.Status)
	case r.Volume != nil:
		return r.Volume.checkImported()
	case r.Snapshot != nil && r.Snapshot.busy():
		return invalidField("status", r.Snapshot.Status)
	case r.Snapshot != nil && r.Snapshot.Size < 0:
		return invalidField("size", r.Snapshot.Size)
	case r.Snapshot != nil:
		return checkName("volume_id", r.Snapshot.VolumeID)
	case r.Attachment != nil:
		return checkName("volume_id", r.Attachment.VolumeID)
	case r.Backup != nil:
		return r.Backup.checkImported()
	}
	return nil
}

func (v *Volume) checkImported() error {
	switch {
	case v.busy() || v.Status == "":
		return invalidField("status", v.Status)
	case v.Role != "", v.Disk != nil:
		return invalidField("role", v.Role)
	case v.ReplicationStatus != "":
		return invalidField("replication_status", v.ReplicationStatus)
	case v.Size < 0, v.Size == 0 && !v.unmade():
		return invalidField("size", v.Size)
	case v.unplaced() && (!v.Uncreated || v.Cluster != ""): // its deletion would leave its data
		return invalidField("host", v.Host)
	case v.NameID != "":
		return checkName("name_id", v.NameID)
	}
	return nil
}

func (b *VolumeBackup) checkImported() error {
	switch {
	case b.Status != StatusError && (b.Status != StatusAvailable || !b.Whole):
		return invalidField("status", b.Status)
	case b.Size < 0 || b.Size > maxBackupSize:
		return invalidField("size", b.Size)
	}
	return checkName("volume_id", b.VolumeID)
}

func invalidField(field string, value any) error {
	return refuseField(ErrInvalid, RecordFieldInvalid, field, value)
}

// RecordProblem says why a record cannot be imported.
type RecordProblem struct {
	Key RecordKey
	Why *Refusal
}

// CheckRecords returns the first problem of each record, if it has one: that of [Record.Check], a
// key or a name that another one has, a reference to none, or too many of its kind. The records must
// come in the order of their keys.
func CheckRecords(records iter.Seq[Record]) (problems []RecordProblem) {
	seen := recordCounts{{typeName, DefaultTypeName}: 0, {RecordVolumeType, DefaultTypeID}: 0}
	for r := range records {
		invalid := r.Check()
		orphaned := seen.checkReferences(r)
		tooMany := seen.addRecord(r) // also counts a faulty record, so that references to it are no further problem
		if why, ok := errors.AsType[*Refusal](cmp.Or(invalid, orphaned, tooMany)); ok {
			problems = append(problems, RecordProblem{r.Key(), why})
		}
	}
	return problems
}

// recordCounts counts how many records have each key. To count the values of a field, the field's
// name takes the place of the kind.
type recordCounts map[RecordKey]int

const typeName = "volume_type_name"

// checkReferences rejects a record that belongs to a record which was not counted. The source of a copy may be gone.
func (c recordCounts) checkReferences(r Record) error {
	switch {
	case r.TypeAccess != nil:
		return c.requireAll(RecordVolumeType, r.TypeAccess.TypeID)
	case r.QoS != nil:
		return c.requireAll(RecordVolumeType, r.QoS.Types...)
	case r.DefaultType != nil:
		return c.requireAll(RecordVolumeType, r.DefaultType.TypeID)
	case r.Group != nil:
		return cmp.Or(
			c.requireAll(RecordBackend, r.Group.Cluster),
			c.requireAll(RecordGroupType, r.Group.GroupType),
			c.requireAll(RecordVolumeType, r.Group.VolumeTypes...),
		)
	case r.GroupSnapshot != nil:
		return c.requireAll(RecordGroup, r.GroupSnapshot.GroupID)
	case r.Volume != nil:
		return cmp.Or(
			c.requireIfSet(RecordBackend, r.Volume.ClusterName()),
			c.requireIfSet(typeName, r.Volume.VolumeType),
			c.requireIfSet(RecordGroup, r.Volume.GroupID),
		)
	case r.Snapshot != nil:
		return cmp.Or(
			c.requireAll(RecordVolume, r.Snapshot.VolumeID),
			c.requireIfSet(RecordGroupSnapshot, r.Snapshot.GroupSnapshotID),
		)
	case r.Attachment != nil:
		return c.requireAll(RecordVolume, r.Attachment.VolumeID)
	case r.Transfer != nil:
		return c.requireAll(RecordVolume, r.Transfer.VolumeID)
	case r.Initiator != nil:
		return c.requireAll(RecordBackend, r.Initiator.Cluster)
	}
	return nil
}

func (c recordCounts) requireAll(kind RecordKind, ids ...string) error {
	for _, id := range ids {
		if _, exists := c[RecordKey{kind, id}]; !exists {
			return refuseField(ErrNotFound, RecordOrphaned, string(kind), id)
		}
	}
	return nil
}

func (c recordCounts) requireIfSet(kind RecordKind, id string) error {
	if id == "" {
		return nil
	}
	return c.requireAll(kind, id)
}

// addRecord counts a record, and rejects it if it is one too many.
func (c recordCounts) addRecord(r Record) (err error) {
	switch {
	case r.VolumeType != nil:
		err = c.countUpTo(typeName, r.VolumeType.Name, 1)
	case r.GroupType != nil:
		err = c.countUpTo("group_type_name", r.GroupType.Name, 1)
	case r.Group != nil:
		err = c.countUpTo("kind", string(RecordGroup), maxGroups)
	case r.Volume != nil:
		err = c.addVolume(r.Volume)
	case r.Attachment != nil:
		err = c.countUpTo("attached_volume", r.Attachment.VolumeID, maxAttachments)
	case r.Transfer != nil:
		err = c.countUpTo("offered_volume", r.Transfer.VolumeID, 1)
	case r.Initiator != nil:
		err = c.countUpTo("kind", string(RecordInitiator), maxInitiators)
	}
	key := r.Key()
	return cmp.Or(c.countUpTo(key.Kind, key.ID, 1), err)
}

// addVolume rejects the second of two volumes with the same data: deleting one would destroy the other.
func (c recordCounts) addVolume(v *Volume) error {
	err := c.countUpTo("storage_name", tree.ChildKey(v.ClusterName(), cmp.Or(v.NameID, v.ID)), 1)
	if v.GroupID == "" {
		return err
	}
	return cmp.Or(err, c.countUpTo("group_id", v.GroupID, maxGroupVolumes))
}

// countUpTo counts one more record with a value, and rejects it if there are more than most.
func (c recordCounts) countUpTo(field RecordKind, value string, most int) error {
	key := RecordKey{field, value}
	c[key]++
	if c[key] > most {
		return refuseField(ErrConflict, RecordsTooMany, string(field), value, most)
	}
	return nil
}
