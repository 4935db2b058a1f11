package instances

import (
	"context"
	"fmt"
	"slices"

	"github.com/lockstep-storage/lockstep/fsm"
)

// Nova detaches no volume while the server's host is down, and attaches none elsewhere while the server
// still lists it. Without a rebuild, only the deletion of the server releases its volumes.

// deleteInstance is the value of localDiskKey that consents to that deletion if the server's host is lost.
const deleteInstance = "delete-instance"

// Deleter is a [Compute] that can release the volumes of a server on a lost host.
type Deleter interface {
	// DeleteKeepingVolumes deletes a server and none of its volumes. Its errors are those of [Compute.Act].
	DeleteKeepingVolumes(ctx context.Context, server string) error
}

// Deletes reports whether the server would be deleted to release its volumes. The outlook is then [Left],
// and the only loss says so.
func (v Verdict) Deletes() bool { return v.Way == string(Delete) }

// shouldDelete reports whether a server is deleted instead of recovered.
func (p *planner) shouldDelete(c *candidate) bool {
	_, canDelete := p.nova.(Deleter)
	consents := c.server.Metadata[localDiskKey] == deleteInstance
	hasReplicas := c.replicas.switched && p.replicaProblem(c) == nil
	cannotEvacuate := (c.hasLocalDisk(c.server) && !hasReplicas) || p.hasTPM(c)
	return canDelete && consents && cannotEvacuate && p.hostLost(c.Host)
}

// planDeletion completes the verdict of a server that [planner.shouldDelete]. It needs no host and no key.
func (p *planner) planDeletion(c *candidate) {
	c.method = Delete
	c.Obstacles = slices.Clone(c.diskBlockers)
	if c.server.Locked {
		c.Obstacles = append(c.Obstacles, lockedBlocker(c.server))
	}
	if p.hosts.alive[c.Host] {
		c.Obstacles = append(c.Obstacles, p.hostAliveBlocker(c.Host))
	}
	if len(c.Obstacles) > 0 {
		c.Outlook = Blocked
		return
	}
	c.Outlook = Left
	c.Way = string(Delete)
	c.Losses = []Note{{"deleted", "the instance is deleted if its host is lost, and its volumes are released, " +
		"because it has " + localDiskKey + "=" + deleteInstance}}
}

// finishDeleted ends a server that Nova no longer has.
func (w *stepWorker) finishDeleted(ctx context.Context, t *trackedServer) error {
	if t.forgottenProblem != "" {
		t.finish(fsm.ServerBlocked, t.forgottenProblem)
		return nil
	}
	t.Way = fsm.WayDelete
	if t.lastAction() != Delete && !w.hostLost(t.Host) {
		t.finish(fsm.ServerLeft, "the instance was deleted")
		return nil
	}

	// Nova deletes a server even if it fails to delete the attachments, as it does while the gates are closed.
	for _, listed := range w.currentAttachments()[t.ID] {
		a, exists := w.Log.Applied().Attachment(listed.ID)
		if !exists {
			continue
		}
		if err := w.deleteAttachment(ctx, a); err != nil {
			return fmt.Errorf("release volume %s: %w", a.VolumeID, err)
		}
	}
	t.finish(fsm.ServerLeft, "the instance was deleted, and its volumes are released")
	return nil
}
