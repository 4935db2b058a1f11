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
	for _, volume := range t.server.Volumes {
		if v, _ := w.state.Volume(volume); w.routes[clusterOf(&v)] == nil {
			continue
		}
		if a, ok := w.state.Attachment(used[volume]); !ok || !complete(a) || w.stale(a) {
			return fmt.Errorf("it does not use the current attachment of volume %s", volume)
		}
	}
	if t.evacuated() && w.lost(t.Host) {
		t.Way = fsm.WayEvacuate // a later verdict has seen only its new host
	}
	t.NewHost = t.server.Host
	t.end(fsm.ServerFollowed, "")
	return nil
}

// tidy repairs the attachments that a failed move has left, because they block the next one. Those
// of a running move look the same. So the order counts: they are in the state, then the server is
// idle, and then Nova names those that it uses.
func (w *work) tidy(ctx context.Context, t *trip) (changed bool, err error) {
	untidy := func(volume string) bool {
		held := w.attachments(t.ID, volume)
		return len(held) > 1 || w.halfConnected(t, held) || w.unreserved(t, volume)
	}
	if w.Target != "" || slices.Contains(w.left, t.ID) || !slices.ContainsFunc(t.server.Volumes, untidy) {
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
		did, err := w.repair(ctx, t, volume, used[volume])
		if err != nil {
			return false, fmt.Errorf("repair the attachments of volume %s: %w", volume, err)
		}
		changed = changed || did
	}
	return changed, nil
}

// repair makes at most one change to the attachments between a server and a volume.
func (w *work) repair(ctx context.Context, t *trip, volume, used string) (changed bool, err error) {
	held := w.attachments(t.ID, volume)
	switch i := slices.IndexFunc(held, func(a fsm.Attachment) bool { return a.ID == used }); {
	case used != "" && w.unreserved(t, volume):
		return true, w.propose(ctx, fsm.CreateAttachment{Attachment: fsm.Attachment{ID: used, VolumeID: volume, Instance: t.ID}})
	case i < 0:
	case len(held) > 1:
		return true, w.drop(ctx, slices.Delete(held, i, i+1)[0])
	case w.halfConnected(t, held):
		return true, w.drop(ctx, held[0])
	}
	return false, nil
}

// off reports whether a run has left a server without a guest, in the middle of its way.
func (w *work) off(t *trip) bool {
	s, sent := &t.server, Action(t.Sent)
	return s.State == Stopped && sent == Stop || s.State == Offloaded && sent == Unshelve || s.State == Broken && sent == Evacuate && w.lost(s.Host)
}

// halfConnected reports whether Nova has failed before os-complete. The volume then takes no new
// attachment. To complete this one would be wrong: Nova may not have stored its connection.
func (w *work) halfConnected(t *trip, held []fsm.Attachment) bool {
	return w.off(t) && t.server.State != Offloaded && len(held) == 1 && held[0].Status == fsm.AttachAttaching
}

// unreserved reports whether a server has lost its attachment. Nova deletes it if os-complete
// fails, and still needs its id to unshelve.
func (w *work) unreserved(t *trip, volume string) bool {
	v, ok := w.state.Volume(volume)
	return ok && w.off(t) && v.ProjectID == t.server.Project && len(w.attachments(t.ID, volume)) == 0
}

func (w *work) drop(ctx context.Context, a fsm.Attachment) error {
	if v, _ := w.state.Volume(a.VolumeID); a.Connector != "" && w.Disconnect != nil {
		if err := w.Disconnect(ctx, clusterOf(&v), a); err != nil {
			return err
		}
	}
	return w.propose(ctx, fsm.DeleteAttachments{VolumeID: a.VolumeID, ID: a.ID})
}
