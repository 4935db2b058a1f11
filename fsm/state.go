// Package fsm is the replicated state machine of a Lockstep deployment. It holds the
// records, the commands that change them, and the rules for both. It reads no clock, does
// no I/O, starts no goroutine and never ranges over a map. Every replica therefore
// reaches the same state, and plain values can test every rule about a failover.
//
// The [State] is the only memory of a failover. Three methods drive one, and each depends
// only on the state and its arguments:
//
//	Apply  commits one [Command]       (every node, in log order)
//	Plan   says what to commit next    (the leader)
//	Todo   says which call is owed now (each node, for each of its services)
//
// [State.Admit] decides whether the state allows a driver call. [State.Owed] lists the
// volume operations that a service owes.
package fsm

import (
	"cmp"
	"iter"
	"strconv"
	"strings"
	"unique"

	"github.com/tidwall/btree"
)

// State is the replicated state of a deployment. Records are immutable: a change replaces
// a record and never edits it in place. The trees are copy-on-write, so [State.Clone]
// takes the same short time at any size. They are ordered, so no result depends on the
// iteration order of a map.
type State struct {
	index  uint64 // log index of the last applied command
	origin uint32 // identifies this log, see [RegisterService]
	format uint8  // the finalized log format, see [State.Format]

	autopilot Autopilot // set by operators

	nodes         btree.Map[string, *Node]
	services      btree.Map[string, *Service] // by host
	members       btree.Map[string, string]   // cluster/host -> host
	clusters      btree.Map[string, *Cluster] // by name; a service outside clusters has a cluster of its own
	sites         btree.Map[string, *Site]    // cluster/backend id
	identities    btree.Map[string, string]   // identity of a storage -> key in sites
	oldSites      btree.Map[string, *OldSite] // cluster/backend id
	failovers     btree.Map[string, *Failover]
	failoverOrder btree.Map[uint64, string] // request index -> id, oldest first
	staged        btree.Map[string, *stage] // by cluster

	volumeTypes     btree.Map[string, *VolumeType] // by id
	volumes         btree.Map[string, *record]
	volumeOrder     btree.Map[uint64, string]   // request index -> id, oldest first
	byCluster       *btree.BTreeG[*record]      // the volumes again, by cluster and id
	volumesIn       btree.Map[string, uint64]   // cluster -> number of volumes
	boundVolumes    btree.Map[string, struct{}] // cluster/backend id/volume id of each volume that only one site stores
	missed          btree.Map[string, string]   // cluster/volume id -> site, for each replicated volume that has missed a failover
	adopting        btree.Map[string, string]   // volume id/adopter's id -> adopter's id; the adopter is the volume that takes over its file
	snapshots       btree.Map[string, *Snapshot]
	snapshotOrder   btree.Map[uint64, string]
	snapshotsOf     btree.Map[string, struct{}] // volume id/snapshot id
	groupTypes      btree.Map[string, *GroupType]
	groups          btree.Map[string, *Group]
	groupOrder      btree.Map[uint64, string]
	volumesOfGroup  btree.Map[string, struct{}] // group id/volume id
	attachments     btree.Map[string, *Attachment]
	attachmentOrder btree.Map[uint64, string]
	attachmentsOf   btree.Map[string, string] // volume id/attachment id -> attachment id
	quotas          btree.Map[string, *Quota] // by project
	usage           btree.Map[string, Usage]  // by project
	operations      btree.Map[uint64, *Operation]
	owed            btree.Map[string, uint64] // host/operation -> operation
	failures        btree.Map[uint64, *Failure]
	failuresOf      btree.Map[string, uint64]     // volume id/snapshot id -> number of its failure; without a snapshot it is the volume's
	locks           btree.Map[string, *Lock]      // cluster/name
	initiators      btree.Map[string, *Initiator] // cluster/name
	requests        requests
	recoveries      btree.Map[uint64, *Recovery]   // by incarnation
	parts           btree.Map[uint64, *backupPart] // of a backup that is being restored, by offset
	events          btree.Map[uint64, *Event]      // by number
	webhooks        btree.Map[string, *Webhook]    // by name
}

// NewState returns the empty state that a deployment starts with.
func NewState() *State {
	return &State{format: 1, requests: newRequests(), byCluster: btree.NewBTreeGOptions((*record).before, btree.Options{NoLocks: true})}
}

