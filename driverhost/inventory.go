package driverhost

import "context"

// Finder is a driver with the capability Find.
type Finder interface {
	// Find says where the storage has volumes, snapshots and groups. It changes nothing. The
	// agent asks after a restore or an adoption, when its records may be older than the storage.
	// After a failover it asks for the snapshots alone.
	Find(ctx context.Context, req FindRequest) (FindResult, error)
}

// FindRequest has what the agent's records say. Any of it may be out of date.
type FindRequest struct {
	ActiveBackendID string // this is certain
	Volumes         []Volume
	Snapshots       []Snapshot // look for each at the site of its volume
	Groups          GroupSites
}

// FindResult may omit what the driver cannot judge. Its record then stays as it is.
type FindResult struct {
	Unreached []string // sites that did not answer; the agent asks again when Sites reports one
	Volumes   []FoundVolume
	Snapshots []FoundSnapshot
	Groups    GroupSites // where each is open; empty if at none of the sites that answer
}

// FoundVolume is what the storage has of a volume.
type FoundVolume struct {
	VolumeUpdate // as for a volume at Site

	ID         string
	Site       string // where its newest data are; empty if at none of the sites that answer
	Closed     bool   // only a failover to Site makes it writable
	SizeGiB    int64  // 0 if unknown
	Replicated *bool  // nil if unknown
	Owner      Owner  // zero unless an [OwnerKeeper] has recorded one
}

// FoundSnapshot says whether the site of a snapshot's volume has the snapshot.
type FoundSnapshot struct {
	ID     string
	Absent bool
}

// Discarder is a driver with the capability Discard. It reports what it has set aside in
// [SiteReport].
type Discarder interface {
	// Discard deletes what the driver has set aside at a site, because an operator has given it
	// up. It succeeds and deletes nothing if the mark is not the present one.
	Discard(ctx context.Context, req DiscardRequest) error
}

// DiscardRequest names what an operator has given up.
type DiscardRequest struct {
	BackendID string
	Mark      string
}

// Aside describes data that only one site had when replication was about to overwrite them.
type Aside struct {
	Copies uint64 // of volumes and snapshots; 0 if nothing is set aside
	Mark   string // changes whenever the copies do; at most 255 bytes
	Where  string // which they are, and how an operator gets at them, for people
}
