package driverhost

import (
	"context"
	"time"
)

// GroupSites maps the ids of replication groups to their sites.
type GroupSites map[string]string

// GroupKeeper is a driver with the capability KeepsGroups.
type GroupKeeper interface {
	// ChangeGroup changes the storage's record of a group. The calls for one group do not overlap.
	ChangeGroup(ctx context.Context, req ChangeGroupRequest) (ChangedGroup, error)
}

// GroupChange says what happens to a group.
type GroupChange string

// The changes of a group.
const (
	GroupCreate    GroupChange = "create"
	GroupUpdate    GroupChange = "update"    // volumes join or leave
	GroupReplicate GroupChange = "replicate" // a user has enabled its replication
	GroupDelete    GroupChange = "delete"    // its volumes are deleted already
)

// Group describes a group that the storage keeps.
type Group struct {
	ID                string // UUID
	Name              string
	Description       string
	ProjectID         string
	UserID            string
	CreatedAt         time.Time
	Status            string // Cinder's status, such as "creating"
	ReplicationStatus string // such as "enabled" or "failed-over"
	Type              VolumeType
	VolumeTypes       []VolumeType
	ProviderData      string // last value that the driver reported
}

// ChangeGroupRequest are the parameters for changing a group.
type ChangeGroupRequest struct {
	Token   Token
	Change  GroupChange
	Group   Group
	Volumes []Volume // its volumes after the change
	Added   []string // ids of those that join
	Removed []Volume
}

// ChangedGroup is what a driver reports about a group.
type ChangedGroup struct {
	ProviderData *string // whatever the driver keeps with the group; nil keeps the recorded value
	Replicating  bool    // the storage has enabled the group's replication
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
