package driverhost

import (
	"context"
	"slices"
)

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
