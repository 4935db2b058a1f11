package fsm

import "github.com/lockstep-storage/lockstep/fsm/internal/tree"

// RecordKind is a kind of [Record].
type RecordKind string

// The kinds of records.
const (
	RecordBackend       RecordKind = "backend"
	RecordVolumeType    RecordKind = "volume_type"
	RecordTypeAccess    RecordKind = "type_access"
	RecordQoS           RecordKind = "qos"
	RecordDefaultType   RecordKind = "default_type"
	RecordQuota         RecordKind = "quota"
	RecordGroupType     RecordKind = "group_type"
	RecordGroup         RecordKind = "group"
	RecordGroupSnapshot RecordKind = "group_snapshot"
	RecordVolume        RecordKind = "volume"
	RecordSnapshot      RecordKind = "snapshot"
	RecordAttachment    RecordKind = "attachment"
	RecordTransfer      RecordKind = "transfer"
	RecordInitiator     RecordKind = "initiator"
	RecordBackup        RecordKind = "backup"
)

// RecordKinds returns the kinds of records. Each comes after those that it belongs to.
func RecordKinds() []RecordKind {
	names := make([]RecordKind, len(recordKinds))
	for i := range recordKinds {
		names[i] = recordKinds[i].name
	}
	return names
}

// rank returns the position of the kind in [RecordKinds], or -1.
func (k RecordKind) rank() int {
	for i := range recordKinds {
		if recordKinds[i].name == k {
			return i
		}
	}
	return -1
}

// recordKind says how the state keeps the records of one kind. Put and drop keep the indexes and
// the usage, and change no other record.
type recordKind struct {
	name   RecordKind
	id     func(Record) (id string, ofKind bool)
	get    func(s *State, id string) (Record, bool)
	ascend func(s *State, from string, yield func(Record) bool)
	put    func(*State, Record)
	drop   func(*State, Record)
	order  func(*State) tree.Map[uint64, string] // nil if no tree orders its list
}

// kindNamed returns nil for a kind that this release does not know.
func kindNamed(name RecordKind) *recordKind {
	if i := name.rank(); i >= 0 {
		return &recordKinds[i]
	}
	return nil
}

