package driverhost

import (
	"context"
	"encoding/json"
	"io"
)

// Driver is the storage driver of one service. Embed [Defaults] to implement only the calls
// that the storage supports.
//
// A crash or a lost answer may repeat any call. Each call must therefore succeed if its
// result already exists. Calls for different volumes run concurrently. When a call's
// context ends, the driver must return as soon as it can, and must start nothing more on
// the storage.
//
// Every request that changes something carries a [Token]. If the storage can reject lower
// tokens, the driver uses that and returns [ErrFenced].
type Driver interface {
	// Sites is the [SiteReader] of the backend.
	Sites(ctx context.Context) ([]SiteReport, error)

	// Stats measures the backend from this service's point of view. It returns an error if
	// the active site is unusable or limited, for example because it has no free space.
	// The member is then shown as error and gets no new volumes. Even with an error, Stats
	// returns the targets that it could measure. It takes at most 10 seconds, even if a
	// target does not answer.
	Stats(ctx context.Context) (Stats, error)

	CreateVolume(ctx context.Context, req VolumeRequest) (VolumeUpdate, error)
	DeleteVolume(ctx context.Context, req VolumeRequest) error
	// ExtendVolume grows a volume to req.NewSizeGiB.
	ExtendVolume(ctx context.Context, req ExtendVolumeRequest) (VolumeUpdate, error)
	CreateSnapshot(ctx context.Context, req SnapshotRequest) (SnapshotUpdate, error)
	DeleteSnapshot(ctx context.Context, req SnapshotRequest) error

	// FreezeBackend tells the storage that its management is frozen, and ThawBackend that
	// it no longer is. Only one member of a cluster makes the call.
	FreezeBackend(ctx context.Context, token Token) error
	ThawBackend(ctx context.Context, token Token) error

	// Close closes the driver and waits for everything that it started.
	io.Closer

	// About describes the driver. The result never changes.
	About() About

	// Capabilities returns which of the following calls the driver supports. The result
	// never changes. The agent does not make the other calls.
	Capabilities() Capabilities

	// Failover makes req.Target the site that accepts writes. One member of a cluster is
	// asked at a time. The call must be idempotent for each failover and volume.
	//
	// The error decides what happens next:
	//
	//   - [ErrInvalidReplicationTarget] and [ErrUnableToFailOver] guarantee that nothing
	//     is promoted, or that the driver has undone everything. The failover ends.
	//   - [ErrNotBegun] guarantees the same for this call alone. Each other member is
	//     asked once.
	//   - Any other error leaves the outcome unknown. The call is repeated, perhaps by
	//     another member.
	//
	// A successful call may report that single volumes failed. A volume counts as promoted
	// only if the driver has proven that it can be written at the target. Some storage
	// reports a promotion as done while the volume is still read-only.
	//
	// A forced failover may lose an extension. The driver grows a promoted volume that is
	// smaller than its [Volume].SizeGiB, and never shrinks one.
	//
	// The call times out after failover.promote without a [ReportProgress].
	Failover(ctx context.Context, req FailoverRequest) (FailoverResult, error)

	// FailoverCompleted tells the driver the active site. Every member gets this call
	// after a failover, after each start, and again after Stats has failed. The name is
	// Cinder's. Do not confuse the call with the Raft log entry of that name, which
	// commits the switch before any member is told.
	//
	// Success means that the driver reaches the site. If the storage allows it, the
	// driver must also have written to the site and raised its token to req.Token. That
	// exposes a second deployment on the same storage. A full site that still serves
	// existing volumes counts as success, and Stats reports the lack of space.
	FailoverCompleted(ctx context.Context, req FailoverCompletedRequest) error

	// Demote makes the active site reject writes, and all calls with a token below
	// req.Token. It then copies the remaining data to the target. [ErrNotBegun]
	// guarantees that the active site is unchanged. The driver may later refuse the
	// failover, or not begin it. Failover is then called with the same token from
	// req.Target to req.From, to reopen the old site.
	Demote(ctx context.Context, req DemoteRequest) error

	// CreateVolumeFrom creates a volume with the content of another volume or of a
	// snapshot. The new volume may be larger than its source. An existing volume stays
	// unchanged.
	CreateVolumeFrom(ctx context.Context, req CopyRequest) (VolumeUpdate, error)

	// ManageVolume turns the data that the reference names into a volume, without a copy.
	// It rejects an unknown or forbidden reference and changes nothing. It succeeds if the
	// reference already belongs to this volume.
	ManageVolume(ctx context.Context, req ManageVolumeRequest) (ManagedVolume, error)

	// UnmanageVolume releases a volume so that it can be adopted again. It succeeds if the
	// volume does not exist.
	UnmanageVolume(ctx context.Context, req VolumeRequest) error

	// ManageableVolumes lists what could be adopted at the active site, ordered by
	// reference. It returns the first entries after req.After, and at most req.Limit. An empty
	// answer ends the list. It changes nothing. See [NamesAfter].
	ManageableVolumes(ctx context.Context, req ManageableRequest) ([]Manageable, error)

	// RetypeVolume gives a volume and its snapshots the properties of another type. It
	// skips snapshots that do not exist. Without this capability, a volume may still
	// change to a type that differs only in its name and extra specs.
	RetypeVolume(ctx context.Context, req RetypeVolumeRequest) (VolumeUpdate, error)

	// InitializeConnection gives a consumer access to a volume at the active site, and
	// returns how to reach it: an object in Cinder's form, with "driver_volume_type" and
	// "data", of at most [MaxConnection] bytes. It may hold secrets. The call includes any
	// export that the volume needs. The agent repeats it after a switch, because the
	// volume is then at another site.
	InitializeConnection(ctx context.Context, req ConnectionRequest) (json.RawMessage, error)

	// TerminateConnection takes that access away. It succeeds if the consumer has no access.
	TerminateConnection(ctx context.Context, req ConnectionRequest) error

	// CloseSite makes a site reject writes that is no longer the active one. The agent
	// repeats the call while a lost site is away, because that site still accepts writes
	// when it returns. CloseSite changes no data there.
	CloseSite(ctx context.Context, req SiteRequest) error

	// ResyncSite makes a closed site follow the active one again. Data that only the
	// closed site has is lost, so the agent calls it only after an operator has asked for
	// that. Each call starts or continues the work, and returns what is left.
	//
	// The operator has not given up the volumes in req.Others. The closed site must keep
	// those whose site it is, as they are, until a failover leads back to it.
	ResyncSite(ctx context.Context, req SiteRequest) (Resync, error)
}

