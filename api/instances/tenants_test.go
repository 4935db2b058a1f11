package instances_test

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/lockstep-storage/lockstep/api/instances"
	"github.com/lockstep-storage/lockstep/api/instances/novatest"
	"github.com/lockstep-storage/lockstep/fsm"
)

// This file is the part of Nova that serves tenants. As in the real one, the API sets a task and sends a message to
// the server's host. A dead host keeps its messages, and takes them later without asking where the server is now.

const tenantProject = "tenant"

// wish is what a tenant has last asked of a server.
type wish struct {
	state   string // a vm_state
	volumes []string
	task    string // of the last request that the recovery neither carries out nor makes pointless
}

// message is a request in the queue of a host.
type message struct {
	server, name string
	due          time.Time
	begin        func() // if set, what the host does first; it may then die
	finish       func(host string)
}

// guestOn names a guest by its server and its host.
type guestOn struct{ server, host string }

// tenantCloud is a cloud at two sites in which tenants work.
type tenantCloud struct {
	*twoSites

	wishes  map[string]*wish
	volumes []string
	queues  map[string][]message
	dead    map[string]bool
	writes  map[guestOn][]string // the volumes that each running guest has open at the active site; under Nova's lock
	serial  int
	events  []string
}

func newTenantCloud(s *twoSites, volumes int) *tenantCloud {
	c := &tenantCloud{
		twoSites: s, wishes: map[string]*wish{}, queues: map[string][]message{}, dead: map[string]bool{}, writes: map[guestOn][]string{},
	}
	s.log.do(fsm.SetQuota{ProjectID: tenantProject, Limits: []fsm.Limit{{Resource: fsm.ResourceVolumes, Max: -1}}})
	for i := range volumes {
		id := fmt.Sprintf("v%02d", i)
		host := []string{member, member, secondMember}[i%3]
		s.log.do(fsm.CreateVolume{Volume: fsm.Volume{ID: id, Host: host, ProjectID: tenantProject, Size: 1, Replicated: true}})
		c.volumes = append(c.volumes, id)
		c.endOperations()
	}
	return c
}

// FinishDeletion implements [instances.DeletionFinisher].
func (s *twoSites) FinishDeletion(ctx context.Context, id string) error {
	return s.DeleteKeepingVolumes(ctx, id)
}

func (c *tenantCloud) note(format string, args ...any) {
	c.events = append(c.events, time.Now().Format("04:05.0 ")+fmt.Sprintf(format, args...))
}

func (c *tenantCloud) commit(cmd fsm.Command) error { return c.log.answerNova(cmd) }

// endOperations is the members, which finish what they owe.
func (c *tenantCloud) endOperations() {
	for host, name := range map[string]string{member: cluster, secondMember: second} {
		cl, _ := c.log.Applied().Cluster(name)
		for _, op := range c.log.Applied().Owed(host, 100) {
			_ = c.commit(fsm.EndOperation{Operation: op.ID, Host: host, Epoch: cl.Epoch}) // refused during a promotion
		}
	}
}

func (c *tenantCloud) guest(id string) (copied novatest.Guest) {
	c.Edit(id, func(g *novatest.Guest) {
		copied = *g
		copied.Uses = maps.Clone(g.Uses)
	})
	return copied
}

func (c *tenantCloud) isUp(host string) bool {
	all, _ := c.Hosts(c.log.t.Context())
	return slices.ContainsFunc(all, func(h instances.Host) bool { return h.Name == host && h.Up })
}

func (c *tenantCloud) send(host string, m message) {
	c.note("%s: %s is sent to %s", m.server, m.name, host)
	m.due = time.Now().Add(3 * time.Second)
	c.queues[host] = append(c.queues[host], m)
}

// deliver lets each live host take the messages that are due.
func (c *tenantCloud) deliver() {
	for _, host := range slices.Sorted(maps.Keys(c.queues)) {
		for !c.dead[host] && len(c.queues[host]) > 0 && !time.Now().Before(c.queues[host][0].due) {
			m := c.queues[host][0]
			c.queues[host] = c.queues[host][1:]
			c.note("%s: %s takes %s", m.server, host, m.name)
			if m.begin != nil {
				m.begin()
			}
			m.finish(host)
		}
	}
}

