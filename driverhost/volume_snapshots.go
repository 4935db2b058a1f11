package driverhost

import (
	"context"
	"errors"

	"github.com/lockstep-storage/lockstep/fsm"
)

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

// revert gives a volume the content of a snapshot.
func revert(ctx context.Context, driver Driver, req SnapshotRequest) (VolumeUpdate, error) {
	reverter, ok := driver.(Reverter)
	if !ok || !driver.Capabilities().Revert {
		return VolumeUpdate{}, errors.New("the driver cannot revert a volume: create a volume from the snapshot")
	}
	return reverter.RevertVolume(ctx, req)
}

// adoptSnapshot adopts or releases a snapshot.
func adoptSnapshot(ctx context.Context, driver Driver, s describer, op fsm.Operation, token Token) (did ManagedVolume, err error) {
	adopter, ok := driver.(SnapshotAdopter)
	sn, _ := s.Snapshot(op.SnapshotID)
	switch manages, releases := ok && driver.Capabilities().ManageSnapshots, op.Kind == fsm.OpUnmanageSnapshot; {
	case !manages && releases && sn.Reference != "":
		return did, nil // the snapshot was never adopted
	case !manages:
		return did, errors.New("the driver cannot adopt or release snapshots")
	case releases:
		return did, adopter.UnmanageSnapshot(ctx, SnapshotRequest{Token: token, Snapshot: s.snapshot(op.SnapshotID)})
	}
	got, err := adopter.ManageSnapshot(ctx, ManageSnapshotRequest{Token: token, Snapshot: s.snapshot(op.SnapshotID), Reference: sn.Reference})
	did.ProviderID, did.ProviderLocation, did.SizeGiB = got.ProviderID, got.ProviderLocation, got.SizeGiB
	return did, err
}
