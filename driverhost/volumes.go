package driverhost

import "cmp"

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

// RetypeVolumeRequest are the parameters for changing the type of a volume.
type RetypeVolumeRequest struct {
	Token      Token
	Volume     Volume     // before the change
	Replicated bool       // after the change
	Type       VolumeType // after the change
	Snapshots  []Snapshot // snapshots of the volume, which change with it
}

// MaxHeader is the most bytes by which an encrypted volume exceeds its size.
// Cinder's Ceph driver adds the LUKS header to the size.
const MaxHeader = 32 << 20
