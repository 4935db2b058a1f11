package fsm

import (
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