// Capabilities are the optional calls that a driver supports.
type Capabilities struct {
	Failover     bool // Failover: the backend may have replication targets
	ActiveActive bool // FailoverCompleted: the backend may have them in a cluster, too
	Demote       bool // Demote: planned failovers lose no data
	Groups       bool // Failover and Demote honour groups: a replication group can fail over alone, and the driver closes what the group leaves
	Copy         bool // CreateVolumeFrom
	Manage       bool // ManageVolume, UnmanageVolume and ManageableVolumes
	Retype       bool // RetypeVolume
	Connect      bool // InitializeConnection and TerminateConnection; without them, consumers reach a volume at its ProviderLocation
	Reprotect    bool // CloseSite and ResyncSite; without them, the storage does both by itself
	Known        bool // ManageableVolumes needs the volumes that the log knows, because references do not name them
	Find         bool // [Finder]; without it, a restore cannot be checked against the storage
	Discard      bool // [Discarder]: the driver sets data aside before replication overwrites them
	Whole        bool // volumes and snapshots come with [Details], also in the lists of Failover, Demote and ManageableVolumes
	Export       bool // [Exporter], in place of InitializeConnection
	Tend         bool // [Tender]
	KeepsGroups  bool // [GroupKeeper]: the storage has a record of each group

	Images          bool // [ImageCopier]
	CloneImage      bool // [ImageCloner]
	Revert          bool // [Reverter]
	ManageSnapshots bool // [SnapshotAdopter]
	GroupSnapshots  bool // [GroupSnapshotter]
	Disconnect      bool // [Disconnecter]
	Inherit         bool // [Inheritor]
	NameID          bool // every call honours [Volume].NameID; without it, the driver serves no backend that has such a volume
	Drill           bool // [Driller]
	Prepare         bool // [Preparer]
	Idles           bool // outside its calls, the driver works only through [Background]; its process then outlives a lease while it is idle
	Ancestry        bool // replication overwrites only a known ancestor of its source, and a planned failover promotes only what is known to equal it
	Settle          bool // [Settler]
	Rescue          bool // [Rescuer]
	Owners          bool // [OwnerKeeper]
	Transfer        bool // [Transferrer]
	Blocks          bool // [BlockDriver]
	Drafts          bool // [Drafter]; needs Blocks
	Testify         bool // [SiteReport].Silent and Pulse, for automatic failovers
	ReportsReplicas bool // [VolumeUpdate].HasReplica
	Verify          bool // [Verifier]
	Disks           bool // [DiskReplicator]
	DeleteByID      bool // DeleteSnapshot needs no provider fields of the snapshot; the agent repeats it for one that a failover may have brought back
	Points          bool // [PointKeeper]
}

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