// Clone returns a copy that shares no mutable memory with s. It takes microseconds. Like
// a change, it must not run concurrently with any other use of s.
func (s *State) Clone() *State {
	return &State{
		index:           s.index,
		origin:          s.origin,
		format:          s.format,
		autopilot:       s.autopilot,
		nodes:           *s.nodes.Copy(),
		services:        *s.services.Copy(),
		members:         *s.members.Copy(),
		clusters:        *s.clusters.Copy(),
		sites:           *s.sites.Copy(),
		identities:      *s.identities.Copy(),
		oldSites:        *s.oldSites.Copy(),
		failovers:       *s.failovers.Copy(),
		failoverOrder:   *s.failoverOrder.Copy(),
		staged:          cloneStages(&s.staged),
		volumeTypes:     *s.volumeTypes.Copy(),
		volumes:         *s.volumes.Copy(),
		volumeOrder:     *s.volumeOrder.Copy(),
		byCluster:       s.byCluster.Copy(),
		volumesIn:       *s.volumesIn.Copy(),
		boundVolumes:    *s.boundVolumes.Copy(),
		missed:          *s.missed.Copy(),
		adopting:        *s.adopting.Copy(),
		snapshots:       *s.snapshots.Copy(),
		snapshotOrder:   *s.snapshotOrder.Copy(),
		snapshotsOf:     *s.snapshotsOf.Copy(),
		groupTypes:      *s.groupTypes.Copy(),
		groups:          *s.groups.Copy(),
		groupOrder:      *s.groupOrder.Copy(),
		volumesOfGroup:  *s.volumesOfGroup.Copy(),
		attachments:     *s.attachments.Copy(),
		attachmentOrder: *s.attachmentOrder.Copy(),
		attachmentsOf:   *s.attachmentsOf.Copy(),
		quotas:          *s.quotas.Copy(),
		usage:           *s.usage.Copy(),
		operations:      *s.operations.Copy(),
		owed:            *s.owed.Copy(),
		failures:        *s.failures.Copy(),
		failuresOf:      *s.failuresOf.Copy(),
		locks:           *s.locks.Copy(),
		initiators:      *s.initiators.Copy(),
		requests:        s.requests.clone(),
		recoveries:      *s.recoveries.Copy(),
		parts:           *s.parts.Copy(),
		events:          *s.events.Copy(),
		webhooks:        *s.webhooks.Copy(),
	}
}

// Index returns the log index of the last command applied.
func (s *State) Index() uint64 { return s.index }

// KeyValue is one entry of a record's metadata.
type KeyValue struct {
	Key   string `cbor:"1,keyasint"`
	Value string `cbor:"2,keyasint"`
	Null  bool   `cbor:"3,keyasint,omitempty"` // the value is null, which Cinder accepts for extra specs
}

// intern returns the shared copy of a string that many records hold, such as a host.
// Without it, a million volumes would keep a million copies.
func intern(v string) string {
	if v == "" {
		return ""
	}
	return unique.Make(v).Value()
}

// childKey returns the key of an entry that belongs to parent. These keys keep the entries
// of one parent adjacent and in order.
func childKey(parent, child string) string { return parent + "/" + child }

func indexKey(i uint64) string {
	digits := strconv.FormatUint(i, 16)
	return strings.Repeat("0", 16-len(digits)) + digits
}

// eachChild calls fn for every entry of parent, in order, until fn returns false.
func eachChild[V any](m *btree.Map[string, V], parent string, fn func(key string, value V) bool) {
	prefix := parent + "/"
	m.Ascend(prefix, func(key string, value V) bool {
		return strings.HasPrefix(key, prefix) && fn(key, value)
	})
}

// record is the stored form of a [Volume]. Rare fields are kept apart and derived fields
// are left out. A million volumes take a third less memory that way.
type record struct {
	id, name, location        string
	project, user, volumeType string // shared by many volumes, as are the following
	host, cluster, backend    string
	status                    VolumeStatus
	size                      int64
	created, updated          Time
	index                     uint64
	cold                      *coldFields // nil if all its fields are empty
	replicated                bool
}

// coldFields holds the fields that most volumes leave empty.
type coldFields struct {
	description    string
	previousStatus VolumeStatus
	extendedStatus string
	driverData     string
	providerID     string
	metadata       []KeyValue
	failedEpoch    uint64
	coldest        *coldestFields
}

// coldestFields holds the fields that most volumes with a cold part leave empty.
type coldestFields struct {
	snapshotID, sourceVolumeID string
	migrationStatus            string
	group                      string // shared by few volumes
	adminMetadata              []KeyValue
	reference                  string
	providerAuth, providerData string
	bootable, multiattach      bool
	nominal, uncreated         bool
}

// packColdest returns the coldest part of v, or nil if all its fields are empty.
func packColdest(v *Volume) *coldestFields {
	if v.SnapshotID == "" && v.SourceVolumeID == "" && v.MigrationStatus == "" && v.GroupID == "" && len(v.AdminMetadata) == 0 && !v.Bootable && !v.Multiattach &&
		v.Reference == "" && !v.Nominal && !v.Uncreated && v.ProviderAuth == "" && v.ProviderData == "" {
		return nil
	}
	return &coldestFields{
		snapshotID: v.SnapshotID, sourceVolumeID: v.SourceVolumeID, migrationStatus: v.MigrationStatus, group: v.GroupID,
		adminMetadata: v.AdminMetadata, bootable: v.Bootable, multiattach: v.Multiattach, reference: v.Reference, nominal: v.Nominal, uncreated: v.Uncreated,
		providerAuth: v.ProviderAuth, providerData: v.ProviderData,
	}
}