func (c *tenantCloud) destroyGuest(id, host string) {
	c.Edit(id, func(*novatest.Guest) { delete(c.writes, guestOn{id, host}) })
}

// changeOpenVolumes does nothing unless the guest runs.
func (c *tenantCloud) changeOpenVolumes(id, host string, change func([]string) []string) {
	c.Edit(id, func(*novatest.Guest) {
		if open, runs := c.writes[guestOn{id, host}]; runs {
			c.writes[guestOn{id, host}] = change(open)
		}
	})
}

// boot starts a guest with the connections that Nova's database has now.
func (c *tenantCloud) boot(g *novatest.Guest, host string) {
	state := c.log.Applied()
	c.writes[guestOn{g.ID, host}] = slices.DeleteFunc(slices.Clone(g.Volumes), func(volume string) bool {
		a, _ := state.Attachment(g.Uses[volume])
		_, isStale := state.Stale(&a)
		return isStale || !a.Connected
	})
}

// reserve and release are a host's calls to the volume service, which refuses those of a host that the server has left.
func (c *tenantCloud) reserve(id, volume string) (string, error) {
	c.serial++
	a := fsm.Attachment{ID: fmt.Sprint("tenant-", c.serial), VolumeID: volume, Instance: id}
	if err := instances.CheckReplacement(c.log.t.Context(), c.compute, c.log.Applied(), a); err != nil {
		return "", err
	}
	return a.ID, c.commit(fsm.CreateAttachment{Attachment: a})
}

func (c *tenantCloud) release(id, attachment, host string) error {
	a, exists := c.log.Applied().Attachment(attachment)
	if !exists {
		return nil
	}
	err := instances.CheckRelease(c.log.t.Context(), c.compute, c.log.Applied(), a)
	if errors.Is(err, instances.ErrStrayRequest) && c.guest(id).Host == host && !c.isContested(id) {
		c.log.t.Errorf("%s: its own host may not release volume %s", id, a.VolumeID)
	}
	if err != nil {
		return err
	}
	return c.commit(fsm.DeleteAttachments{VolumeID: a.VolumeID, ID: a.ID})
}

func (c *tenantCloud) connect(attachment, host string) error {
	return c.commit(fsm.UpdateAttachment{ID: attachment, HostName: host, Mountpoint: novatest.VolumeDevice})
}

func (c *tenantCloud) complete(attachment string) error {
	return c.commit(fsm.UpdateAttachment{ID: attachment, Complete: true})
}

// recordsOf returns what the last runs of both clusters say about a server.
func (c *tenantCloud) recordsOf(id string) (records []fsm.RunServer) {
	for _, name := range []string{cluster, second} {
		run, _ := c.log.Applied().LastRun(name)
		if record, ok := run.Server(id); ok {
			records = append(records, record)
		}
	}
	return records
}

// isContested reports whether a run is in the middle of a server's move, and may undo what its owner asks for.
func (c *tenantCloud) isContested(id string) bool {
	return slices.ContainsFunc(c.recordsOf(id), func(r fsm.RunServer) bool { return r.State == fsm.ServerMoving })
}

// powerRequest is a request that changes no attachment.
type powerRequest struct {
	task, from, to string
	bootsUnasked   bool // the host starts the guest before it checks the task
}

func powerRequests() []powerRequest {
	return []powerRequest{
		{"powering-off", instances.Active, instances.Stopped, false},
		{"powering-on", instances.Stopped, instances.Active, true},
		{"rebooting", instances.Active, instances.Active, false},
		{"rebooting_hard", instances.Stopped, instances.Active, false},
		{"pausing", instances.Active, instances.Paused, false},
		{"unpausing", instances.Paused, instances.Active, false},
		{"suspending", instances.Active, instances.Suspended, false},
		{"resuming", instances.Suspended, instances.Active, true},
		{"rescuing", instances.Active, instances.Rescued, true},
		{"unrescuing", instances.Rescued, instances.Active, false},
		{"image_snapshot_pending", instances.Active, instances.Active, false},
		{"rebuilding", instances.Active, instances.Active, false},
		{"resize_prep", instances.Stopped, instances.Stopped, false},
	}
}

// beginTask sets a task if the server is idle in a state.
func (c *tenantCloud) beginTask(id, from, task string) (isAccepted bool) {
	c.Edit(id, func(g *novatest.Guest) {
		isAccepted = g.State == from && g.Task == ""
		if isAccepted {
			g.Task = task
		}
	})
	return isAccepted
}

