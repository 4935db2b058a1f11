package instances

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/lockstep-storage/lockstep/api/instances/room"
)

// Compute is the part of Nova that instance recovery needs. Each call has a deadline of its own.
type Compute interface {
	// Servers lists the servers of all projects, and tells Nova's time. Unless since is zero, it
	// lists only those that have changed since then. With an error, it returns those that it has read.
	// It may miss a server without an error, so the absence from one list proves nothing.
	Servers(ctx context.Context, since time.Time) ([]Server, time.Time, error)
	// Server returns one server. Its state is Deleted if Nova does not know it, or has no mapping to its cell.
	Server(ctx context.Context, id string) (Server, error)
	// Attachments returns the ids of the attachments that a server uses, by volume.
	Attachments(ctx context.Context, server string) (map[string]string, error)
	// Evacuation returns the newest evacuation of a server, or the zero value.
	Evacuation(ctx context.Context, server string) (Evacuation, error)
	// Hosts lists the compute hosts. It returns [ErrUnavailable] if all cells are down.
	Hosts(ctx context.Context) ([]Host, error)
	// ForceDown tells Nova that a host is down.
	ForceDown(ctx context.Context, host Host) error
	// Act begins an action. After an error other than ErrRefused and ErrNotNow, it may still begin.
	Act(ctx context.Context, server string, action Action) error
}

// HostMarker is a [Compute] that can return a repaired host to service.
type HostMarker interface {
	// MarkUp undoes ForceDown. Nova refuses until the host has removed its evacuated servers.
	MarkUp(ctx context.Context, host Host) error
}

// Placer is a [Compute] that reports capacity, and accepts a destination. Without one, sites
// have no hosts, and Nova's scheduler chooses alone.
type Placer interface {
	// Aggregates lists the aggregates of hosts.
	Aggregates(ctx context.Context) ([]room.Aggregate, error)
	// Groups lists the server groups of all projects.
	Groups(ctx context.Context) ([]room.Group, error)
	// Capacity asks Placement. It is nil after an error.
	Capacity(ctx context.Context) (*room.Capacity, error)
	// Place is Act for Evacuate, Migrate and Unshelve. Unshelve moves a pin to the new zone, but makes none.
	Place(ctx context.Context, server string, action Action, to Destination) error
}

// Destination is where a server is to go.
type Destination struct {
	Host, Zone string
	Force      bool // an evacuation may bypass Nova's scheduler, which keeps a pinned server in its zone

	// Stopped asks that an evacuation leaves the server stopped, if Nova can do that. Host may then be empty.
	Stopped bool
	// OnlyStopped adds that there must be no evacuation otherwise. The error is then [ErrWouldBoot].
	OnlyStopped bool
}

// These errors of a [Compute] prove that a request has no effect.
var (
	ErrRefused = errors.New("refused")
	ErrNotNow  = errors.New("not accepted") // a later request may succeed

	ErrWouldBoot = errors.New("the evacuation would not leave the instance stopped")
)

// ErrUnavailable means that a request has ended with an error of the service. It may have had an effect, but
// it is not waiting in a queue.
var ErrUnavailable = errors.New("service unavailable")

// CellWait is the least time that an answer takes if Nova has waited for a cell whose database is down.
// Nova gives each cell 60 s, and then answers without it.
const CellWait = 55 * time.Second

// ErrIncomplete means that a list is known to lack servers.
var ErrIncomplete = errors.New("the list of instances is incomplete")

// ErrCellDown means that a list lacks the servers of a cell. If a page takes [CellWait], it also lacks the later pages.
var ErrCellDown = fmt.Errorf("%w: a cell of Nova does not answer", ErrIncomplete)

// CheckCells returns [ErrCellDown] if the cell of any host is down.
func CheckCells(hosts []Host) error {
	if slices.ContainsFunc(hosts, func(h Host) bool { return h.CellDown }) {
		return ErrCellDown
	}
	return nil
}

// Action is Nova's name for an operation on a server. The log stores it.
type Action string

