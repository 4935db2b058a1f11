package driverhost

import (
	"cmp"
	"context"
	"encoding/json"
	"slices"
	"time"

	"github.com/hashicorp/go-hclog"
)

// Token is the fencing token of a driver call. Tokens are ordered by Epoch, then by Claim,
// and every claim of a failover produces a greater token. Storage that can remember a
// token rejects calls with a lower token than it has seen. Kleppmann's "How to do
// distributed locking" explains the idea, and docs/design.md how Lockstep uses it.
type Token struct {
	Epoch uint64 `json:"epoch"` // epoch of the cluster at the time of the call
	Claim uint64 `json:"claim"` // log index of the claim that led to the epoch; before the first failover, a random number that identifies the log
}

// Less reports whether t is older than o.
func (t Token) Less(o Token) bool {
	return t.Epoch < o.Epoch || t.Epoch == o.Epoch && t.Claim < o.Claim
}

// Volume describes a volume to a driver.
type Volume struct {
	ID                    string // UUID
	Name                  string // display name; may be empty or ambiguous
	SizeGiB               int64  // at least 1
	Replicated            bool   // the volume type has replication_enabled
	ProviderID            string // last value that the driver reported
	ProviderLocation      string // last value that the driver reported
	ReplicationDriverData string // last value that the driver reported

	// Group is the replication group of the volume, which fails over as a unit. It is
	// empty for a volume that follows the backend, and never changes.
	Group string
	// Site is where its newest data are: the active site of the backend or of its group, unless
	// a failover has left it behind.
	Site string
	// Missed says that it is replicated and has missed a failover. Every copy but that at its
	// Site is older.
	Missed bool
	// Rewriting says that a reimage or a revert of it has not ended, and is repeated after a
	// failover. Only then may a replica be promoted that has a part of the new content.
	Rewriting bool
	// Deleting says that its deletion has not ended, and is repeated after a failover. The storage
	// may lack it already, which must not stop a planned failover.
	Deleting bool
	// Suspect says that a drill or a verification has found its replica at the target of this failover
	// faulty. With the capability Ancestry, a planned failover compares all of it, and repairs it or refuses.
	Suspect bool
	// NameID is the UUID in the storage's name for it, if that is not its ID. Only a volume that
	// has migrated has one. Results still name the ID.
	NameID string
	// Pool is the one of [Stats].Pools in which it was placed. If it is empty, the driver chooses, or
	// knows it from an earlier call.
	Pool string
	// Disk says that it is no volume, but the disk of an instance that Nova keeps under Name. The driver must
	// not change its name or size. Nova may have deleted or replaced it. Only a [DiskReplicator] gets one.
	Disk bool

	// Requests about many volumes omit the following fields.

	Type        VolumeType
	Metadata    map[string]string // set by users
	Multiattach bool              // several servers may use the volume at a time
	Status      string            // Cinder's status, such as "available" or "in-use"
	Details     *Details          // only with the capability Whole
}

// StorageID returns the UUID by which the storage knows the volume.
func (v Volume) StorageID() string { return cmp.Or(v.NameID, v.ID) }

// VolumeType describes the type of a volume to a driver.
type VolumeType struct {
	ID         string            // UUID; empty for the default type
	Name       string            //
	ExtraSpecs map[string]string // what the type asks of the storage, in Cinder's terms
	QoS        map[string]string // the QoS specs that the storage enforces, not the server
}

// VolumeUpdate is what a driver reports about a volume. Nil keeps the recorded value, and
// an empty string clears it.
type VolumeUpdate struct {
	ProviderID                *string
	ProviderLocation          *string
	ReplicationExtendedStatus *string
	ReplicationDriverData     *string
	ProviderAuth              *string // credentials of at most 2048 bytes, which the agent encrypts
	ProviderData              *string // whatever else the driver keeps with the volume

	// HasReplica says whether a failover can promote a volume that the call has created, adopted or retyped.
	// Nil means that the driver has done as the request asked.
	HasReplica *bool
}

// Snapshot describes a snapshot to a driver.
type Snapshot struct {
	ID               string // UUID
	Name             string // display name; may be empty or ambiguous
	SizeGiB          int64  // size of the volume when the snapshot was taken
	ProviderID       string // last value that the driver reported
	ProviderLocation string // last value that the driver reported
	Volume           Volume
	Details          *Details // only with the capability Whole
}

// SnapshotUpdate is what a driver reports about a snapshot, like [VolumeUpdate].
type SnapshotUpdate struct {
	ProviderID       *string
	ProviderLocation *string
}