func (c *tenantCloud) changePower(id string, r powerRequest) {
	if !c.beginTask(id, r.from, r.task) {
		return
	}
	c.wishes[id].state = r.to
	if r.from == r.to && r.task != "rebooting" {
		c.wishes[id].task = r.task
	}
	c.send(c.guest(id).Host, message{server: id, name: r.task, finish: func(host string) {
		c.Edit(id, func(g *novatest.Guest) {
			isExpected := g.Task == r.task && g.Host == host
			switch {
			case isExpected:
				g.Task = ""
				g.State = r.to
				g.PoweredOn = r.to == instances.Active || r.to == instances.Rescued
				c.wishes[id].task = ""
				c.followPower(g)
			case r.bootsUnasked && g.State != instances.Deleted:
				c.boot(g, host)
			case r.task == "powering-off" && g.Task == "" && g.State != instances.Deleted:
				g.State = instances.Stopped
			}
		})
	}})
}

// followPower starts or ends the guest of a server on its own host.
func (c *tenantCloud) followPower(g *novatest.Guest) {
	maps.DeleteFunc(c.writes, func(guest guestOn, _ []string) bool {
		return guest.server == g.ID && (guest.host == g.Host || g.State == instances.Offloaded) // an offload clears the host
	})
	if g.PoweredOn {
		c.boot(g, g.Host)
	}
}

// create builds a server that boots from a volume, or without one from an image.
func (c *tenantCloud) create(volume, host string) {
	id := fmt.Sprintf("s%02d", len(c.wishes))
	s := instances.Server{ID: id, Name: id, Project: tenantProject, State: "building", Host: host, RootDevice: novatest.VolumeDevice}
	s.Flavor.MemoryMB = 1
	if volume == "" {
		s.LocalDisk = true
		s.RootDevice = "/dev/vda"
	}
	if err := c.Add(s); err != nil {
		c.log.t.Fatal(err)
	}
	c.Edit(id, func(g *novatest.Guest) { g.Host = "" }) // until the host takes the request
	c.wishes[id] = &wish{state: instances.Active}
	if volume != "" {
		c.list(id, volume)
	}
	c.spawn(id, "build", host)
}

// spawn sends a server without a host to one.
func (c *tenantCloud) spawn(id, name, host string) {
	var isClaimed bool
	claim := func() {
		c.Edit(id, func(g *novatest.Guest) {
			isClaimed = g.State != instances.Deleted && g.Host == ""
			if isClaimed {
				g.Host = host
				g.Task = "spawning"
			}
		})
		for _, attachment := range c.guest(id).Uses {
			_ = c.connect(attachment, host) // a failure shows in the next step
		}
	}
	c.send(host, message{server: id, name: name, begin: claim, finish: func(string) {
		c.Edit(id, func(g *novatest.Guest) {
			if !isClaimed {
				return
			}
			for _, attachment := range g.Uses {
				if err := c.complete(attachment); err != nil {
					c.log.t.Errorf("%s: %v", id, err)
				}
			}
			g.State = instances.Active
			g.Task = ""
			g.PoweredOn = true
			c.followPower(g)
		})
	}})
}

func (c *tenantCloud) unshelve(id, host string) {
	if c.beginTask(id, instances.Offloaded, "unshelving") {
		c.wishes[id].state = instances.Active
		c.spawn(id, "unshelve", host)
	}
}

func (c *tenantCloud) shelve(id string) {
	if c.guest(id).LocalDisk || !c.beginTask(id, instances.Active, "shelving") {
		return
	}
	c.wishes[id].state = instances.Offloaded
	c.send(c.guest(id).Host, message{server: id, name: "shelve", finish: func(host string) {
		c.destroyGuest(id, host)
		g := c.guest(id)
		for _, volume := range g.Volumes {
			fresh, err := c.reserve(id, volume)
			if err != nil || c.release(id, g.Uses[volume], host) != nil {
				c.endFailedShelve(id, host)
				return
			}
			c.Edit(id, func(g *novatest.Guest) { g.Uses[volume] = fresh })
		}
		c.Edit(id, func(g *novatest.Guest) {
			if g.Task == "shelving" {
				g.State = instances.Offloaded
				g.Task = ""
				g.Host = ""
				g.PoweredOn = false
			}
		})
	}})
}