// The actions. A live migration is not among them: it would keep memory that is newer than the disk.
const (
	Stop     Action = "os-stop"
	Start    Action = "os-start"
	Shelve   Action = "shelve"
	Offload  Action = "shelveOffload"
	Unshelve Action = "unshelve"
	Migrate  Action = "migrate"
	Confirm  Action = "confirmResize"
	Evacuate Action = "evacuate"
	Reset    Action = "os-resetState" // to ERROR, which ends the task
	Delete   Action = "delete"        // only through a [Deleter] or a [DeletionFinisher]
	Attach   Action = "attach"        // only through a [VolumeChanger]
	Detach   Action = "detach"        // likewise
)

// choosesHost reports whether an action puts a server on a host.
func (a Action) choosesHost() bool { return a == Evacuate || a == Migrate || a == Unshelve }

// isShelveStep reports whether an action belongs to the shelve method.
func (a Action) isShelveStep() bool { return a == Shelve || a == Offload || a == Unshelve }

// isMigrateStep reports whether an action belongs to the migrate method.
func (a Action) isMigrateStep() bool { return a == Migrate || a == Confirm }

// The values of Nova's vm_state that matter here.
const (
	Active    = "active"
	Stopped   = "stopped"
	Shelved   = "shelved"
	Offloaded = "shelved_offloaded"
	Resized   = "resized"
	Paused    = "paused"
	Suspended = "suspended"
	Rescued   = "rescued"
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
	LocalDisk         bool   // it has an ephemeral disk, or an image, which is its root disk unless a volume is at RootDevice
	RootDevice        string // as in /dev/vda
	Flavor            room.Flavor
	Locked, TPM       bool
	Image             string // id; empty unless Nova shows one
	GuestPaused       bool   // by its power state, which a guard changes behind Nova's back
	NoGuest           bool   // by its power state, its host has no guest of it, not even one that is off
	ConfigDrive       bool
	HasPorts          bool
	LaunchedAt        string // as Nova shows it; a rebuild, a resize and each move change it
	UpdatedAt         string // likewise, of any change
	Revision          uint64 `json:",omitempty"` // changes whenever an [Inventory] finds the server in a list of changes

	isCached                 bool          // it comes from an [Inventory], so no action may rest on it
	isUnmapped               bool          // Nova lists it, but denies it by its id, and so takes no action on it
	hasShares, sharesChecked bool          // see [planner.checkShares]
	imageFinding             *imageFinding // see [planner.checkImages]
}

// sameProgress reports whether two readings of a server show the same state, task and host.
func (s *Server) sameProgress(other *Server) bool {
	return s.State == other.State && s.Task == other.Task && s.Host == other.Host
}

// running reports whether the owner wants the guest to run. A guest that a guard has paused counts,
// also if a reboot has then failed.
func (s *Server) running() bool {
	switch s.State {
	case Broken, Resized:
		return s.PoweredOn || s.GuestPaused
	case Active:
		return s.Task != "powering-off" && s.Task != "shelving"
	}
	return false
}

// needsResetToEvacuate reports whether Nova evacuates the server only after its state is reset.
func (s *Server) needsResetToEvacuate() bool {
	isUnshelving := s.State == Offloaded && s.Task != ""
	return slices.Contains([]string{Paused, Suspended, Rescued, Resized, Shelved}, s.State) || isUnshelving || s.Task == taskRestoring
}

// canShelve reports whether a server keeps its data when it is shelved. A local root disk goes through Glance.
func (s *Server) canShelve() bool { return s.Flavor.EphemeralGB == 0 } //mutant:ephemeral-disk-shelved

// Host is a compute host as Nova shows it.
type Host struct {
	ID, Name, Zone           string
	Up, Disabled, ForcedDown bool
	Updated                  time.Time     // by Nova's clock: the last heartbeat, or another change of the record
	Silent                   time.Duration // since Updated, to a second
	CellDown                 bool          // Nova knows only its name

	reportInterval time.Duration // see survey_report_interval.go; only in a [hostTracker]
}

// Evacuation is Nova's record of an evacuation.
type Evacuation struct {
	ID       string
	Building bool // a host has taken it, and has not finished
	Failed   bool
	Host     string // the destination; empty until one is chosen
}

// maxCalls bounds the requests that wait for Nova at once. Only the rounds of a large step make more, see [throttle.calls].
const maxCalls = 16

// forEachParallel calls do for all items, several at once, and waits for them.
func forEachParallel[T any](items []T, do func(T)) {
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
