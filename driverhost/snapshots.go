package driverhost

import "context"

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

// SnapshotRequest are the parameters of a call for one snapshot.
type SnapshotRequest struct {
	Token    Token
	Snapshot Snapshot
}

// Reverter is a driver with the capability Revert.
type Reverter interface {
	// RevertVolume gives a volume the content of its latest snapshot, which stays. Both have the
	// same size, and no server uses the volume.
	RevertVolume(ctx context.Context, req SnapshotRequest) (VolumeUpdate, error)
}
