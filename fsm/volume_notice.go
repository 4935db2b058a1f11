package fsm

import (
	"cmp"

	"github.com/lockstep-storage/lockstep/fsm/internal/tree"
)

// Notice holds the facts of one notification, as they were in the entry that caused it. Its sender
// gives them Cinder's form. It has no secret: neither a connector nor the credentials of an export.
type Notice struct {
	Event string `cbor:"1,keyasint"` // Cinder's event type, such as volume.create.end

	// At most one of these records is set.
	Volume        *Volume        `cbor:"2,keyasint,omitempty"`
	Snapshot      *Snapshot      `cbor:"3,keyasint,omitempty"`
	Group         *Group         `cbor:"4,keyasint,omitempty"`
	GroupSnapshot *GroupSnapshot `cbor:"5,keyasint,omitempty"`
	VolumeType    *VolumeType    `cbor:"6,keyasint,omitempty"`
	GroupType     *GroupType     `cbor:"7,keyasint,omitempty"`
	QoS           *QoS           `cbor:"8,keyasint,omitempty"`
	Backup        *VolumeBackup  `cbor:"14,keyasint,omitempty"`

	Attachments []Attachment `cbor:"9,keyasint,omitempty"`  // of Volume
	Zone        string       `cbor:"10,keyasint,omitempty"` // of Volume, Snapshot or Group
	Related     string       `cbor:"11,keyasint,omitempty"` // id of a volume's type or a type's QoS, or the type, project or key that the event names
	Specs       []KeyValue   `cbor:"12,keyasint,omitempty"` // that the event has set
	Gone        bool         `cbor:"13,keyasint,omitempty"` // the record is deleted
	Increments  uint64       `cbor:"15,keyasint,omitempty"` // of Backup

	Number uint64 `cbor:"-"` // its place in the outbox; 0 in an audit
	At     Time   `cbor:"-"`
}

// The kinds of records that notices are about. Each begins the event types of its records.
const (
	ofVolume        = "volume"
	ofSnapshot      = "snapshot"
	ofGroup         = "group"
	ofGroupSnapshot = "group_snapshot"
	ofVolumeType    = "volume_type"
	ofGroupType     = "group_type"
	ofQoS           = "qos_specs"
	ofBackup        = "backup"
)

// notice describes a record as readers see it now. Its Event is only the kind so far, and is empty
// if the record does not exist.
func (s *State) notice(kind, id string) (n Notice) {
	var ok bool
	switch kind {
	case ofVolume:
		if n.Volume, ok = pointTo(s.usersVolume(id)); ok {
			s.describeVolume(&n)
		}
	case ofSnapshot:
		if n.Snapshot, ok = pointTo(s.VisibleSnapshot(id)); ok {
			v, _ := s.Volume(n.Snapshot.VolumeID)
			n.Zone = s.ZoneOf(&v)
			n.Snapshot.ProviderLocation = ""
			n.Snapshot.ImageMetadata = nil
		}
	case ofGroup:
		if n.Group, ok = pointTo(s.VisibleGroup(id)); ok {
			n.Zone = s.ZoneOfGroup(n.Group)
			n.Group.ProviderData = ""
		}
	case ofGroupSnapshot:
		n.GroupSnapshot, ok = pointTo(s.GroupSnapshot(id))
	case ofVolumeType:
		n.VolumeType, ok = pointTo(s.TypeNamed(id))
		q, _ := s.QoSOfType(id)
		n.Related = q.ID
	case ofGroupType:
		n.GroupType, ok = pointTo(s.GroupType(id))
	case ofQoS:
		n.QoS, ok = pointTo(s.QoS(id))
	case ofBackup:
		n.Backup, ok = pointTo(s.VisibleBackup(id))
		n.Backup.Remains = ""
		n.Increments = s.VisibleIncrements(id)
	}

	if !ok {
		return Notice{}
	}
	n.Event = kind
	return n
}

func pointTo[V any](v V, ok bool) (*V, bool) { return &v, ok }

// describeVolume keeps only the fields that Cinder's notifications have for a volume.
func (s *State) describeVolume(n *Notice) {
	v := n.Volume
	t, _ := s.TypeNamed(cmp.Or(v.VolumeType, DefaultTypeName))
	n.Zone = s.ZoneOf(v)
	n.Related = t.ID

	*v = Volume{
		ID:            v.ID,
		ProjectID:     v.ProjectID,
		UserID:        v.UserID,
		Name:          v.Name,
		Size:          v.Size,
		Status:        v.Status,
		CreatedAt:     v.CreatedAt,
		Host:          v.Host,
		Pool:          v.PoolName(),
		Origin:        v.Origin,
		SnapshotID:    v.SnapshotID,
		Metadata:      v.Metadata,
		ImageMetadata: v.ImageMetadata,

		ReplicationStatus:         v.ReplicationStatus,
		ReplicationExtendedStatus: v.ReplicationExtendedStatus,
		ReplicationDriverData:     v.ReplicationDriverData,
	}

	// Connectors and exports may contain credentials.
	n.Attachments = s.Attachments(v.ID)
	for i := range n.Attachments {
		n.Attachments[i].Connector = ""
		n.Attachments[i].Export = Export{}
	}
}

