package driverhost

import (
	"context"
	"slices"
	"strings"
)

// PointKeeper is a driver with the capability Points. A recovery point is a hidden snapshot of each of
// several volumes, all of one moment. A forced failover returns the volumes to it, because each replica ends at
// another moment.
//
// The snapshots replicate with their volumes, and survive a failover, a resync, an extension and an
// overwrite. No other call lists them or fails because of them. They are deleted with their volume, and when it
// stops replicating or is unmanaged.
type PointKeeper interface {
	// TakePoint gives each volume a snapshot, such that together they are a state that a power loss could have
	// left. It may delay writes briefly. No write may fail because of it, even if the driver is killed.
	//
	// Unlike other calls, it is never repeated: after any error the agent prunes what may be left, and takes a
	// point with another ID. [RetryAfter] says that a new attempt is likely to succeed.
	TakePoint(ctx context.Context, req PointRequest) error

	// CheckPoint reports whether req.Target has all data of a point, and whether they equal the source's. It does not
	// wait for replication, and may repair the replicas. An error means that the driver cannot tell now.
	CheckPoint(ctx context.Context, req PointRequest) (PointCheck, error)

	// InspectPoint compares each volume with its snapshot in a point, and returns the results in the order of
	// the volumes. It changes nothing, and delays no write. The agent calls it at the active site before each due
	// point, and takes none if no volume has changed. So it should cost much less than a point.
	InspectPoint(ctx context.Context, req PointRequest) ([]PointVolume, error)

	// ReturnToPoint gives each volume the data that it has in a point. A volume that has grown since keeps its
	// size, and reads zeros in the added part. The change replicates like a write, and all points stay.
	//
	// Before the driver changes a volume, it saves the present data as the point req.KeepAs, unless the volume has
	// that point already. If a server has any of the volumes open, the call changes nothing, and returns [ErrBusy].
	// The call reports progress, and may be repeated with any of the volumes.
	ReturnToPoint(ctx context.Context, req PointRequest) error

	// PrunePoints removes points from volumes. It may leave one for a later call, and skips a volume that does not
	// exist. Most volumes have nothing to remove, and must then cost little.
	PrunePoints(ctx context.Context, req PruneRequest) error

	// CopyPoint creates a volume with the data that another volume has in a point. The new volume does not depend
	// on the point, and may be larger. An existing volume stays unchanged.
	CopyPoint(ctx context.Context, req CopyPointRequest) (VolumeUpdate, error)
}

// PointRequest names a recovery point of some volumes.
type PointRequest struct {
	Token   Token
	ID      string   // at most 64 lower-case letters, digits and hyphens
	Site    string   // where the volumes are open for writes
	Volumes []Volume // all are replicated; they may be Nova's disks

	Target string // for CheckPoint: the site that has the replicas
	KeepAs string // for ReturnToPoint: an ID that begins with [KeptPrefix]
}

// KeptPrefix begins the ID of each point that holds the data from before a [PointKeeper].ReturnToPoint.
const KeptPrefix = "kept-"

// PointCheck is the result of [PointKeeper].CheckPoint.
type PointCheck struct {
	// Usable says that a forced failover could return all volumes to the point, whenever it happens.
	Usable bool
	// Problem is set if the point will never be usable, for example because a replica's snapshot differs.
	Problem string
}

// PointVolume is the result of [PointKeeper].InspectPoint for one volume.
type PointVolume struct {
	Missing bool // the volume lacks the point

	// Changed is false only if the volume certainly has the point's data. It is also true after a write that
	// the storage has acknowledged, but not yet applied.
	Changed bool

	// Abandoned says that the volume's writer has gone without closing it, as when a guest has crashed. Nothing
	// writes to the volume, and it can get no point until a client opens it again. Only a driver that cannot take
	// a point of such a volume sets it, together with Changed.
	Abandoned bool
}

// PruneRequest are the parameters for removing recovery points.
type PruneRequest struct {
	Token   Token
	Site    string // where the volumes are open for writes
	Volumes []PrunedVolume
}

// PrunedVolume says which points of a volume stay.
type PrunedVolume struct {
	Volume  Volume
	Keep    []string
	Discard []string // IDs with [KeptPrefix] that an operator has given up
}

// Removes reports whether a point of the volume must be removed. Kept writes stay even if the agent does not know
// them, because its state may be older than the storage.
func (v PrunedVolume) Removes(id string) bool {
	if strings.HasPrefix(id, KeptPrefix) {
		return slices.Contains(v.Discard, id)
	}
	return !slices.Contains(v.Keep, id)
}

// CopyPointRequest are the parameters for creating a volume from a recovery point.
type CopyPointRequest struct {
	Token  Token
	Volume Volume
	Source Volume // at the same site; it may be a disk of Nova
	Point  string
}
