package instances

import (
	"cmp"
	"context"
	"fmt"
	"slices"

	"github.com/lockstep-storage/lockstep/fsm"
)

// verifyAttachments ends a server as followed if Nova itself names attachments that are complete and current.
func (w *stepWorker) verifyAttachments(ctx context.Context, t *trackedServer) error {
	used, err := w.reads().Attachments(ctx, t.ID)
	if err != nil {
		return err
	}
	for _, volume := range t.server.Volumes {
		if v, _ := w.state.Volume(volume); w.routes[v.ClusterName()] == nil {
			continue
		}
		if a, ok := w.state.Attachment(used[volume]); !ok || !isAttached(a) || w.isStale(a) {
			return fmt.Errorf("the instance does not use the current attachment of volume %s", volume)
		}
	}
	if t.EvacuationIntended() && w.hostLost(t.Host) {
		t.Way = fsm.WayEvacuate // a later verdict has seen only its new host
	}
	t.NewHost = t.server.Host
	w.clearHost(t.NewHost)
	t.finish(fsm.ServerFollowed, cmp.Or(remainingWork(&t.RunServer), w.failingHostNote(t)))
	return nil
}

// repairAttachments repairs the attachments that a failed move has left, because they block the next
// move. It reports whether the attachments or the server have changed.
//
// The attachments of a running move look the same, so the order of the three checks matters.
func (w *stepWorker) repairAttachments(ctx context.Context, t *trackedServer) (changed bool, err error) {
	beforeSwitch := w.Target != ""
	if beforeSwitch || slices.Contains(w.leaveIDs, t.ID) || len(w.liveMigrationBlockers(&t.server)) > 0 {
		return false, nil
	}

	// First, the state must show a leftover.
	needsRepair := func(volume string) bool {
		attachments := w.attachments(t.ID, volume)
		return len(attachments) > 1 || w.halfConnected(t, attachments) || w.attachmentMissing(t, volume) ||
			w.abandonedBeforeFailover(attachments)
	}
	if !slices.ContainsFunc(t.server.Volumes, needsRepair) {
		return false, nil
	}

	// Second, the server must be idle after that.
	if err := w.reloadServer(ctx, t); err != nil {
		return false, err
	}
	if w.novaIsBusy(t) {
		return true, nil
	}

	// Third, Nova names the attachments that it uses.
	used, err := w.reads().Attachments(ctx, t.ID)
	if err != nil {
		return false, err
	}
	for _, volume := range t.server.Volumes {
		repaired, err := w.repairVolume(ctx, t, volume, used[volume])
		if err != nil {
			return false, fmt.Errorf("repair the attachments of volume %s: %w", volume, err)
		}
		changed = changed || repaired
	}
	return changed, nil
}

// repairVolume makes at most one change to the attachments between a server and a volume, and
// reports whether it did. UsedID is the attachment that Nova uses.
func (w *stepWorker) repairVolume(ctx context.Context, t *trackedServer, volume, usedID string) (bool, error) {
	if usedID != "" && w.attachmentMissing(t, volume) {
		reservation := fsm.Attachment{ID: usedID, VolumeID: volume, Instance: t.ID}
		return true, w.propose(ctx, fsm.CreateAttachment{Attachment: reservation})
	}

	attachments := w.attachments(t.ID, volume)
	used := slices.IndexFunc(attachments, func(a fsm.Attachment) bool { return a.ID == usedID })
	switch {
	case used < 0: // Nova and the state disagree, so no attachment is known to be a leftover
	case len(attachments) > 1:
		unused := slices.Delete(attachments, used, used+1)
		return true, w.deleteAttachment(ctx, unused[0])
	case w.abandonedBeforeFailover(attachments):
		return true, w.propose(ctx, fsm.UpdateAttachment{ID: usedID, Complete: true})
	case w.halfConnected(t, attachments):
		return true, w.deleteAttachment(ctx, attachments[0])
	}
	return false, nil
}

// stoppedMidMove reports whether a run has left a server without a guest, in the middle of its move.
func (w *stepWorker) stoppedMidMove(t *trackedServer) bool {
	switch t.server.State {
	case Stopped:
		return t.lastAction() == Stop || t.hasOldConnections
	case Offloaded:
		return t.lastAction() == Unshelve
	case Broken:
		return (t.lastAction() == Evacuate || t.lastAction() == Reset) && w.hostLost(t.server.Host)
	}
	return false
}

// halfConnected reports whether Nova has failed before os-complete. The volume then takes no new
// attachment. To complete this one would be wrong: Nova may not have stored its connection.
func (w *stepWorker) halfConnected(t *trackedServer, attachments []fsm.Attachment) bool {
	incomplete := len(attachments) == 1 && attachments[0].Status == fsm.AttachAttaching
	return incomplete && w.stoppedMidMove(t) && t.server.State != Offloaded
}

// abandonedBeforeFailover reports whether an incomplete attachment leads to the former primary. Nova would destroy
// the guest, and then fail to replace it. It is safe to complete, because it stays stale.
func (w *stepWorker) abandonedBeforeFailover(attachments []fsm.Attachment) bool {
	if len(attachments) != 1 || attachments[0].Status != fsm.AttachAttaching || !w.isStale(attachments[0]) {
		return false
	}
	v, _ := w.state.Volume(attachments[0].VolumeID)
	_, stays := w.failoverEffect(&v)
	return !stays && v.Blocked == 0 && !v.Partial
}

// attachmentMissing reports whether a server has lost its attachment. Nova deletes it if os-complete
// fails, and still needs its id to unshelve.
func (w *stepWorker) attachmentMissing(t *trackedServer, volume string) bool {
	v, ok := w.state.Volume(volume)
	return ok && w.stoppedMidMove(t) && v.ProjectID == t.server.Project && len(w.attachments(t.ID, volume)) == 0
}

func (w *stepWorker) deleteAttachment(ctx context.Context, a fsm.Attachment) error {
	if v, _ := w.state.Volume(a.VolumeID); a.Connector != "" && w.Disconnect != nil {
		if err := w.await(func() error { return w.Disconnect(ctx, v.ClusterName(), a) }); err != nil {
			return err
		}
	}
	return w.propose(ctx, fsm.DeleteAttachments{VolumeID: a.VolumeID, ID: a.ID})
}