// About describes a driver itself.
type About struct {
	Name     string // for people, such as "rbd"
	Version  string // for people
	Vendor   string // Cinder's vendor_name
	Protocol string // Cinder's storage_protocol, such as "ceph" or "iSCSI"

	// Targets are the replication targets that the driver's options name. If the
	// configuration names others, the service does not work. Nil means that the driver
	// does not know.
	Targets []string

	// Concurrency is the greatest number of volume calls that should run at a time. Zero
	// leaves that to the configuration.
	Concurrency int
}

// SiteReport is a driver's view of one of its sites.
type SiteReport struct {
	BackendID string

	// Identity identifies the storage behind the site: 1 to 128 bytes of printable UTF-8.
	// It must stay the same while the storage keeps its data, and be the same for every
	// member. No other site of any cluster may have it. It is empty if the site is
	// unreachable or not set up yet.
	Identity string

	Token   Token  // greatest token that the site has seen, including tokens of replication groups
	InUse   bool   // the storage accepts writes at this site
	Since   Token  // token with which the site was last opened for writes
	Volumes uint64 // number of volumes at the site
	Error   string // why the site cannot be reached or, if Identity is set, cannot be written; empty if neither
	Aside   Aside

	// Only a driver with the capability Testify sets these. Silent says that the storage has given no answer at all. A
	// refusal or a late answer is no silence.
	Silent bool
	// Pulse takes a new value whenever replication has contact with another site, also while nothing is written. It must be read
	// at this site, and is empty if that fails. PulseEvery is the usual time between two values.
	Pulse      string
	PulseEvery time.Duration
}

// OpenRequest are the parameters for opening a driver.
type OpenRequest struct {
	Node            string // name of this node
	Host            string // name of the service: node@backend
	Cluster         string // cluster of the service; empty outside clusters, and for the only member of an imported one
	ActiveBackendID string // the committed site; "default" is the primary
	Token           Token  // token of the committed epoch
	Used            bool   // the backend has volumes
	Logger          hclog.Logger

	// Identities maps each backend id to the identity of the storage that the cluster's
	// site is bound to. The driver must not use other storage at such a site, and must
	// never initialise the site again.
	Identities map[string]string

	// Lease bounds the life of the driver's process. Drivers themselves call [Allowed].
	Lease Deadline

	// OnStuck, if not nil, is called with true when processes of this service's driver
	// survive SIGKILL, and with false when they are gone.
	OnStuck func(stuck bool)

	// OnAlone, if not nil, is called once no process of an earlier driver is left.
	OnAlone func()

	// Lock waits until this member holds a lock that excludes the others of its cluster, or
	// until ctx ends. The opener may call it only once no process of an earlier driver is
	// left. It calls unlock when the driver has released the lock, or has ended. Nil grants
	// every lock at once, for a driver that is checked without a node. Within a driver in Go,
	// Lock returns [errors.ErrUnsupported].
	Lock func(ctx context.Context, name string) (unlock func(), err error)

	// Save, if not nil, commits what a driver's process saves in the middle of a call. A driver in
	// Go has no use for it.
	Save func(ctx context.Context, change Save) (Saved, error)

	// OnCall, if not nil, is called after each call to the driver's process, from any
	// goroutine.
	OnCall func(Call)
}

// Call is a finished call to a driver's process.
type Call struct {
	Method string // name in the driver protocol, such as "Failover"
	Took   time.Duration
	Err    error // nil if it succeeded
}

// VolumeRequest are the parameters of a call for one volume.
type VolumeRequest struct {
	Token  Token
	Volume Volume
}

// CopyRequest are the parameters for creating a volume from another volume or a snapshot.
type CopyRequest struct {
	Token    Token
	Volume   Volume
	Source   *Volume   // nil for a copy of a snapshot
	Snapshot *Snapshot // nil for a copy of a volume
}

// ExtendVolumeRequest are the parameters for growing a volume.
type ExtendVolumeRequest struct {
	Token      Token
	Volume     Volume
	NewSizeGiB int64 // greater than Volume.SizeGiB
}

// ManageVolumeRequest are the parameters for adopting existing data as a volume.
type ManageVolumeRequest struct {
	Token     Token
	Volume    Volume // its size is unknown
	Reference string // the storage's name for the data, as returned by ManageableVolumes
}

// ManageableRequest asks for a page of the data that could be adopted.
type ManageableRequest struct {
	After string // return only references that follow this one in the order of their bytes
	Limit int    // return at most so many; at least 1

	// Known are the volumes of the backend. The driver leaves them out of the list. Only a
	// driver with the capability Known gets them.
	Known []Volume
}

// ManagedVolume describes an adopted volume.
type ManagedVolume struct {
	VolumeUpdate
	SizeGiB int64 // at least 1
}

