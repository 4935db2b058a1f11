package driverhost

import (
	"context"
	"time"

	"github.com/hashicorp/go-hclog"
)

// Backend is a configured driver that is not open.
type Backend struct {
	Open    Opener
	Sites   SiteReader
	Preview Previewer // may be nil
	Targets []string  // replication targets, without the primary
}

// Opener opens a driver. The new driver knows nothing that an earlier one was told. An
// opener must work while the site in use is lost, because services must be able to start
// during a disaster. The driver must then fail over with its target alone.
type Opener func(ctx context.Context, req OpenRequest) (Process, error)

// OpenRequest are the parameters for opening a driver.
type OpenRequest struct {
	Node            string // name of this node
	Host            string // name of the service: node@backend
	Cluster         string // cluster of the service; empty outside clusters, and for the only member of an imported one
	ActiveBackendID string // the committed site; "default" is the primary
	Token           Token  // token of the committed epoch
	Used            bool   // the backend has volumes
	Logger          hclog.Logger

	// Identities maps each backend id to the identity of the storage that the cluster's
	// site is bound to. The driver must not use other storage at such a site, and must
	// never initialise the site again.
	Identities map[string]string

	// Lease bounds the life of the driver's process. Drivers themselves call [Allowed].
	Lease Deadline

	// OnStuck, if not nil, is called with true when processes of this service's driver
	// survive SIGKILL, and with false when they are gone.
	OnStuck func(stuck bool)

	// OnAlone, if not nil, is called once no process of an earlier driver is left.
	OnAlone func()

	// Lock waits until this member holds a lock that excludes the others of its cluster, or
	// until ctx ends. The opener may call it only once no process of an earlier driver is
	// left. It calls unlock when the driver has released the lock, or has ended. Nil grants
	// every lock at once, for a driver that is checked without a node. Within a driver in Go,
	// Lock returns [errors.ErrUnsupported].
	Lock func(ctx context.Context, name string) (unlock func(), err error)

	// Save, if not nil, commits what a driver's process saves in the middle of a call. A driver in
	// Go has no use for it.
	Save func(ctx context.Context, change Save) (Saved, error)

	// OnCall, if not nil, is called after each call to the driver's process, from any
	// goroutine.
	OnCall func(Call)
}

// Call is a finished call to a driver's process.
type Call struct {
	Method string // name in the driver protocol, such as "Failover"
	Took   time.Duration
	Err    error // nil if it succeeded
}

// Process is an open driver. It can end by itself, for example if it crashes. What it was
// told is then lost.
type Process interface {
	Driver

	// Lost is closed when the driver accepts no more calls. Running calls return
	// [ErrDriverLost], but only once no process works on the storage for them any more.
	Lost() <-chan struct{}

	// Kill ends the process at once, even during calls, and does not wait for its exit.
	Kill()
}
