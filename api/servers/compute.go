// Package servers makes the servers of Nova follow their volumes to another site.
//
// Nova keeps its own copy of each connection, and fetches a new one only when it replaces the
// attachment. [Look] says which operation does that for each server. [Mover] carries it out.
package servers

import (
	"context"
	"errors"
	"sync"
	"time"
)

// Compute is the part of Nova that servers need to follow. Each call has a deadline of its own.
type Compute interface {
	// Servers lists the servers of all projects, and tells Nova's time. Unless since is zero, it
	// lists only those that have changed since then. It may miss some.
	Servers(ctx context.Context, since time.Time) ([]Server, time.Time, error)
	// Server returns one server. Its state is Deleted if Nova does not know it.
	Server(ctx context.Context, id string) (Server, error)
	// Attachments returns the ids of the attachments that a server uses, by volume.
	Attachments(ctx context.Context, server string) (map[string]string, error)
	// Evacuation returns the newest evacuation of a server, or the zero value.
	Evacuation(ctx context.Context, server string) (Evacuation, error)
	// Hosts lists the compute hosts.
	Hosts(ctx context.Context) ([]Host, error)
	// ForceDown tells Nova that a host is down.
	ForceDown(ctx context.Context, host Host) error
	// Act begins an action. After an error other than ErrRefused and ErrNotNow, it may still begin.
	Act(ctx context.Context, server string, action Action) error
}

// These errors of a [Compute] prove that a request has no effect.
var (
	ErrRefused = errors.New("refused")
	ErrNotNow  = errors.New("not accepted") // a later request may succeed
)

// Action is Nova's name for an operation on a server. The log stores it.
type Action string

// The actions. A live migration is not among them: it would keep memory that is newer than the disk.
const (
	Stop     Action = "os-stop"
	Start    Action = "os-start"
	Shelve   Action = "shelve"
	Unshelve Action = "unshelve"
	Migrate  Action = "migrate"
	Confirm  Action = "confirmResize"
	Evacuate Action = "evacuate"
)

// The values of Nova's vm_state that matter here.
const (
	Active    = "active"
	Stopped   = "stopped"
	Offloaded = "shelved_offloaded"
	Resized   = "resized"
	Broken    = "error"
	Deleted   = "deleted"

	unknown = "unknown" // Nova has not answered for this server
)

// Server is a server as Nova shows it.
type Server struct {
	ID, Name, Project string
	Host, Zone        string
	Status            string // for people, as in SHUTOFF
	State, Task       string // vm_state and task_state
	Fault             string
	Metadata          map[string]string
	Volumes           []string
	PoweredOn         bool
	LocalDisk         bool // a root or ephemeral disk that is not a volume
	Locked, TPM       bool
}

func (s *Server) running() bool {
	return s.State == Active && s.Task != "powering-off" && s.Task != "shelving" || s.State == Broken && s.PoweredOn
}

// Host is a compute host as Nova shows it.
type Host struct {
	ID, Name, Zone           string
	Up, Disabled, ForcedDown bool
	Updated                  time.Time     // by Nova's clock: the last heartbeat, or another change of the record
	Silent                   time.Duration // since Updated, to a second
}

// Evacuation is Nova's record of an evacuation.
type Evacuation struct {
	ID       string
	Building bool // a host has taken it, and has not finished
	Failed   bool
}

// maxCalls bounds the requests that wait for Nova at once.
const maxCalls = 16

// each calls do for all items, several at once, and waits for them.
func each[T any](items []T, do func(T)) {
	var calls sync.WaitGroup
	slots := make(chan struct{}, maxCalls)
	for _, item := range items {
		slots <- struct{}{}
		calls.Go(func() {
			do(item)
			<-slots
		})
	}
	calls.Wait()
}