// billed returns the key, the status and the time of creation of a record that the audit reports.
// The key is empty for other records.
func (n *Notice) billed() (key string, status VolumeStatus, created Time) {
	switch {
	case n.Volume != nil:
		return tree.ChildKey(ofVolume, n.Volume.ID), n.Volume.Status, n.Volume.CreatedAt
	case n.Snapshot != nil:
		return tree.ChildKey(ofSnapshot, n.Snapshot.ID), n.Snapshot.Status, n.Snapshot.CreatedAt
	case n.Backup != nil:
		return tree.ChildKey(ofBackup, n.Backup.ID), n.Backup.Status, n.Backup.CreatedAt
	}
	return "", "", 0
}

// noticeVerb returns the part of an event type that names an operation. It is empty if Cinder sends no
// notification, or if the notices follow from the group's status.
func (k OperationKind) noticeVerb() string {
	switch k { //nolint:exhaustive // see above
	case OpCreateVolume, OpCreateSnapshot, OpCreateGroupSnapshot, OpBackUpVolume, OpBackUpCopy:
		return "create"
	case OpDeleteVolume, OpDeleteSnapshot, OpUnmanageSnapshot, OpDeleteGroupSnapshot, OpDeleteBackup:
		return "delete"
	case OpUnmanageVolume:
		return "unmanage"
	case OpExtendVolume:
		return "resize"
	case OpManageVolume:
		return "manage_existing"
	case OpManageSnapshot:
		return "manage_existing_snapshot"
	case OpRevertVolume:
		return "revert"
	case OpRestoreVolume:
		return "restore"
	}
	return ""
}

// postNotice adds a notice about a record to those of the current log entry, unless the record does not exist.
func (s *State) postNotice(n Notice, suffix string) {
	if n.Event != "" {
		n.Event += "." + suffix
		*s.pendingNotices = append(*s.pendingNotices, n)
	}
}

// tellOperation posts a notice about each record that an operation changes.
func (s *State) tellOperation(op *Operation, suffix string) {
	if op.UsesBackupStore() {
		s.postNotice(s.notice(ofBackup, op.Job.BackupID), suffix)
		return
	}
	switch op.Kind.rules().on { //nolint:exhaustive // the others have no verb
	case aVolume:
		s.postNotice(s.notice(ofVolume, op.VolumeID), suffix)
		if op.Kind == OpRevertVolume {
			s.postNotice(s.notice(ofSnapshot, op.SnapshotID), suffix)
		}
	case aSnapshot:
		s.postNotice(s.notice(ofSnapshot, op.SnapshotID), suffix)
	case aGroupSnapshot:
		s.postNotice(s.notice(ofGroupSnapshot, op.GroupSnapshotID), suffix)
		for _, id := range op.Snapshots {
			s.postNotice(s.notice(ofSnapshot, id), suffix)
		}
	}
}

// tellBegun posts the start notices of a new operation.
func (s *State) tellBegun(op *Operation) {
	if verb := op.Kind.noticeVerb(); s.pendingNotices != nil && verb != "" {
		s.tellOperation(op, verb+".start")
	}
}

// tellEnded posts the end notices of an operation. As in Cinder, only a revert posts them after a failure too.
// [State.tellGone] posts those of a removal.
func (s *State) tellEnded(op *Operation, problem string) {
	if s.pendingNotices == nil {
		return
	}

	// An operation can fail without an error from the driver: the state fails an adoption that exceeds the quota.
	last, hasFailure := s.failureOf(op.VolumeID, op.snapshot())
	failed := problem != "" || (hasFailure && last.Kind == op.Kind)
	if failed && op.Kind != OpRevertVolume {
		return
	}

	verb := op.Kind.noticeVerb()
	switch {
	case op.Kind == OpRetypeVolume:
		s.tellOperation(op, "retype")
	case verb != "":
		s.tellOperation(op, verb+".end")
	}
}

// tellGone posts the notices for a record that is about to be dropped, whatever the cause.
func (s *State) tellGone(kind, id string) {
	if s.pendingNotices == nil {
		return
	}

	n := s.notice(kind, id)
	verb := "delete"
	if _, status, _ := n.billed(); kind == ofVolume && status == StatusUnmanaging {
		verb = "unmanage"
	}
	if !s.announcesRemoval(kind, id) {
		s.postNotice(n, verb+".start")
	}
	n.Gone = true
	s.postNotice(n, verb+".end")
}

// announcesRemoval reports whether the start notice of a record's removal has been posted already.
func (s *State) announcesRemoval(kind, id string) bool {
	switch kind {
	case ofVolume:
		v, _ := s.stored(id)
		return v.Status.removes() && !v.Nominal
	case ofSnapshot:
		sn, _ := deref(s.snapshots.Get(id))
		return sn.Status.removes() && !sn.Nominal
	case ofGroupSnapshot:
		gs, _ := deref(s.groupSnapshots.Get(id))
		return gs.Status.removes() && !gs.Nominal
	case ofBackup:
		b, _ := s.VolumeBackup(id)
		return b.Status.removes()
	}
	return true // for a group, DeleteGroup has posted it
}
