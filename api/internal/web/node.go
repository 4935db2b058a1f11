package web

import (
	"context"
	"time"

	"github.com/lockstep-storage/lockstep/api/client"
	"github.com/lockstep-storage/lockstep/fsm"
)

// Node is what the handlers of every surface need from the node.
type Node interface {
	// View calls fn with the state, which fn must neither keep nor change. The returned
	// channel closes at the first change after the state that fn saw.
	View(fn func(*fsm.State)) (changed <-chan struct{})

	// Known returns the newest state that this node knows to be committed, for longer reads,
	// which would otherwise delay commits. All readers share it, so they must not change it.
	Known() *fsm.State

	// Clone returns a copy of the state that the caller may change.
	Clone() *fsm.State

	// Linearize returns once the local state includes everything committed on any node
	// before the call. It returns [fsm.ErrNoLeader] if ctx ends first.
	Linearize(ctx context.Context) error

	// Propose commits cmd through the leader, whichever node that is, and returns its log
	// index once the local state includes it. It retries through elections until ctx ends
	// and then returns [fsm.ErrNoLeader]. A refusal is a [*fsm.Refusal]. With the same
	// request ID a retry has no second effect.
	Propose(ctx context.Context, request string, cmd fsm.Command) (index uint64, err error)

	// Presence returns the leader's view of the service leases, by host. Without a
	// leader it returns [fsm.ErrNoLeader].
	Presence(ctx context.Context) (map[string]Presence, error)

	Status() Status

	// LastContact returns that field of the status alone, which costs far less.
	LastContact() time.Time
}

// Presence is the leader's knowledge of a service's lease.
type Presence struct {
	Up       bool     // the lease is current
	LastSeen fsm.Time // last grant of the lease; zero if not in this leader's term

	GivenUpIn time.Duration // longest time for which a failover still waits for it; zero if none does
}

// Status is the condition of one node.
type Status struct {
	Node         string
	Deployment   string
	Leader       string // empty if unknown
	Term         uint64
	AppliedIndex uint64
	CommitIndex  uint64
	Ready        bool      // the node has caught up and its drivers know the committed sites
	LastContact  time.Time // last message from the leader, or now on the leader itself; zero if unknown
	Disk         client.Disk
	Refused      []client.RefusedPeer
	Tolerance    int    // how many more voters the deployment may lose; -1 if it has no majority
	Expelled     bool   // the other nodes reject this one, which will stop soon
	NotStarted   string // why the deployment has not started; empty once it has
	AwaitedNodes int    // how many more nodes with bootstrap_expect must start before the deployment does
}