// NamesAfter returns the names that follow after, sorted, and at most limit. A driver that
// knows the names of everything that could be adopted needs to describe only these.
func NamesAfter(names []string, after string, limit int) []string {
	names = slices.Compact(slices.Sorted(slices.Values(names)))
	begin, found := slices.BinarySearch(names, after)
	if found {
		begin++
	}
	return names[begin:min(begin+limit, len(names))]
}

// Manageable is data on the storage that could be adopted as a volume.
type Manageable struct {
	Reference string `json:"reference"`
	SizeGiB   int64  `json:"size_gib"`         // size of the resulting volume
	Unsafe    string `json:"unsafe,omitempty"` // why it must not be adopted; empty if it may be
}

// RetypeVolumeRequest are the parameters for changing the type of a volume.
type RetypeVolumeRequest struct {
	Token      Token
	Volume     Volume     // before the change
	Replicated bool       // after the change
	Type       VolumeType // after the change
	Snapshots  []Snapshot // snapshots of the volume, which change with it
}

// ConnectionRequest names the consumer of a volume.
type ConnectionRequest struct {
	Token        Token
	Volume       Volume
	AttachmentID string          // UUID
	Connector    json.RawMessage // what the consumer says about itself: an object in Cinder's form
	ReadOnly     bool

	// InitiatorData is what an [Exporter] last reported for the connector's "initiator".
	InitiatorData string
}

// SiteRequest names a site that is not the active one.
type SiteRequest struct {
	Token           Token
	BackendID       string
	ActiveBackendID string
	Identity        string   // identity of the storage that the site is bound to; the driver rejects any other. Empty if the site is not bound
	Volumes         []Volume // replicated volumes that follow the active site

	// Others are the other volumes of the backend: those without replication, and those that have
	// missed a failover. A resync must keep their data. The site may have been lost while one of
	// them became replicated.
	Others []Volume
}

// Resync is the progress of a closed site that follows the active one again.
type Resync struct {
	Left uint64 // volumes that do not follow yet
	Note string // what the driver is waiting for; may be empty
}

// SnapshotRequest are the parameters of a call for one snapshot.
type SnapshotRequest struct {
	Token    Token
	Snapshot Snapshot
}

// FailoverRequest are the parameters for promoting a site.
type FailoverRequest struct {
	Token   Token    // token of the epoch after the failover
	ID      string   // id of the failover
	From    string   // active site before the failover
	Target  string   // the site to promote; "default" is the primary
	Planned bool     // no data may be lost: refuse the failover if it would lose any
	Volumes []Volume // replicated volumes of the backend, or of Group; one that has missed a failover is at Target already

	// Others are the other volumes of the backend, or of Group: those without replication, and
	// those that have missed a failover and are not at Target. The site of each must keep its
	// data. A copy at another site is older: it must not be promoted, nor replicated to that site.
	Others []Volume

	// Group is the replication group that fails over alone: no other site may change. If
	// Group is empty, the whole backend fails over.
	Group string

	// Identity identifies the storage that Target is bound to; empty if it is not bound.
	// If the target has another identity, the driver returns [ErrInvalidReplicationTarget]
	// before it changes anything there.
	Identity string
	// Groups are the replication groups to move, each from its own site: only Group, or
	// all groups of the backend. The driver promotes all of them together with the
	// backend, or none.
	Groups []GroupMove

	// Completes says that the call completes an earlier failover, whose result had pending volumes. It
	// is forced, From equals Target, and Volumes has only those that are not open there yet. The
	// driver closes each at its Site if that answers, promotes it, and reports the state of that site
	// in [FailoverResult].OldSite. Servers use the other volumes meanwhile, and must not be disturbed.
	Completes bool
}

// GroupMove is the move of one replication group in a failover.
type GroupMove struct {
	ID     string
	From   string // active site of the group
	Target string // may equal From
	Group  *Group // nil unless the storage keeps it
}

// FailoverResult is the outcome of a failover.
type FailoverResult struct {
	Volumes []VolumeResult // may omit volumes that need no update
	OldSite OldSite

	// ChangedSnapshots are the ids of snapshots that have other bytes at the target than they had at
	// the old site. They are no field of [VolumeResult], because programs may compare that with ==.
	ChangedSnapshots []string
}

// OldSite is what a failover knows about the site that was active before.
type OldSite string

// The states of the old site. The empty string means that the driver does not know.
const (
	OldSiteFenced      OldSite = "fenced"      // it rejects writes
	OldSiteUnreachable OldSite = "unreachable" // it may accept writes when it returns
	OldSiteOpen        OldSite = "open"        // it accepts writes
)

