package driverhost

import "context"

// Inheritor is a driver with the capability Inherit.
type Inheritor interface {
	// Inherit checks volumes and snapshots that Cinder has made, and adds to each replicated
	// volume what a failover needs to promote it. Servers use the volumes meanwhile, and Cinder may
	// get them back, so it changes neither names nor data. The driver has been told the active site.
	Inherit(ctx context.Context, req InheritRequest) ([]Flaw, error)
}

// InheritRequest has some of the imported records. The volumes are described as in a call for
// one, and are at the active site or at that of their group.
type InheritRequest struct {
	Token     Token
	Volumes   []Volume
	Snapshots []Snapshot
}

// Flaw says that the storage does not confirm an imported record.
type Flaw struct {
	ID      string // of a volume or a snapshot of the request
	Kind    FlawKind
	Problem string // what is wrong and how to mend it, for people; the agent keeps 255 bytes
}

// FlawKind says what is wrong with an imported record.
type FlawKind string

// The kinds of flaws. Any other counts as FlawMissing.
const (
	FlawMissing      FlawKind = "missing"       // its site has no usable data
	FlawSize         FlawKind = "size"          // the data have another size
	FlawNotFollowing FlawKind = "not-following" // a failover would leave it behind
	FlawUnchecked    FlawKind = "unchecked"     // the driver cannot check what the problem names; it needs no ID, and stops no import
)

// Previewer returns the flaws that [Inheritor.Inherit] would find, as far as reading can tell. It
// opens no driver and changes nothing, because Cinder still owns the storage. It fails if the driver
// could not open. After that check, [errors.ErrUnsupported] says that only an open driver can look.
type Previewer func(ctx context.Context, req PreviewRequest) ([]Flaw, error)

// PreviewRequest has some of the imported records, without details. Its lists may be empty.
type PreviewRequest struct {
	ActiveBackendID string // the site that Cinder uses
	Shared          bool   // several members would open the driver
	Volumes         []Volume
	Snapshots       []Snapshot
}