//nolint:gochecknoglobals // a table of constants, which Go cannot have
var recordKinds = [...]recordKind{
	treeKind[Backend]{
		of:     func(r Record) *Backend { return r.Backend },
		record: func(v *Backend) Record { return Record{Backend: v} },
		id:     func(v *Backend) string { return v.Cluster },
		tree:   func(s *State) tree.Map[string, *Backend] { return s.backendRecords() },
	}.kind(RecordBackend),
	treeKind[VolumeType]{
		of:     func(r Record) *VolumeType { return r.VolumeType },
		record: func(v *VolumeType) Record { return Record{VolumeType: v} },
		id:     func(v *VolumeType) string { return v.ID },
		tree:   func(s *State) tree.Map[string, *VolumeType] { return s.volumeTypes },
	}.kind(RecordVolumeType),
	treeKind[TypeAccess]{
		of:     func(r Record) *TypeAccess { return r.TypeAccess },
		record: func(v *TypeAccess) Record { return Record{TypeAccess: v} },
		id:     func(v *TypeAccess) string { return tree.ChildKey(v.TypeID, v.ProjectID) },
		tree:   func(s *State) tree.Map[string, *TypeAccess] { return s.grants },
	}.kind(RecordTypeAccess),
	treeKind[QoS]{
		of:     func(r Record) *QoS { return r.QoS },
		record: func(v *QoS) Record { return Record{QoS: v} },
		id:     func(v *QoS) string { return v.ID },
		tree:   func(s *State) tree.Map[string, *QoS] { return s.qos },
	}.kind(RecordQoS),
	treeKind[ProjectDefault]{
		of:     func(r Record) *ProjectDefault { return r.DefaultType },
		record: func(v *ProjectDefault) Record { return Record{DefaultType: v} },
		id:     func(v *ProjectDefault) string { return v.ProjectID },
		tree:   func(s *State) tree.Map[string, *ProjectDefault] { return s.defaults },
	}.kind(RecordDefaultType),
	treeKind[Quota]{
		of:     func(r Record) *Quota { return r.Quota },
		record: func(v *Quota) Record { return Record{Quota: v} },
		id:     func(v *Quota) string { return v.ProjectID },
		tree:   func(s *State) tree.Map[string, *Quota] { return s.quotas },
	}.kind(RecordQuota),
	treeKind[GroupType]{
		of:     func(r Record) *GroupType { return r.GroupType },
		record: func(v *GroupType) Record { return Record{GroupType: v} },
		id:     func(v *GroupType) string { return v.ID },
		tree:   func(s *State) tree.Map[string, *GroupType] { return s.groupTypes },
	}.kind(RecordGroupType),
	treeKind[Group]{
		of:     func(r Record) *Group { return r.Group },
		record: func(v *Group) Record { return Record{Group: v} },
		id:     func(v *Group) string { return v.ID },
		tree:   func(s *State) tree.Map[string, *Group] { return s.groups },
		order:  func(s *State) tree.Map[uint64, string] { return s.groupOrder },
		add:    (*State).addGroup,
		remove: (*State).dropGroup,
	}.kind(RecordGroup),
	treeKind[GroupSnapshot]{
		of:     func(r Record) *GroupSnapshot { return r.GroupSnapshot },
		record: func(v *GroupSnapshot) Record { return Record{GroupSnapshot: v} },
		id:     func(v *GroupSnapshot) string { return v.ID },
		tree:   func(s *State) tree.Map[string, *GroupSnapshot] { return s.groupSnapshots },
		order:  func(s *State) tree.Map[uint64, string] { return s.groupSnapshotOrder },
		add:    (*State).addGroupSnapshot,
		remove: (*State).dropGroupSnapshot,
	}.kind(RecordGroupSnapshot),
	volumeKind(),
	treeKind[Snapshot]{
		of:     func(r Record) *Snapshot { return r.Snapshot },
		record: func(v *Snapshot) Record { return Record{Snapshot: v} },
		id:     func(v *Snapshot) string { return v.ID },
		tree:   func(s *State) tree.Map[string, *Snapshot] { return s.snapshots },
		order:  func(s *State) tree.Map[uint64, string] { return s.snapshotOrder },
		add:    (*State).restoreSnapshot,
		remove: (*State).removeSnapshot,
	}.kind(RecordSnapshot),
	treeKind[Attachment]{
		of:     func(r Record) *Attachment { return r.Attachment },
		record: func(v *Attachment) Record { return Record{Attachment: v} },
		id:     func(v *Attachment) string { return v.ID },
		tree:   func(s *State) tree.Map[string, *Attachment] { return s.attachments },
		order:  func(s *State) tree.Map[uint64, string] { return s.attachmentOrder },
		add:    (*State).putAttachment,
		remove: (*State).dropAttachment,
	}.kind(RecordAttachment),
	treeKind[Transfer]{
		of:     func(r Record) *Transfer { return r.Transfer },
		record: func(v *Transfer) Record { return Record{Transfer: v} },
		id:     func(v *Transfer) string { return v.ID },
		tree:   func(s *State) tree.Map[string, *Transfer] { return s.transfers },
		order:  func(s *State) tree.Map[uint64, string] { return s.transferOrder },
		add:    (*State).putTransfer,
		remove: func(s *State, v *Transfer) { s.dropTransfer(v.VolumeID) },
	}.kind(RecordTransfer),
	treeKind[Initiator]{
		of:     func(r Record) *Initiator { return r.Initiator },
		record: func(v *Initiator) Record { return Record{Initiator: v} },
		id:     func(v *Initiator) string { return tree.ChildKey(v.Cluster, v.Name) },
		tree:   func(s *State) tree.Map[string, *Initiator] { return s.initiators },
	}.kind(RecordInitiator),
	treeKind[VolumeBackup]{
		of:     func(r Record) *VolumeBackup { return r.Backup },
		record: func(v *VolumeBackup) Record { return Record{Backup: v} },
		id:     func(v *VolumeBackup) string { return v.ID },
		tree:   func(s *State) tree.Map[string, *VolumeBackup] { return s.backups },
		order:  func(s *State) tree.Map[uint64, string] { return s.backupOrder },
		add:    (*State).addBackup,
		remove: (*State).removeBackup,
	}.kind(RecordBackup),
}

