package driverhost

import "context"

// DiskReplicator is a driver with the capability Disks. It replicates the disks that Nova keeps itself, such as
// the root disk of an instance that boots from an image. Nova creates, resizes and deletes them at any time.
//
// All these calls concern the active site. The calls for failovers, old sites, drills and verification get
// each replicated disk as a [Volume] with the field Disk, and [Stats].Replicas names it by its ID.
type DiskReplicator interface {
	// ListDisks returns the ID, Name, Instance and Replicated of all disks, except those of a rescue.
	// The agent calls it every few seconds, so it must not open each disk.
	ListDisks(ctx context.Context, req DisksRequest) (DisksResult, error)

	// InspectDisks is like ListDisks for one instance, and returns all fields.
	InspectDisks(ctx context.Context, req DisksRequest) (DisksResult, error)

	// FlattenDisk copies the data that one disk shares with its image, while the instance runs. The
	// copy changes nothing that the instance sees, so it may continue after the context has ended.
	FlattenDisk(ctx context.Context, req DisksRequest) error

	// ReplicateDisks enables the replication of the named disks, and gives each the label. The agent
	// repeats the call until the result says that all have arrived. With TargetFollows, the driver
	// sets aside whatever else the other site has of the instance.
	ReplicateDisks(ctx context.Context, req DisksRequest) (DisksResult, error)

	// ReleaseDisks ends the replication of an instance's disks, and changes no data at the active site.
	// It succeeds if the instance has no disks.
	ReleaseDisks(ctx context.Context, req DisksRequest) error

	// QuarantineDisks sets the replicated disks of an instance aside, so that Nova does not use them.
	// They are outdated, but are kept for [Rescuer] and [Discarder]. So it does with the named disks
	// that are not replicated. It returns [ErrBusy] if one of those is in use.
	QuarantineDisks(ctx context.Context, req DisksRequest) error

	// RemoveResizeSnapshot removes the snapshot that Nova takes of a root disk in a migration. Nova's
	// confirmation would try that at the replica, and fail. With TargetFollows, the result says whether
	// the replica has lost the snapshot too.
	RemoveResizeSnapshot(ctx context.Context, req DisksRequest) (DisksResult, error)
}

// DiskRetainer is a [DiskReplicator] and [PointKeeper] that can keep the recovery points of a disk which Nova has deleted.
type DiskRetainer interface {
	// RetainDisk finds the data that a named disk had at any of req.Points, and returns the disk that has them. That is
	// the named one, unless Nova has deleted or replaced it. With req.RetainAs, the driver then recovers the deleted disk
	// with its points, as a disk of that instance, whose name begins with that ID. Otherwise it returns none.
	//
	// The agent passes a recovered disk to ReplicateDisks, and to DeleteVolume once its last point has expired.
	RetainDisk(ctx context.Context, req DisksRequest) (DisksResult, error)
}

// DisksRequest are the parameters of the calls of a [DiskReplicator].
type DisksRequest struct {
	Token    Token
	Instance string   // UUID; empty for ListDisks
	Names    []string // one disk for FlattenDisk, all of the instance for ReplicateDisks, and any for QuarantineDisks

	// Label is text for ReplicateDisks to store with each disk. A replica that has it also has all earlier writes.
	Label string
	// Rollback changes whenever Nova has rolled the root disk back. If the replication may miss a
	// rollback, ReplicateDisks then replaces the replica.
	Rollback string

	// TargetFollows says that the other site needs no resync, so the driver may check and change it.
	TargetFollows bool

	Points   []string // for RetainDisk: IDs of recovery points
	RetainAs string   // for RetainDisk: a UUID that no instance has
}

// DisksResult is the answer of a [DiskReplicator].
type DisksResult struct {
	Disks []InstanceDisk // by name

	// Problem says why no further disk should be replicated, and what to do. It is usually empty.
	Problem string
	// Recoverable says that a disk which Nova deletes can be restored. Only InspectDisks must set it.
	Recoverable bool
	// Arrived says that the replicas have what the call, or an earlier one, has changed.
	Arrived bool
}

// InstanceDisk is a disk of an instance at the active site.
type InstanceDisk struct {
	ID         string // a UUID that depends only on the name
	Name       string
	Instance   string
	Replicated bool

	Writable    bool
	Label       string // see [DisksRequest]
	Size        int64  // bytes
	UsedBytes   int64  // only if it is not replicated: what its replica would take
	SharedBytes int64  // what FlattenDisk must copy; at least 1 if that call is needed
}