// pack returns the record of v.
func pack(v *Volume) *record {
	r := &record{
		id: v.ID, name: v.Name, location: v.ProviderLocation,
		project: v.ProjectID, user: v.UserID, volumeType: v.VolumeType,
		host: v.Host, cluster: v.Cluster, backend: v.BackendID,
		status: v.Status, size: v.Size, replicated: v.Replicated,
		created: v.CreatedAt, updated: v.UpdatedAt, index: v.Index,
	}
	more := packColdest(v)
	if more != nil || v.Description != "" || v.PreviousStatus != "" || v.ReplicationExtendedStatus != "" ||
		v.ReplicationDriverData != "" || v.ProviderID != "" || len(v.Metadata) > 0 || v.FailedEpoch != 0 {
		r.cold = &coldFields{
			description: v.Description, previousStatus: v.PreviousStatus, extendedStatus: v.ReplicationExtendedStatus,
			driverData: v.ReplicationDriverData, providerID: v.ProviderID, metadata: v.Metadata, failedEpoch: v.FailedEpoch,
			coldest: more,
		}
	}
	return r
}

// unpack is the inverse of pack.
func (r *record) unpack() Volume {
	v := Volume{
		ID: r.id, Name: r.name, ProviderLocation: r.location,
		ProjectID: r.project, UserID: r.user, VolumeType: r.volumeType,
		Host: r.host, Cluster: r.cluster, BackendID: r.backend,
		Status: r.status, Size: r.size, Replicated: r.replicated,
		CreatedAt: r.created, UpdatedAt: r.updated, Index: r.index,
	}
	if r.cold == nil {
		return v
	}
	v.Description, v.PreviousStatus, v.ReplicationExtendedStatus = r.cold.description, r.cold.previousStatus, r.cold.extendedStatus
	v.ReplicationDriverData, v.ProviderID = r.cold.driverData, r.cold.providerID
	v.Metadata, v.FailedEpoch = r.cold.metadata, r.cold.failedEpoch
	if more := r.cold.coldest; more != nil {
		v.SnapshotID, v.SourceVolumeID, v.MigrationStatus = more.snapshotID, more.sourceVolumeID, more.migrationStatus
		v.GroupID = more.group
		v.AdminMetadata, v.Bootable, v.Multiattach = more.adminMetadata, more.bootable, more.multiattach
		v.Reference, v.Nominal, v.Uncreated = more.reference, more.nominal, more.uncreated
		v.ProviderAuth, v.ProviderData = more.providerAuth, more.providerData
	}
	return v
}

func (r *record) clusterName() string { return clusterNameOf(r.cluster, r.host) }

// before orders records by cluster and id.
func (r *record) before(other *record) bool {
	if mine, theirs := r.clusterName(), other.clusterName(); mine != theirs {
		return mine < theirs
	}
	return r.id < other.id
}

// store puts a record into both trees, and returns the one that it replaces. A volume never
// changes its cluster.
func (s *State) store(r *record) (old *record, replaced bool) {
	s.byCluster.Set(r)
	s.noteMissed(r)
	return s.volumes.Set(r.id, r)
}

// stored returns the volume that is stored under an id, without the fields that its
// cluster determines.
func (s *State) stored(id string) (Volume, bool) {
	r, ok := s.volumes.Get(id)
	if !ok {
		return Volume{}, false
	}
	return r.unpack(), true
}

// deref returns a copy of a record that a tree lookup returned, which the caller may
// keep.
func deref[V any](v *V, _ bool) (V, bool) {
	if v == nil {
		var zero V
		return zero, false
	}
	return *v, true
}

// values yields the records of a tree in the order of their keys.
func values[K cmp.Ordered, V any](m *btree.Map[K, *V]) iter.Seq[V] {
	return func(yield func(V) bool) {
		m.Scan(func(_ K, v *V) bool { return yield(*v) })
	}
}

// newestFirst yields the records that order lists before a log index, newest first. A
// before of zero starts with the newest.
func newestFirst[V any](order *btree.Map[uint64, string], get func(string) (V, bool), before uint64) iter.Seq[V] {
	return func(yield func(V) bool) {
		visit := func(_ uint64, id string) bool {
			v, ok := get(id)
			return !ok || yield(v)
		}
		if before == 0 {
			order.Reverse(visit)
			return
		}
		order.Descend(before-1, visit)
	}
}
