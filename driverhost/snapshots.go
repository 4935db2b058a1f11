package driverhost

import "context"

// Reverter is a driver with the capability Revert.
type Reverter interface {
	// RevertVolume gives a volume the content of its latest snapshot, which stays. Both have the
	// same size, and no server uses the volume.
	RevertVolume(ctx context.Context, req SnapshotRequest) (VolumeUpdate, error)
}

// SnapshotAdopter is a driver with the capability ManageSnapshots.
type SnapshotAdopter interface {
	// ManageSnapshot adopts a snapshot that the storage has of req.Snapshot.Volume. It rejects
	// any other reference and changes nothing. It succeeds if the reference already belongs to
	// this snapshot.
	ManageSnapshot(ctx context.Context, req ManageSnapshotRequest) (ManagedSnapshot, error)

	// UnmanageSnapshot releases a snapshot so that it can be adopted again. It succeeds if the
	// snapshot does not exist.
	UnmanageSnapshot(ctx context.Context, req SnapshotRequest) error

	// ManageableSnapshots is like [Driver].ManageableVolumes. Snapshots of different volumes may
	// have the same reference.
	ManageableSnapshots(ctx context.Context, req ManageableSnapshotsRequest) ([]ManageableSnapshot, error)
}

// ManageSnapshotRequest are the parameters for adopting a snapshot.
type ManageSnapshotRequest struct {
	Token     Token
	Snapshot  Snapshot // its size is unknown
	Reference string   // as returned by ManageableSnapshots
}

// ManagedSnapshot describes an adopted snapshot.
type ManagedSnapshot struct {
	SnapshotUpdate
	SizeGiB int64 // at least 1
}

// ManageableSnapshotsRequest is like [ManageableRequest].
type ManageableSnapshotsRequest struct {
	After string
	Limit int
	Known []Snapshot // only with the capability Known
}

// ManageableSnapshot is a snapshot on the storage that could be adopted.
type ManageableSnapshot struct {
	Reference string `json:"reference"`
	Source    string `json:"source"` // the storage's name for its volume
	SizeGiB   int64  `json:"size_gib"`
	Unsafe    string `json:"unsafe,omitempty"` // why it must not be adopted; empty if it may be
}

// GroupSnapshotter is a driver with the capability GroupSnapshots. If a call returns
// [errors.ErrUnsupported], the agent handles one snapshot after the other, unless they must be
// consistent.
type GroupSnapshotter interface {
	// CreateGroupSnapshot takes all snapshots at one point in time. It returns their updates by
	// id, and may omit empty ones. Each snapshot can be the source of a volume.
	CreateGroupSnapshot(ctx context.Context, req GroupSnapshotRequest) (map[string]SnapshotUpdate, error)

	// DeleteGroupSnapshot deletes those of the snapshots that exist.
	DeleteGroupSnapshot(ctx context.Context, req GroupSnapshotRequest) error
}

// GroupSnapshotRequest names the snapshots of the volumes of a group.
type GroupSnapshotRequest struct {
	Token     Token
	ID        string // UUID
	Name      string // display name; may be empty or ambiguous
	Group     Group  // even if the storage does not keep it
	Snapshots []Snapshot
}