// VolumeResult is the outcome of a failover for one volume.
type VolumeResult struct {
	VolumeID string
	Failed   bool   // the volume was not promoted
	Error    string // why it was not promoted
	VolumeUpdate

	// RolledBack says that the volume was promoted with complete data that are older than its last
	// [ReplicaStats].RecoveryPoint, by an unknown time.
	RolledBack bool

	// Pending says of a volume that has failed in a forced failover that its replica cannot be read now,
	// and that a later call may promote it. See [FailoverRequest].Completes.
	Pending bool

	// HasAllWrites says of a volume in a forced failover that the old site has stopped its writers, and that the
	// replica has every write which that site acknowledged. If all disks of an instance do, they need no recovery point.
	HasAllWrites bool
}

// FailoverCompletedRequest tells a driver the active site.
type FailoverCompletedRequest struct {
	Token           Token
	ActiveBackendID string // never empty: "default" after a failback
	Identity        string // identity of the storage that the site is bound to; the driver rejects any other. Empty if the site is not bound

	// Groups has the replication groups that are at other sites. The agent always sets it. See
	// [FailoverCompletedRequest.SiteOf].
	Groups *GroupSites

	// Inherited says that the sites come from an import, so no call of Failover has led there. A
	// driver that keeps its own record of the open site corrects it. It promotes nothing.
	Inherited bool
}

// GroupSites maps the ids of replication groups to their sites.
type GroupSites map[string]string

// SiteOf returns the committed site of a replication group. Replication must flow only from
// there, because another site may be open after a failover that has failed.
func (r FailoverCompletedRequest) SiteOf(group string) string {
	if r.Groups == nil {
		return r.ActiveBackendID
	}
	return cmp.Or((*r.Groups)[group], r.ActiveBackendID)
}

// DemoteRequest are the parameters for closing the active site for writes.
type DemoteRequest struct {
	Token   Token
	ID      string // id of the failover
	From    string // active site
	Target  string // site that becomes active next
	Volumes []Volume
	Group   string      // as in [FailoverRequest]
	Groups  []GroupMove // as in [FailoverRequest]
}

// Stats is a measurement of a backend.
type Stats struct {
	At               time.Time     // time of the measurement
	TotalCapacityGiB float64       // less than 0 if unknown
	FreeCapacityGiB  float64       // less than 0 if unknown
	ProvisionedGiB   float64       // sum of the sizes of all volumes; 0 if unknown
	Thin             bool          // volumes take up only the space that was written
	Targets          []TargetStats // one for each replication target, about all volumes at the active site
	Groups           []TargetStats // for each replication group that is at another site, one for each site that must follow it
	Strays           []Stray       // with the capability Settle

	// Offers are what extra specs are matched against: Cinder's capabilities, such as
	// volume_backend_name or QoS_support. A spec must match one of the values of its key. Booleans
	// are "True" or "False", and a colon joins nested keys. Each change is a log entry, so
	// leave out measurements.
	Offers map[string][]string

	// Pools are the parts of the backend that volumes are placed in. Without any, the backend is one
	// pool whose space limits nothing until its configuration says so.
	Pools []Pool

	// Replicas has one entry for each replicated volume and each of its targets, including the volumes
	// of Groups. It is empty if the driver does not measure single volumes.
	Replicas []ReplicaStats

	// SetupFaults are the mistakes in the replication setup of all sites that the driver reaches.
	SetupFaults []SetupFault

	// Journals has one entry for each site whose volumes keep unreplicated writes in journals.
	Journals []JournalStats

	// Unreadable has the storage IDs of volumes that cannot be read at the active site, as far as the
	// driver has noticed. A policy does not try to complete their failover.
	Unreadable []string

	// AtRisk says that some volumes have, or will have, [VerifyResult].AtRisk. A forced failover then warns
	// of the risk even if no replica has been compared yet.
	AtRisk bool
	// FirstCopyAtRisk says that the first copy of a volume with snapshots can be damaged. A forced failover
	// then names such a volume, unless its replica has been verified.
	FirstCopyAtRisk bool

	// NoPoints says why a [PointKeeper] can take no recovery points, and what to do. It is usually empty.
	NoPoints string
}

// TargetStats describes how closely a replication target follows the active site.
//
// If the driver reports [Stats].Replicas, then Lag and LastSync cover only the replicating ones,
// Unhealthy counts the broken ones, and Healthy is false only if the link as a whole fails.
type TargetStats struct {
	BackendID string
	Group     string        // only in [Stats].Groups
	Healthy   bool          // the target follows the active site
	Unknown   bool          // the driver could not find out whether the target is healthy
	LastSync  time.Time     // last time at which the target had all data; zero if never
	Lag       time.Duration // age of the oldest write that the target may lack; negative if unknown
	Error     string        // why the target is not healthy

	// ObservedAt is when the storage last reported the health. Zero means at the time of
	// the measurement.
	ObservedAt time.Time
	Volumes    uint64 // number of replicated volumes; 0 if not counted
	Unhealthy  uint64 // number of those that do not follow
}