// endFailedShelve leaves a server whose own host could not reserve a busy volume as stopped.
func (c *tenantCloud) endFailedShelve(id, host string) {
	c.Edit(id, func(g *novatest.Guest) {
		if g.Host == host && g.Task == "shelving" {
			g.State = instances.Stopped
			g.Task = ""
			g.PoweredOn = false
			c.wishes[id].state = instances.Stopped
		}
	})
}

func (c *tenantCloud) remove(id string) {
	g := c.guest(id)
	if g.State == instances.Deleted || g.Task == "deleting" {
		return
	}
	c.wishes[id].state = instances.Deleted
	destroy := func(host string) {
		_ = c.Act(c.log.t.Context(), id, instances.Reset) // ends an action of the run
		c.Edit(id, func(g *novatest.Guest) { g.Task = "deleting" })
		c.destroyGuest(id, host)
		for _, attachment := range g.Uses { // those of the time of the request
			_ = c.release(id, attachment, host) // Nova only logs a failure
		}
		c.Edit(id, func(g *novatest.Guest) { g.Server = instances.Server{ID: id, State: instances.Deleted} })
	}
	if !c.isUp(g.Host) {
		c.note("%s: the API deletes it", id)
		destroy(g.Host)
		return
	}
	c.Edit(id, func(g *novatest.Guest) { g.Task = "deleting" })
	c.send(g.Host, message{server: id, name: "delete", finish: destroy})
}

// list reserves a volume for a server, and returns the attachment or "".
func (c *tenantCloud) list(id, volume string) string {
	attachment, err := c.reserve(id, volume)
	if err != nil {
		return ""
	}
	c.Edit(id, func(g *novatest.Guest) {
		g.Volumes = append(slices.Clone(g.Volumes), volume)
		g.Uses[volume] = attachment
	})
	c.wishes[id].volumes = append(c.wishes[id].volumes, volume)
	return attachment
}

func (c *tenantCloud) unlist(id, volume string) {
	c.Edit(id, func(g *novatest.Guest) {
		g.Volumes = without(g.Volumes, volume)
		delete(g.Uses, volume)
	})
}

func without(all []string, one string) []string {
	return slices.DeleteFunc(slices.Clone(all), func(s string) bool { return s == one })
}

func acceptsVolumeChange(g *novatest.Guest) bool {
	return g.Task == "" && (g.State == instances.Active || g.State == instances.Stopped)
}

// attach needs a live host, which names the device before the API answers.
func (c *tenantCloud) attach(id, volume string) {
	g := c.guest(id)
	if !acceptsVolumeChange(&g) || c.dead[g.Host] || c.isContested(id) {
		return
	}
	attachment := c.list(id, volume)
	if attachment == "" {
		return
	}
	var err error
	connect := func() { err = c.connect(attachment, g.Host) }
	c.send(g.Host, message{server: id, name: "attach " + volume, begin: connect, finish: func(host string) {
		if err != nil || c.complete(attachment) != nil {
			c.unlist(id, volume)
			return
		}
		c.changeOpenVolumes(id, host, func(open []string) []string { return append(open, volume) })
	}})
}

func (c *tenantCloud) detach(id, volume string) {
	g := c.guest(id)
	if !acceptsVolumeChange(&g) || !c.isUp(g.Host) || c.commit(fsm.MoveAttaching{VolumeID: volume, Step: fsm.StepBeginDetaching}) != nil {
		return
	}
	c.wishes[id].volumes = without(c.wishes[id].volumes, volume)
	c.send(g.Host, message{server: id, name: "detach " + volume, finish: func(host string) {
		attachment, isListed := c.guest(id).Uses[volume]
		c.changeOpenVolumes(id, host, func(open []string) []string { return without(open, volume) })
		if isListed && c.release(id, attachment, host) == nil {
			c.unlist(id, volume)
		}
	}})
}

func (c *tenantCloud) extend(volume string) {
	v, _ := c.log.Applied().Volume(volume)
	if c.commit(fsm.ExtendVolume{ID: volume, Size: v.Size + 1, InUse: true}) == nil {
		c.note("volume %s is extending", volume)
	}
}