// treeKind declares a kind whose records a tree holds as they are.
type treeKind[V any] struct {
	of     func(Record) *V // nil for a record of another kind
	record func(*V) Record // the inverse of "of"
	id     func(*V) string
	tree   func(*State) tree.Map[string, *V]

	// Only for a kind with indexes.
	order       func(*State) tree.Map[uint64, string]
	add, remove func(*State, *V)
}

func (t treeKind[V]) kind(name RecordKind) recordKind {
	if t.add == nil {
		t.add = func(s *State, v *V) { t.tree(s).Set(t.id(v), v) }
		t.remove = func(s *State, v *V) { t.tree(s).Delete(t.id(v)) }
	}

	return recordKind{
		name:  name,
		order: t.order,
		id: func(r Record) (string, bool) {
			if v := t.of(r); v != nil {
				return t.id(v), true
			}
			return "", false
		},
		get: func(s *State, id string) (Record, bool) {
			v, ok := t.tree(s).Get(id)
			return t.record(v), ok
		},
		ascend: func(s *State, from string, yield func(Record) bool) {
			t.tree(s).Ascend(from, func(_ string, v *V) bool { return yield(t.record(new(*v))) })
		},
		put:  func(s *State, r Record) { t.add(s, new(*t.of(r))) },
		drop: func(s *State, r Record) { t.remove(s, t.of(r)) },
	}
}

// backendRecords returns the imported backends until the import is opened. From then on, it derives
// a backend from each cluster.
func (s *State) backendRecords() tree.Map[string, *Backend] {
	if s.move.Phase.inward() {
		return s.backends
	}
	all := tree.New[string, *Backend]()
	for cl := range tree.Values(s.clusters) {
		b := &Backend{Cluster: cl.Name, Site: cl.ActiveBackendID, Frozen: cl.Frozen}
		b.Enabled = !cl.Disabled && cl.ActiveBackendID != DefaultBackendID
		if cl.Disabled && !ownReason(cl.DisabledReason) {
			b.Disabled = true
			b.DisabledReason = cl.DisabledReason
		}
		all.Set(cl.Name, b)
	}
	return all
}

// volumeKind declares volumes, which the state packs.
func volumeKind() recordKind {
	return recordKind{
		name:  RecordVolume,
		order: func(s *State) tree.Map[uint64, string] { return s.volumeOrder },
		id: func(r Record) (string, bool) {
			if r.Volume != nil {
				return r.Volume.ID, true
			}
			return "", false
		},
		get: func(s *State, id string) (Record, bool) {
			v, ok := s.stored(id)
			return Record{Volume: &v}, ok
		},
		ascend: func(s *State, from string, yield func(Record) bool) {
			s.volumes.Ascend(from, func(_ string, r *record) bool {
				role := r.rare().role
				isInternal := role != "" && role != RoleRetained
				if isInternal {
					return true
				}
				return yield(Record{Volume: new(s.merged(new(r.unpack())))})
			})
		},
		put: func(s *State, r Record) {
			v := *r.Volume
			v.share(intern)
			s.addVolume(&v)
			s.recountSnapshots(v.ID, "", v.VolumeType)
		},
		drop: func(s *State, r Record) {
			s.volumesOfGroup.Delete(tree.ChildKey(r.Volume.GroupID, r.Volume.ID))
			s.removeVolume(r.Volume)
			s.recountSnapshots(r.Volume.ID, r.Volume.VolumeType, "")
		},
	}
}

// recountSnapshots moves the usage of a volume's snapshots to another type. While an import
// has a snapshot without its volume, that has no type.
func (s *State) recountSnapshots(volume, from, to string) {
	tree.EachChild(s.snapshotsOf, volume, func(key string, _ struct{}) bool {
		sn, _ := deref(s.snapshots.Get(key[len(volume)+1:]))
		used := Usage{Snapshots: 1, Gigabytes: sn.Size}
		s.count(typeKey(sn.ProjectID, from), used.negative())
		s.count(typeKey(sn.ProjectID, to), used)
		return true
	})
}
