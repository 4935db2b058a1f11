// Package novatest is a Nova in memory, with the habits of the real one that make moves hard.
package novatest

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/lockstep-storage/lockstep/api/instances"
	"github.com/lockstep-storage/lockstep/fsm"
)

// missedUntilDown is the ratio of service_down_time to report_interval in Nova's defaults.
const missedUntilDown = 6

// VolumeDevice is where volumes are attached. A server with that root device boots from one.
const VolumeDevice = "/dev/vdb"

// Nova implements [instances.Compute]. It has no goroutine: each call first ends the tasks that are due.
type Nova struct {
	// Takes is the duration of a task.
	Takes    time.Duration
	Serial   bool         // each action begins when the earlier ones have ended
	Finished func(*Guest) // if set, it may change the result of an action
	// Disturb decides how an evacuation ends. It may be nil, and must not call the Nova.
	Disturb func(server string) Fault
	// Hypervisor does a host's part of an action that is due. An error fails the action. It may be nil, and must not call the Nova.
	Hypervisor func(g *Guest, action instances.Action, host string) error
	// Fails decides whether an action fails at a stage. It may be nil, and must not call the Nova.
	Fails func(server string, action instances.Action, stage Stage) bool
	// CannotBind holds for a host without a chassis. It may be nil, and must not call the Nova.
	CannotBind func(host string) bool
	// Diagnostics returns the error, if any, of a question about a guest. It may be nil, and must not call the Nova.
	Diagnostics func() error
	// DisksInFiles says that a server's directory has its local disks.
	DisksInFiles bool
	// ReportInterval is the time between two heartbeats of a host. A host is down after six.
	ReportInterval time.Duration

	lists  lists
	commit func(fsm.Command) error
	lock   chan struct{} // not a mutex, because simulated time must pass during commit
	hosts  []*host
	guests []*Guest
	serial int

	stalledAt, resumesAt time.Time // of the conductor
}

type host struct {
	name         string
	died, forced time.Time
	returnsAt    time.Time // see [Nova.Restart]
}

// Guest is a server, with facts that Nova does not show.
type Guest struct {
	instances.Server

	Uses       map[string]string // attachments by volume
	LockReason string
	Pin        string // the zone in which it was created; only [Sites] respects it
	Unmapped   bool   // Nova lists it, but does not find it by its id
	Accepted   []instances.Action
	Harm       []string // evacuations that overlapped, left a live host, or erased a disk

	Stored           map[string]string // by volume: the attachment whose connection a start would use
	Port             Port
	SeemsPoweredOn   bool // Nova's power state is outdated
	Replicated       bool // its local disks are at both sites
	DirectoryRenamed bool // by a migration that has then failed on its source

	undefined   bool // its host has no guest of it; Nova notices that at the next stop
	failedSpawn bool // in its last evacuation
	lastMove    instances.MoveResult
	requests    []instances.ActionRecord // the newest first
	unlisted    string                   // a request that has set its task, but has no record yet
	steps       []func()                 // what is left of that request

	stepsHaveTask bool // an attach and a detach set no task
	evacuation    instances.Evacuation
	action        instances.Action // under way
	worker        *host            // it hangs if this host is dead
	due           time.Time
	source        *host // of an unconfirmed migration
	unrecorded    *host // has a guest of which Nova does not know
}

// New returns a Nova with live hosts, which changes attachments through commit.
func New(commit func(fsm.Command) error, hosts ...string) *Nova {
	n := &Nova{Takes: time.Second, ReportInterval: 10 * time.Second, commit: commit, lock: make(chan struct{}, 1)}
	for _, name := range hosts {
		n.hosts = append(n.hosts, &host{name: name})
	}
	return n
}

func (n *Nova) enter() (leave func()) {
	n.lock <- struct{}{}
	for _, h := range n.hosts {
		if !h.returnsAt.IsZero() && !time.Now().Before(h.returnsAt) {
			*h = host{name: h.name}
		}
	}
	for _, g := range n.guests {
		n.advanceRequest(g)
		if g.action != "" && !time.Now().Before(g.due) && g.worker.died.IsZero() && !n.stalled() {
			n.finish(g)
			if n.Finished != nil {
				n.Finished(g)
			}
		}
	}
	return func() { <-n.lock }
}

