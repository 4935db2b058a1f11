package driverhost

import (
	"context"
	"slices"
	"time"
)

// SiteReader reports every configured site of a backend, ordered by backend id. It only
// reads, needs no lease, and works at any time, even while a driver is open.
//
// If a site does not answer, SiteReader must report it with an Error within 2 seconds. A
// lost site must not hide the other sites, nor keep a service from starting during a
// disaster. A planned failover is rejected before the drain unless some member's reader
// returns the identity of the target. A site that is [Awaited] gets [SlowSite] instead.
type SiteReader func(ctx context.Context) ([]SiteReport, error)

// SiteReport is a driver's view of one of its sites.
type SiteReport struct {
	BackendID string

	// Identity identifies the storage behind the site: 1 to 128 bytes of printable UTF-8.
	// It must stay the same while the storage keeps its data, and be the same for every
	// member. No other site of any cluster may have it. It is empty if the site is
	// unreachable or not set up yet.
	Identity string

	Token   Token  // greatest token that the site has seen, including tokens of replication groups
	InUse   bool   // the storage accepts writes at this site
	Since   Token  // token with which the site was last opened for writes
	Volumes uint64 // number of volumes at the site
	Error   string // why the site cannot be reached or, if Identity is set, cannot be written; empty if neither
	Aside   Aside

	// Only a driver with the capability Testify sets these. Silent says that the storage has given no answer at all. A
	// refusal or a late answer is no silence.
	Silent bool
	// Pulse takes a new value whenever replication has contact with another site, also while nothing is written. It must be read
	// at this site, and is empty if that fails. PulseEvery is the usual time between two values.
	Pulse      string
	PulseEvery time.Duration
}

// SiteRequest names a site that is not the active one.
type SiteRequest struct {
	Token           Token
	BackendID       string
	ActiveBackendID string
	Identity        string   // identity of the storage that the site is bound to; the driver rejects any other. Empty if the site is not bound
	Volumes         []Volume // replicated volumes that follow the active site

	// Others are the other volumes of the backend: those without replication, and those that have
	// missed a failover. A resync must keep their data. The site may have been lost while one of
	// them became replicated.
	Others []Volume
}

// Resync is the progress of a closed site that follows the active one again.
type Resync struct {
	Left uint64 // volumes that do not follow yet
	Note string // what the driver is waiting for; may be empty
}

// SlowSite is how long a [SiteReader] waits for a site that is [Awaited].
const SlowSite = 15 * time.Second

type awaitedKey struct{}

// WithAwaited returns a context in which a [SiteReader] gives these sites [SlowSite] to answer.
func WithAwaited(ctx context.Context, backendIDs []string) context.Context {
	return context.WithValue(ctx, awaitedKey{}, backendIDs)
}

// Awaited returns the sites that a failover cannot do without, so that a slow one must not count as lost.
func Awaited(ctx context.Context) (backendIDs []string) {
	backendIDs, _ = ctx.Value(awaitedKey{}).([]string) // nil without a value
	return slices.Clone(backendIDs)
}
