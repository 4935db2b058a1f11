package instances

import "context"

// Repairer is a [Compute] that can examine and correct what a failed move has left.
type Repairer interface {
	// GuestRuns asks the hypervisor of a server's host, because Nova's power state is outdated after a failure.
	GuestRuns(ctx context.Context, server string) (bool, error)
	// MarkActive sets the state of a server to active, and does nothing to its guest.
	MarkActive(ctx context.Context, server string) error
	// LastMove tells how the last move of a server has ended on its destination.
	LastMove(ctx context.Context, server string) (MoveResult, error)
}

// EvacuationInspector is a [Compute] that can tell how far a failed evacuation has come.
type EvacuationInspector interface {
	// FailedBeforeGuest reports whether the last action of a server is an evacuation that is known to have failed
	// before its guest ran.
	FailedBeforeGuest(ctx context.Context, server string) (bool, error)
}

// MoveResult says how far the destination of a cold migration has come. That host connects all volumes, stores
// their connections, creates the guest, and only then completes the attachments.
type MoveResult uint8

// The values of MoveResult.
const (
	MoveUnrecorded          MoveResult = iota // Nova has no details of any move
	MoveNotFailed                             // the last move has succeeded, or was no cold migration
	FailedBeforeConnections                   // Nova would start the guest with its old connections
	FailedAfterConnections                    // Nova has stored the new ones
	FailedAtUnknownStage                      // the host was interrupted, or Nova hides the traceback
)

// PortBinder is a [Compute] that can correct the bindings of ports. Its methods return
// [errors.ErrUnsupported] if the cloud has no Neutron.
type PortBinder interface {
	// Bindings lists the bindings of a server's ports. Each port has one that is not inactive.
	Bindings(ctx context.Context, server string) ([]Binding, error)
	// Bind binds a port to a host. It also succeeds if Neutron then marks the binding as failed.
	Bind(ctx context.Context, port, host string) error
	// DeleteBinding deletes an inactive binding.
	DeleteBinding(ctx context.Context, port, host string) error
}

// Binding ties a port to a compute host.
type Binding struct {
	Port, Host  string
	Inactive    bool // a live migration has prepared it; while it exists, Neutron refuses to bind the port to that host
	Failed      bool // the port is unbound, or no driver could bind it; Nova then starts no guest
	Passthrough bool // it names a device of the host
}