// Add creates a server, and attaches its volumes. Its id must be in lower case.
func (n *Nova) Add(s instances.Server) error {
	defer n.enter()()
	g := &Guest{Server: s, Uses: map[string]string{}, Stored: map[string]string{}, lastMove: instances.MoveNotFailed}
	g.Port.Host = s.Host
	g.PoweredOn = s.State == instances.Active
	n.guests = append(n.guests, g)
	return n.reattach(g, s.Host)
}

// Edit calls do with a server that was added. The function may read or change it.
func (n *Nova) Edit(id string, do func(*Guest)) {
	defer n.enter()()
	do(n.guest(id))
}

// Kill powers a host off.
func (n *Nova) Kill(name string) {
	defer n.enter()()
	n.host(name).died = time.Now()
}

// Revive powers a host on, and tells Nova that it is up.
func (n *Nova) Revive(name string) {
	defer n.enter()()
	*n.host(name) = host{name: name}
}

// Restart is like [Nova.Revive], but the first heartbeat comes only after a delay, as it does from a real host.
func (n *Nova) Restart(name string, delay time.Duration) {
	defer n.enter()()
	h := n.host(name)
	h.forced = time.Time{}
	h.returnsAt = time.Now().Add(delay)
}

func (n *Nova) host(name string) *host {
	if i := slices.IndexFunc(n.hosts, func(h *host) bool { return h.name == name }); i >= 0 {
		return n.hosts[i]
	}
	return &host{}
}

func (n *Nova) isUp(h *host) bool {
	return h.forced.IsZero() && (h.died.IsZero() || time.Since(h.died) < missedUntilDown*n.ReportInterval)
}

func (n *Nova) guest(id string) *Guest {
	if i := slices.IndexFunc(n.guests, func(g *Guest) bool { return g.ID == id }); i >= 0 {
		return n.guests[i]
	}
	return &Guest{ID: id, State: instances.Deleted}
}

func (g *Guest) shown() instances.Server {
	s := g.Server
	s.PoweredOn = g.PoweredOn || g.SeemsPoweredOn
	s.Status = strings.NewReplacer("STOPPED", "SHUTOFF", "RESIZED", "VERIFY_RESIZE").Replace(strings.ToUpper(s.State))
	return s
}

// Attachments implements [instances.Compute].
func (n *Nova) Attachments(ctx context.Context, id string) (map[string]string, error) {
	defer n.enter()()
	return maps.Clone(n.guest(id).Uses), ctx.Err()
}

// Evacuation implements [instances.Compute].
func (n *Nova) Evacuation(ctx context.Context, id string) (instances.Evacuation, error) {
	defer n.enter()()
	g := n.guest(id)
	record := g.evacuation
	if g.action == instances.Evacuate && g.worker.died.IsZero() {
		record.Building = true
	}
	return record, ctx.Err()
}

// Hosts implements [instances.Compute].
func (n *Nova) Hosts(ctx context.Context) (all []instances.Host, err error) {
	defer n.enter()()
	if len(n.hosts) > 0 && len(n.lists.downCell) == len(n.hosts) {
		return nil, instances.ErrUnavailable
	}
	for _, h := range n.hosts {
		if n.lists.downCell[h.name] {
			all = append(all, instances.Host{Name: h.name, CellDown: true})
			continue
		}
		last := n.lastHeartbeat(h)
		up := n.isUp(h) && time.Since(last) < (missedUntilDown+1)*n.ReportInterval
		if h.forced.After(last) {
			last = h.forced
		}
		all = append(all, instances.Host{ID: h.name, Name: h.name, Up: up, ForcedDown: !h.forced.IsZero(), Updated: last, Silent: time.Since(last)})
	}
	return all, ctx.Err()
}

// ForceDown implements [instances.Compute].
func (n *Nova) ForceDown(ctx context.Context, down instances.Host) error {
	defer n.enter()()
	if h := n.host(down.Name); h.forced.IsZero() {
		h.forced = time.Now()
	}
	return ctx.Err()
}

// MarkUp implements [instances.HostMarker].
func (n *Nova) MarkUp(ctx context.Context, up instances.Host) error {
	defer n.enter()()
	n.host(up.Name).forced = time.Time{}
	return ctx.Err()
}

func (n *Nova) newID() string {
	n.serial++
	return fmt.Sprintf("nova-%d", n.serial)
}
