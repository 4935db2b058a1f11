package back

import (
	"cmp"
	"maps"
	"slices"
	"strings"

	"github.com/lockstep-storage/lockstep/cmd/internal/cinder/move/dump"
	"github.com/lockstep-storage/lockstep/fsm"
)

// side is one side of the comparison that a rollback makes: the records as they were imported, or as they are now.
// It also has the indexes that are needed to render them as rows of Cinder's database.
type side struct {
	db          *database
	backends    map[string]backend                       // by Lockstep's name
	records     map[fsm.RecordKind]map[string]fsm.Record // by kind and id
	typeIDs     map[string]string                        // volume type ids, by name
	qosOf       map[string]string                        // QoS spec ids, by volume type id
	attached    map[string]bool                          // by volume id
	increments  map[string]int64                         // the number of incremental backups, by their parent's id
	aliases     map[string]bool                          // see aliasesIn
	connections map[string]string                        // by attachment id, if Cinder's row is out of date

	endedTransfers []*fsm.Transfer // these end, because Cinder could not check their keys
}

func newSide(db *database) *side {
	return &side{
		db:          db,
		backends:    backendsOf(db),
		records:     map[fsm.RecordKind]map[string]fsm.Record{},
		typeIDs:     map[string]string{},
		qosOf:       map[string]string{},
		attached:    map[string]bool{},
		connections: map[string]string{},
		increments:  map[string]int64{},
	}
}

// importedSide returns the records as they were imported. Each takes the statuses of its row, because Cinder stores
// there what Lockstep derives from a failover.
func importedSide(db *database, records []fsm.Record) *side {
	s := newSide(db)
	for _, r := range records {
		key := r.Key()
		stored := db.find(tableOf(key.Kind), key.ID)
		r.Shown = &fsm.Shown{
			Status:            fsm.VolumeStatus(stored.Text("status")),
			ReplicationStatus: fsm.ReplicationStatus(stored.Text("replication_status")),
		}
		s.add(r)
	}
	return s
}

// currentSide returns Lockstep's current records, adapted to what Cinder can hold.
func currentSide(db *database, records []fsm.Record) *side {
	s := newSide(db)
	needsBuiltInType := false
	for _, r := range records {
		r.Shown = cmp.Or(r.Shown, &fsm.Shown{})
		if r.Transfer != nil && !strings.HasPrefix(r.Transfer.KeyHash, cindersHash) {
			s.endedTransfers = append(s.endedTransfers, r.Transfer)
			continue
		}
		s.add(r)
		needsBuiltInType = needsBuiltInType || usesBuiltInType(r)
	}
	s.aliases = aliasesIn(s.all(fsm.RecordBackup))

	// Lockstep's built-in volume type has no record, but Cinder needs a row for it.
	if needsBuiltInType && s.typeIDs[fsm.DefaultTypeName] == "" {
		s.add(fsm.Record{VolumeType: &fsm.VolumeType{ID: fsm.DefaultTypeID, Name: fsm.DefaultTypeName}})
	}

	// A transfer whose key Cinder cannot check ends, so its volume no longer awaits it.
	for _, t := range s.endedTransfers {
		if r := s.records[fsm.RecordVolume][t.VolumeID]; r.Volume != nil {
			r.Shown = released(*r.Shown)
			s.add(r)
		}
	}
	return s
}

// released returns what a volume shows once its transfer has ended.
func released(shown fsm.Shown) *fsm.Shown {
	for _, status := range []*fsm.VolumeStatus{&shown.Status, &shown.PreviousStatus} {
		if *status == fsm.StatusAwaitingTransfer {
			*status = fsm.StatusAvailable
		}
	}
	return &shown
}

func usesBuiltInType(r fsm.Record) bool {
	switch {
	case r.Volume != nil && typeName(r.Volume) == fsm.DefaultTypeName,
		r.Group != nil && slices.Contains(r.Group.VolumeTypes, fsm.DefaultTypeID),
		r.DefaultType != nil && r.DefaultType.TypeID == fsm.DefaultTypeID,
		r.QoS != nil && slices.Contains(r.QoS.Types, fsm.DefaultTypeID):
		return true
	}
	return false
}

func typeName(v *fsm.Volume) string { return cmp.Or(v.VolumeType, fsm.DefaultTypeName) }

// typeID returns the id of a type's row. A stored type can take the place of the built-in one.
func (s *side) typeID(id string) string {
	if id == fsm.DefaultTypeID {
		return cmp.Or(s.typeIDs[fsm.DefaultTypeName], id)
	}
	return id
}

