package novatest

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/lockstep-storage/lockstep/api/instances"
	"github.com/lockstep-storage/lockstep/fsm"
)

// rule returns the task of an action, and the states that allow it.
func rule(action instances.Action) (task string, from []string) {
	switch action {
	case instances.Stop:
		return "powering-off", []string{instances.Active, instances.Broken}
	case instances.Start:
		return "powering-on", []string{instances.Stopped}
	case instances.Shelve:
		return "shelving", []string{instances.Active, instances.Stopped}
	case instances.Offload:
		return "shelving_offloading", []string{instances.Shelved}
	case instances.Unshelve:
		return "unshelving", []string{instances.Offloaded}
	case instances.Migrate:
		return "resize_migrating", []string{instances.Active, instances.Stopped}
	case instances.Confirm:
		return "", []string{instances.Resized}
	case instances.Evacuate:
		return "rebuilding", []string{instances.Active, instances.Stopped, instances.Broken}
	case instances.Reset, instances.Delete, instances.Attach, instances.Detach:
	}
	return "", nil
}

// Act implements [instances.Compute]. Like Nova, it accepts an evacuation during any task.
func (n *Nova) Act(ctx context.Context, id string, action instances.Action) error {
	defer n.enter()()
	return n.begin(ctx, n.guest(id), action)
}

// begin accepts or refuses an action as Nova's API does. [Nova.finish] carries it out once it is due.
func (n *Nova) begin(ctx context.Context, g *Guest, action instances.Action) error {
	task, allowedStates := rule(action)
	source := n.host(g.Host)
	switch {
	case ctx.Err() != nil:
		return ctx.Err()
	case action == instances.Reset:
		g.reset()
		return nil
	case !slices.Contains(allowedStates, g.State), g.Task != "" && action != instances.Evacuate:
		return fmt.Errorf("%w: %s in state %s, task %q", instances.ErrNotNow, action, g.State, g.Task)
	case action == instances.Confirm && g.source != nil && (g.action == action || !n.isUp(g.source)):
		return fmt.Errorf("%w: Instance has not been resized", instances.ErrRefused)
	case action == instances.Evacuate && n.isUp(source):
		return fmt.Errorf("%w: host %s is in use", instances.ErrRefused, g.Host)
	case action == instances.Evacuate:
		g.noteHarmfulEvacuation(source)
		g.evacuation = instances.Evacuation{ID: n.newID()}
	}

	g.Accepted = append(g.Accepted, action)
	g.abandonRequest()
	g.listRequest(string(action))

	due := n.nextStart().Add(n.Takes)
	g.worker = n.schedule(g, action)
	g.action = action
	g.Task = task
	g.due = due
	return nil
}

// noteHarmfulEvacuation records an evacuation that Nova accepts, although it may start a second guest or lose data.
func (g *Guest) noteHarmfulEvacuation(source *host) {
	isRepeated := g.action == instances.Evacuate
	hostIsAlive := source.died.IsZero()
	losesDisk := g.localDisk() && !g.disposable() && !g.Replicated
	if isRepeated || hostIsAlive || losesDisk {
		harm := fmt.Sprintf("evacuated during %q; live host: %t; local disk: %t", g.action, hostIsAlive, g.LocalDisk)
		g.Harm = append(g.Harm, harm)
	}
}

// schedule returns the host that does the work. It has no name if no host is left.
func (n *Nova) schedule(g *Guest, action instances.Action) *host {
	home := n.host(g.Host)
	if action == instances.Confirm && g.source != nil {
		return g.source
	}

	// A migration from a dead host never gets as far as a destination.
	migrates := action == instances.Migrate && home.died.IsZero()
	changesHost := action == instances.Evacuate || action == instances.Unshelve || migrates
	if !changesHost {
		return home
	}

	for _, h := range n.hosts {
		if h != home && n.isUp(h) {
			return h
		}
	}
	return &host{}
}

// finish carries out the guest's pending action, unless the test has arranged a failure.
func (n *Nova) finish(g *Guest) {
	action := g.action
	g.action = ""
	g.Task = ""
	if action == instances.Evacuate && n.disturb(g) {
		return
	}
	if n.failsOnHost(g, action) {
		return
	}

	switch action {
	case instances.Reset, instances.Delete, instances.Attach, instances.Detach:
	case instances.Stop:
		n.stop(g)
	case instances.Start:
		n.start(g)
	case instances.Confirm:
		n.confirm(g)
	case instances.Shelve, instances.Offload:
		n.shelve(g)
	case instances.Unshelve:
		n.unshelve(g)
	case instances.Migrate:
		n.migrate(g)
	case instances.Evacuate:
		n.evacuate(g)
	}
}

func (g *Guest) localDisk() bool {
	hasLocalRoot := g.LocalDisk && g.RootDevice != VolumeDevice
	return hasLocalRoot || g.Flavor.EphemeralGB > 0
}

func (g *Guest) disposable() bool {
	value := g.Metadata["lockstep:local_disk"]
	return value == "disposable" || value == "accept-blank"
}

func (n *Nova) reattach(g *Guest, to string) error {
	if err := n.reserve(g); err != nil {
		return err
	}
	return n.connect(g, to)
}

// reserve replaces each attachment by one without a connection. It neither repeats nor cleans up.
func (n *Nova) reserve(g *Guest) error {
	for _, volume := range g.Volumes {
		id := n.newID()
		err := n.commit(fsm.CreateAttachment{Attachment: fsm.Attachment{ID: id, VolumeID: volume, Instance: g.ID}})
		if err == nil && g.Uses[volume] != "" {
			err = n.commit(fsm.DeleteAttachments{VolumeID: volume, ID: g.Uses[volume]})
		}
		if err != nil && !errors.Is(err, fsm.ErrNotFound) {
			return err
		}
		g.Uses[volume] = id
	}
	return nil
}

// connect connects and completes each attachment on a host. Like Nova, it deletes an attachment that fails to complete.
func (n *Nova) connect(g *Guest, to string) error {
	if to == "" {
		return errors.New("no valid host")
	}
	for _, volume := range g.Volumes {
		if err := n.giveConnector(g, volume, to); err != nil {
			return err
		}
		g.Stored[volume] = g.Uses[volume]
		if err := n.complete(g, volume); err != nil {
			errDelete := n.commit(fsm.DeleteAttachments{VolumeID: volume, ID: g.Uses[volume]})
			return errors.Join(err, errDelete)
		}
	}
	return nil
}

func (n *Nova) giveConnector(g *Guest, volume, host string) error {
	return n.commit(fsm.UpdateAttachment{ID: g.Uses[volume], HostName: host, Mountpoint: VolumeDevice})
}

func (n *Nova) complete(g *Guest, volume string) error {
	return n.commit(fsm.UpdateAttachment{ID: g.Uses[volume], Complete: true})
}

// nextStart returns when a new action begins.
func (n *Nova) nextStart() time.Time {
	start := time.Now()
	for _, g := range n.guests {
		if n.Serial && g.due.After(start) {
			start = g.due
		}
	}
	return start
}
