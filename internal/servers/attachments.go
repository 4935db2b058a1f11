package servers

import (
	"context"
	"fmt"
	"slices"

	"github.com/lockstep-storage/lockstep/fsm"
)

// verify ends a server as followed if Nova itself names attachments that are complete and current.
func (w *work) verify(ctx context.Context, t *trip) error {
	used, err := w.Compute.Attachments(ctx, t.ID)
	if err != nil {
		return err
	}
	for _, volume := range w.disks(&t.server).ids {
		if a, ok := w.state.Attachment(used[volume]); !ok || !complete(a) || w.stale(a) {
			return fmt.Errorf("it does not use the current attachment of volume %s", volume)
		}
	}
	t.NewHost = t.server.Host
	t.end(fsm.ServerFollowed, "")
	return nil
}

// dropLeftovers ends the attachments that a failed move has left, because they block the next one.
// A running move has two as well. So the order counts: they are in the state, then the server is
// idle, and then Nova names another of them.
func (w *work) dropLeftovers(ctx context.Context, t *trip) (changed bool, err error) {
	if w.Target != "" || !w.disks(&t.server).doubled || slices.Contains(w.left, t.ID) {
		return false, nil
	}
	s, err := w.Compute.Server(ctx, t.ID)
	if err != nil {
		return false, err
	}
	if t.see(s); w.busy(t) {
		return true, nil
	}
	used, err := w.Compute.Attachments(ctx, t.ID)
	if err != nil {
		return false, err
	}
	for _, volume := range s.Volumes {
		for _, a := range besides(w.attachments(t.ID, volume), used[volume]) {
			if err := w.drop(ctx, a); err != nil {
				return false, fmt.Errorf("end leftover attachment %s: %w", a.ID, err)
			}
			changed = true
		}
	}
	return changed, nil
}

// besides returns the other attachments, if the used one is among them.
func besides(all []fsm.Attachment, used string) []fsm.Attachment {
	if i := slices.IndexFunc(all, func(a fsm.Attachment) bool { return a.ID == used }); i >= 0 {
		return slices.Delete(all, i, i+1)
	}
	return nil
}

func (w *work) drop(ctx context.Context, a fsm.Attachment) error {
	if v, _ := w.state.Volume(a.VolumeID); a.Connector != "" && w.Disconnect != nil {
		if err := w.Disconnect(ctx, clusterOf(&v), a); err != nil {
			return err
		}
	}
	return w.propose(ctx, fsm.DeleteAttachments{VolumeID: a.VolumeID, ID: a.ID})
}