// add stores a record, and updates the indexes.
func (s *side) add(r fsm.Record) {
	key := r.Key()
	if s.records[key.Kind] == nil {
		s.records[key.Kind] = map[string]fsm.Record{}
	}
	s.records[key.Kind][key.ID] = r

	switch {
	case r.VolumeType != nil:
		s.typeIDs[r.VolumeType.Name] = key.ID
	case r.QoS != nil:
		for _, id := range r.QoS.Types {
			s.qosOf[id] = key.ID
		}
	case r.Backup != nil:
		s.increments[r.Backup.ParentID]++
	case r.Attachment != nil && r.Attachment.Status == fsm.AttachAttached:
		s.attached[r.Attachment.VolumeID] = true
	}
}

// all returns the records of a kind, by id.
func (s *side) all(kind fsm.RecordKind) []fsm.Record {
	var list []fsm.Record
	for _, id := range slices.Sorted(maps.Keys(s.records[kind])) {
		list = append(list, s.records[kind][id])
	}
	return list
}

// volume returns a volume, or an empty one for an unknown id.
func (s *side) volume(id string) *fsm.Volume {
	return cmp.Or(s.records[fsm.RecordVolume][id].Volume, &fsm.Volume{})
}

// site returns the active site of a cluster.
func (s *side) site(cluster string) string {
	if b := s.records[fsm.RecordBackend][cluster].Backend; b != nil {
		return b.Site
	}
	return ""
}

// rows renders a record. The zero record has no rows.
func (s *side) rows(r fsm.Record) []row {
	switch {
	case r.Backend != nil:
		return s.backends[r.Backend.Cluster].rows(r.Backend)
	case r.VolumeType != nil:
		return s.typeRows(r.VolumeType)
	case r.TypeAccess != nil:
		values := columns{"volume_type_id": r.TypeAccess.TypeID, "project_id": r.TypeAccess.ProjectID}
		return []row{{table: "volume_type_projects", values: values}}
	case r.QoS != nil:
		return qosRows(r.QoS)
	case r.DefaultType != nil && r.DefaultType.ProjectID != fsm.DefaultQuota: // the cloud's default is in cinder.conf
		values := columns{"volume_type_id": s.typeID(r.DefaultType.TypeID), "project_id": r.DefaultType.ProjectID}
		return []row{{table: "default_volume_types", values: values}}
	case r.Quota != nil:
		return quotaRows(r.Quota)
	case r.GroupType != nil:
		return groupTypeRows(r.GroupType)
	case r.Group != nil:
		return s.groupRows(r.Group, r.Shown)
	case r.GroupSnapshot != nil:
		return groupSnapshotRows(r.GroupSnapshot, r.Shown)
	case r.Volume != nil:
		return s.volumeRows(r.Volume, r.Shown)
	case r.Snapshot != nil:
		return s.snapshotRows(r.Snapshot, r.Shown)
	case r.Attachment != nil:
		return s.attachmentRows(r.Attachment)
	case r.Backup != nil:
		return s.backupRows(r.Backup)
	case r.Transfer != nil:
		return transferRows(r.Transfer)
	}
	return nil
}

// tableOf returns the table in which a record has a row with its id, or "".
func tableOf(kind fsm.RecordKind) string {
	switch kind {
	case fsm.RecordVolumeType, fsm.RecordGroupType, fsm.RecordGroup, fsm.RecordGroupSnapshot,
		fsm.RecordVolume, fsm.RecordSnapshot, fsm.RecordTransfer, fsm.RecordBackup:
		return string(kind) + "s"
	case fsm.RecordAttachment:
		return "volume_attachment"
	case fsm.RecordQoS:
		return qosTable
	case fsm.RecordBackend, fsm.RecordTypeAccess, fsm.RecordDefaultType, fsm.RecordQuota, fsm.RecordInitiator:
	}
	return ""
}

// leftBehind returns the live rows of a kind that have never been in Lockstep.
func leftBehind(before, after *side, kind fsm.RecordKind) []dump.Row {
	return slices.DeleteFunc(before.db.all(tableOf(kind)), func(stored dump.Row) bool {
		_, wasImported := before.records[kind][stored.Text("id")]
		_, isInLockstep := after.records[kind][stored.Text("id")]
		return wasImported || isInLockstep || stored.Bool("deleted")
	})
}
