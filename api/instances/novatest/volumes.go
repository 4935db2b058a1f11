package novatest

import (
	"context"
	"fmt"
	"maps"
	"slices"

	"github.com/lockstep-storage/lockstep/api/instances"
	"github.com/lockstep-storage/lockstep/fsm"
)

// ChangeVolume implements [instances.VolumeChanger]. As in Nova, the server gets no task, an attachment is listed
// before it is complete, and a volume stays listed for a moment after its attachment has ended.
func (n *Nova) ChangeVolume(ctx context.Context, id string, action instances.Action, volume string) error {
	defer n.enter()()
	g := n.guest(id)
	switch {
	case ctx.Err() != nil:
		return ctx.Err()
	case g.Task != "" || len(g.steps) > 0 || !n.isUp(n.host(g.Host)):
		return fmt.Errorf("%w: %s during task %q on host %s", instances.ErrNotNow, action, g.Task, g.Host)
	case action == instances.Attach:
		return n.beginAttach(g, volume)
	}
	return n.beginDetach(g, volume)
}

func (n *Nova) beginAttach(g *Guest, volume string) error {
	listsVolume := func(other *Guest) bool {
		return other.State != instances.Deleted && slices.Contains(other.Volumes, volume)
	}
	if slices.ContainsFunc(n.guests, listsVolume) {
		return fmt.Errorf("%w: volume %s is already attached", instances.ErrRefused, volume)
	}
	id := n.newID()
	if err := n.commit(fsm.CreateAttachment{Attachment: fsm.Attachment{ID: id, VolumeID: volume, Instance: g.ID}}); err != nil {
		return fmt.Errorf("%w: %w", instances.ErrRefused, err)
	}
	g.Volumes = append(slices.Clone(g.Volumes), volume)
	g.Uses[volume] = id
	g.Stored[volume] = id
	g.Accepted = append(g.Accepted, instances.Attach)

	g.Request("attach_volume", "", func() {
		err := n.commit(fsm.UpdateAttachment{ID: id, HostName: g.Host, Mountpoint: VolumeDevice})
		if err == nil {
			err = n.commit(fsm.UpdateAttachment{ID: id, Complete: true})
		}
		if err != nil {
			_ = n.commit(fsm.DeleteAttachments{VolumeID: volume, ID: id}) // Nova only logs a failure
			g.unlist(volume)
		}
	})
	return nil
}

func (n *Nova) beginDetach(g *Guest, volume string) error {
	if !slices.Contains(g.Volumes, volume) {
		return fmt.Errorf("%w: volume %s is not attached", instances.ErrRefused, volume)
	}
	if err := n.commit(fsm.MoveAttaching{VolumeID: volume, Step: fsm.StepBeginDetaching}); err != nil {
		return fmt.Errorf("%w: %w", instances.ErrRefused, err)
	}
	g.Accepted = append(g.Accepted, instances.Detach)

	var err error
	endAttachment := func() { err = n.commit(fsm.DeleteAttachments{VolumeID: volume, ID: g.Uses[volume]}) }
	g.Request("detach_volume", "", endAttachment, func() {
		if err == nil {
			g.unlist(volume)
		}
	})
	return nil
}

func (g *Guest) unlist(volume string) {
	g.Volumes = slices.DeleteFunc(slices.Clone(g.Volumes), func(id string) bool { return id == volume })
	delete(g.Uses, volume)
	delete(g.Stored, volume)
}

// Database is a copy of what Nova knows about its servers.
type Database struct{ guests []Guest }

// CopyDatabase returns the present state of a replica of Nova's database.
func (n *Nova) CopyDatabase() Database {
	defer n.enter()()
	var db Database
	for _, g := range n.guests {
		db.guests = append(db.guests, g.stored())
	}
	return db
}

// RestoreDatabase makes Nova forget all that has happened to its servers since a copy, and all requests under way.
// The volume service forgets nothing.
func (n *Nova) RestoreDatabase(db Database) {
	defer n.enter()()
	n.guests = nil
	for _, g := range db.guests {
		n.guests = append(n.guests, new(g.stored()))
	}
}

// stored returns the part of a guest that Nova's database has.
func (g *Guest) stored() Guest {
	s := g.Server
	s.Volumes = slices.Clone(s.Volumes)
	s.Metadata = maps.Clone(s.Metadata)
	return Guest{
		Server: s, Uses: maps.Clone(g.Uses), Stored: maps.Clone(g.Stored), Pin: g.Pin, Port: g.Port, Replicated: g.Replicated,
		requests: slices.Clone(g.requests), evacuation: g.evacuation, lastMove: g.lastMove,
	}
}
