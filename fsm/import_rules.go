package fsm

import (
	"cmp"
	"errors"
	"iter"
	"reflect"
	"slices"
	"strings"
	"unicode/utf8"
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
	r, _ = r.WithSecrets(func(text string) (string, error) { return strings.Repeat("*", utf8.RuneCountInString(text)), nil })
	var metadata []KeyValue
	switch {
	case r.Volume != nil && len(r.Volume.Metadata) > defaultItems:
		r.Volume = new(*r.Volume)
		metadata, r.Volume.Metadata = r.Volume.Metadata, nil
	case r.Snapshot != nil && len(r.Snapshot.Metadata) > defaultItems:
		r.Snapshot = new(*r.Snapshot)
		metadata, r.Snapshot.Metadata = r.Snapshot.Metadata, nil
	case r.Backup != nil && len(r.Backup.Metadata) > defaultItems:
		r.Backup = new(*r.Backup)
		metadata, r.Backup.Metadata = r.Backup.Metadata, nil
	}
	return cmp.Or(checkFields(reflect.ValueOf(r), ""), checkItems(reflect.ValueOf(metadata), "Metadata", `items:"1000"`))
}

// checkRules rejects a record that would break an invariant of the state.
func (r Record) checkRules() error {
	key := r.Key()
	if key.Kind == "" {
		return refuse(ErrInvalid, RecordKindUnknown)
	}
	if place, _ := r.listed(); place != nil && (*place == 0 || *place >= firstOwnPlace) {
		return unfit("index", *place)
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
		return unfit("name", "")
	case r.QoS != nil:
		return r.QoS.check()
	case r.Group != nil && (r.Group.busy() || r.Group.Status == GroupDeleting):
		return unfit("status", r.Group.Status)
	case r.Group != nil && r.Group.Retained:
		return unfit("retained", true)
	case r.GroupSnapshot != nil && r.GroupSnapshot.busy():
		return unfit("status", r.GroupSnapshot.Status)
	case r.Volume != nil:
		return r.Volume.checkImported()
	case r.Snapshot != nil && r.Snapshot.busy():
		return unfit("status", r.Snapshot.Status)
	case r.Snapshot != nil && r.Snapshot.Size < 0:
		return unfit("size", r.Snapshot.Size)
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
		return unfit("status", v.Status)
	case v.Role != "":
		return unfit("role", v.Role)
	case v.ReplicationStatus != "":
		return unfit("replication_status", v.ReplicationStatus)
	case v.Size < 0 || v.Size == 0 && !v.unmade():
		return unfit("size", v.Size)
	case v.unplaced() && (!v.Uncreated || v.Cluster != ""): // its deletion would leave its data
		return unfit("host", v.Host)
	case v.NameID != "":
		return checkName("name_id", v.NameID)
	}
	return nil
}

func (b *VolumeBackup) checkImported() error {
	switch {
	case b.Status != StatusError && (b.Status != StatusAvailable || !b.Whole):
		return unfit("status", b.Status)
	case b.Size < 0 || b.Size > maxBackupSize:
		return unfit("size", b.Size)
	}
	return checkName("volume_id", b.VolumeID)
}

func unfit(field string, value any) error {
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
	seen := census{{typeName, DefaultTypeName}: 0, {RecordVolumeType, DefaultTypeID}: 0}
	for r := range records {
		if why, ok := errors.AsType[*Refusal](cmp.Or(r.Check(), seen.resolve(r), seen.add(r))); ok {
			problems = append(problems, RecordProblem{r.Key(), why})
		}
	}
	return problems
}

// census counts how many records have each key, or each value of a field that stands in for the kind.
type census map[RecordKey]int

const typeName = "volume_type_name"

// resolve rejects a record that belongs to one which has not come. The source of a copy may be gone.
func (c census) resolve(r Record) error {
	switch {
	case r.TypeAccess != nil:
		return c.need(RecordVolumeType, r.TypeAccess.TypeID)
	case r.QoS != nil:
		return c.need(RecordVolumeType, r.QoS.Types...)
	case r.DefaultType != nil:
		return c.need(RecordVolumeType, r.DefaultType.TypeID)
	case r.Group != nil:
		return cmp.Or(c.need(RecordBackend, r.Group.Cluster), c.need(RecordGroupType, r.Group.GroupType), c.need(RecordVolumeType, r.Group.VolumeTypes...))
	case r.GroupSnapshot != nil:
		return c.need(RecordGroup, r.GroupSnapshot.GroupID)
	case r.Volume != nil:
		return cmp.Or(c.mayNeed(RecordBackend, r.Volume.clusterName()), c.mayNeed(typeName, r.Volume.VolumeType), c.mayNeed(RecordGroup, r.Volume.GroupID))
	case r.Snapshot != nil:
		return cmp.Or(c.need(RecordVolume, r.Snapshot.VolumeID), c.mayNeed(RecordGroupSnapshot, r.Snapshot.GroupSnapshotID))
	case r.Attachment != nil:
		return c.need(RecordVolume, r.Attachment.VolumeID)
	case r.Transfer != nil:
		return c.need(RecordVolume, r.Transfer.VolumeID)
	case r.Initiator != nil:
		return c.need(RecordBackend, r.Initiator.Cluster)
	}
	return nil
}

func (c census) need(kind RecordKind, ids ...string) error {
	if i := slices.IndexFunc(ids, func(id string) bool { _, ok := c[RecordKey{kind, id}]; return !ok }); i >= 0 {
		return refuseField(ErrNotFound, RecordOrphaned, string(kind), ids[i])
	}
	return nil
}

func (c census) mayNeed(kind RecordKind, id string) error {
	if id == "" {
		return nil
	}
	return c.need(kind, id)
}

// add counts a record, and rejects it if it is one too many.
func (c census) add(r Record) (err error) {
	switch {
	case r.VolumeType != nil:
		err = c.take(typeName, r.VolumeType.Name, 1)
	case r.GroupType != nil:
		err = c.take("group_type_name", r.GroupType.Name, 1)
	case r.Group != nil:
		err = c.take("kind", string(RecordGroup), maxGroups)
	case r.Volume != nil:
		err = c.addVolume(r.Volume)
	case r.Attachment != nil:
		err = c.take("attached_volume", r.Attachment.VolumeID, maxAttachments)
	case r.Transfer != nil:
		err = c.take("offered_volume", r.Transfer.VolumeID, 1)
	case r.Initiator != nil:
		err = c.take("kind", string(RecordInitiator), maxInitiators)
	}
	key := r.Key()
	return cmp.Or(c.take(key.Kind, key.ID, 1), err)
}

// addVolume rejects the second of two volumes with the same data: deleting one would destroy the other.
func (c census) addVolume(v *Volume) error {
	err := c.take("storage_name", childKey(v.clusterName(), cmp.Or(v.NameID, v.ID)), 1)
	if v.GroupID == "" {
		return err
	}
	return cmp.Or(err, c.take("group_id", v.GroupID, maxGroupVolumes))
}

func (c census) take(field RecordKind, value string, most int) error {
	key := RecordKey{field, value}
	if c[key]++; c[key] > most {
		return refuseField(ErrConflict, RecordsTooMany, string(field), value, most)
	}
	return nil
}
