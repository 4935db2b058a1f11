package driverhost

import (
	"context"
	"time"
)

// Stray is a replicated volume that the storage has open elsewhere than the driver was told, or
// nowhere. Someone has switched it behind Lockstep's back. The agent ignores one that it does not
// know, or that a failover has left behind.
type Stray struct {
	StorageID string // see [Volume.StorageID]
	OpenAt    string // the other site that accepts writes to it; empty if none that answers does
	Twice     bool   // its own site accepts writes, too
}

// Settler is a driver with the capability Settle. It reports each [Stray] in [Stats], within 45
// seconds of the switch, and InitializeConnection refuses a copy that accepts no writes.
type Settler interface {
	// SettleVolume opens a stray at its Site, and nowhere else, because an operator has asked for
	// that. It brings the writes of the other site along. If both sites have writes of their own,
	// the volume keeps those of its Site, and the other copy is set aside. It succeeds for a
	// volume that is no stray, and may return [RetryAfter].
	SettleVolume(ctx context.Context, req VolumeRequest) error
}

// Rescuer is a driver with the capability Rescue.
type Rescuer interface {
	// LostWrites lists the copies at a site that may have writes which their volumes lack: all
	// that ResyncSite or Discard would delete there. It changes nothing, and fails while the site
	// does not answer, or has not been compared yet. It returns the first entries after req.After
	// in the order of their references, and at most req.Limit. An empty answer ends the list.
	LostWrites(ctx context.Context, req LostWritesRequest) ([]LostCopy, error)

	// RescueVolume is like CreateVolumeFrom, with a listed copy as its source. That copy stays as
	// it is. Any other reference is an error that wraps [fs.ErrNotExist].
	RescueVolume(ctx context.Context, req RescueRequest) (VolumeUpdate, error)
}

// LostWritesRequest asks for a page of the copies that only one site has.
type LostWritesRequest struct {
	BackendID string // may be the active site, which a group has left
	After     string
	Limit     int // at least 1
}

// LostCopy is a copy of a volume or a snapshot with data that only its site has.
type LostCopy struct {
	Reference string    `json:"reference"`           // the driver's name for it: unique at the site, of at most 255 bytes
	StorageID string    `json:"storage_id"`          // of the volume, see [Volume.StorageID], or the id of the snapshot
	SizeGiB   int64     `json:"size_gib"`            // at least 1
	WrittenAt time.Time `json:"written_at,omitzero"` // of its last write, roughly; zero if unknown
}

// RescueRequest are the parameters for creating a volume from a [LostCopy].
type RescueRequest struct {
	Token     Token
	Volume    Volume // the new one; not smaller than the copy
	BackendID string // the site of the copy
	Reference string
}

// OwnerKeeper is a driver with the capability Owners. It must be a [Finder], too.
type OwnerKeeper interface {
	// RecordOwner keeps the owner of a transferred volume at the storage, unless that has a later
	// one. Find returns it, also after a failover, but not for a copy of the volume. So a state
	// backup from before the transfer cannot give the data back. It succeeds if the volume is gone.
	RecordOwner(ctx context.Context, req OwnerRequest) error
}

// Owner is the project and the user that have accepted a volume.
type Owner struct {
	ProjectID string `json:"project_id"`
	UserID    string `json:"user_id"`
	Since     int64  `json:"since"` // greater than 0, and grows with each transfer
}

// OwnerRequest are the parameters for recording an owner.
type OwnerRequest struct {
	Token  Token
	Volume Volume
	Owner  Owner
}

// Transferrer is a driver with the capability Transfer. Its storage ties a volume to a project, for example
// by an account with one password.
type Transferrer interface {
	// TransferVolume gives a volume to the project in its [Details], and returns its new credentials. The former
	// project's credentials must no longer open it. It succeeds if the volume has that project already.
	TransferVolume(ctx context.Context, req TransferRequest) (VolumeUpdate, error)
}

// TransferRequest are the parameters for giving a volume to its new owner.
type TransferRequest struct {
	Token           Token
	Volume          Volume // always with [Details]
	FormerProjectID string
	FormerUserID    string
}
