package instances

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/lockstep-storage/lockstep/fsm"
)

// This file repairs the differences that planner_log.go finds. Once a server is on a live host, the mover stops it,
// changes one volume at a time, and starts it, so that the guest's last boot sees the right volumes. A successor
// finds the remaining work in the log: an old attachment stays until Nova uses a new one, and
// [fsm.RunServer.Detach] has the volumes to detach.

// VolumeChanger is a [Compute] that can change the volumes of a server on a live host.
type VolumeChanger interface {
	// ChangeVolume begins [Attach] or [Detach]. Its errors are those of [Compute.Act].
	ChangeVolume(ctx context.Context, server string, action Action, volume string) error
}

// maxVolumeTries is how often Nova may accept the change of one volume without effect.
const maxVolumeTries = maxTries - 1

// changesVolume reports whether an action goes through a [VolumeChanger].
func (a Action) changesVolume() bool { return a == Attach || a == Detach }

// differsFromLog reports whether the volumes of a reconnected server still need a change, or an operator.
func (w *stepWorker) differsFromLog(t *trackedServer) bool {
	c := w.assessServer(&t.server, t.RunServer)
	return c.needsVolumeChange() || hasNote(c.Obstacles, codeNovaOutdated)
}

// noteForeignVolume names a volume that a recovered server may be missing.
func (w *stepWorker) noteForeignVolume(t *trackedServer) {
	note := w.foreignVolumeNote(&t.server, t.RunServer)
	if note == "" {
		return
	}
	if t.Problem != "" {
		note = t.Problem + "; " + note
	}
	t.finish(fsm.ServerFollowed, note)
}

func (w *stepWorker) foreignVolumeNote(s *Server, record fsm.RunServer) string {
	if record.State != fsm.ServerFollowed {
		return ""
	}
	c := w.assessServer(s, record)
	if a, isUnused := w.unusedAttachment(c); isUnused {
		return "the instance was recovered without volume " + a.VolumeID + ", whose attachment Nova does not know: " +
			deleteAttachmentsAdvice(a) + ", and if it needs that volume, `openstack server add volume " + s.ID + " " + a.VolumeID + "`"
	}
	if c.foreign == "" {
		return ""
	}
	return "the instance was recovered without volume " + c.foreign + " of another project, which Nova " +
		"does not list for it: if it needs that volume, run `openstack server add volume " + s.ID + " " + c.foreign + "`"
}

// nextVolumeChange returns the next change for a stopped server, and notes its volume.
func (w *stepWorker) nextVolumeChange(t *trackedServer) Action {
	c := w.assessServer(&t.server, t.RunServer)
	t.Detach = strings.Join(c.detach, " ")
	action := Detach
	volumes := c.detach
	switch {
	case hasNote(c.Obstacles, codeNovaOutdated):
		t.finish(fsm.ServerBlocked, c.Obstacles[0].Message)
		return noAction
	case len(volumes) == 0:
		action = Attach
		volumes = c.attach
	}

	// Each volume has its own tries.
	if t.changingVolume != volumes[0] {
		t.changingVolume = volumes[0]
		t.tries[action] = 0
	}
	if t.tries[action] >= maxVolumeTries {
		w.blockVolumeChange(t, action, "Nova has accepted the request, and then failed: see `openstack server event list "+t.ID+"`")
		return noAction
	}
	return action
}

// changeVolume sends [Attach] or [Detach]. A refusal blocks the server.
func (w *stepWorker) changeVolume(ctx context.Context, t *trackedServer, action Action) error {
	changer, ok := w.Compute.(VolumeChanger)
	if !ok {
		return fmt.Errorf("%w: %w", ErrRefused, errors.ErrUnsupported)
	}
	err := w.await(func() error { return changer.ChangeVolume(ctx, t.ID, action, t.changingVolume) })
	if errors.Is(err, ErrRefused) {
		w.blockVolumeChange(t, action, fmt.Sprintf("%.300v", err))
		return nil
	}
	return err
}

// blockVolumeChange leaves a server off, because its guest would run with the wrong volumes.
func (w *stepWorker) blockVolumeChange(t *trackedServer, action Action, cause string) {
	volume := t.changingVolume
	problem := "volume " + volume + " was detached, but Nova still lists it for the instance: " + cause +
		"; run `openstack server remove volume " + t.ID + " " + volume + "`, and retry"
	if old := w.attachments(t.ID, volume); action == Attach && len(old) > 0 {
		problem = unlistedVolumeProblem(old[0], cause+"; "+addVolumeAdvice(t.ID, volume))
	}
	t.finish(fsm.ServerBlocked, "the instance stays off: "+problem)
}

// awaitsVolumeChange reports whether Nova still attaches or detaches a volume. No task of the server shows that.
func (w *stepWorker) awaitsVolumeChange(ctx context.Context, t *trackedServer) (bool, error) {
	if !t.lastAction().changesVolume() || w.hostLost(t.server.Host) {
		return false, nil
	}
	if err := w.reloadServer(ctx, t); err != nil { // the lists of changed servers miss it too
		return false, err
	}

	// A volume is changing while it is being detached, or has no current attachment yet.
	isChanging := func(volume string) bool {
		v, exists := w.state.Volume(volume)
		isCurrent := func(a fsm.Attachment) bool { return isAttached(a) && !w.isStale(a) }
		return exists && (v.Status == fsm.StatusDetaching || !slices.ContainsFunc(w.attachments(t.ID, volume), isCurrent))
	}
	if slices.ContainsFunc(t.server.Volumes, isChanging) {
		return true, nil
	}

	// The detachment of a shared volume may not show in its status.
	stillListed := t.lastAction() == Detach && slices.Contains(t.server.Volumes, t.changingVolume)
	if stillListed && time.Since(t.requestedAt) < requestTimeout {
		return true, nil
	}
	t.Detach = strings.Join(w.assessServer(&t.server, t.RunServer).detach, " ")
	return false, nil
}

// trackForgottenServers blocks the servers that Nova has never heard of, so that the run names them.
func (w *stepWorker) trackForgottenServers(ctx context.Context) {
	if w.task.Kind != fsm.StepMove {
		return
	}
	forgotten := w.findForgottenServers(ctx, w.deleted)
	for _, s := range w.deleted {
		found, isForgotten := forgotten[s.ID]
		t := w.byID[s.ID]
		wasKnown := t != nil && touchedByRun(t) // a mere record may come from an inventory that is newer than Nova
		if !isForgotten || wasKnown {
			continue
		}
		if t == nil {
			t = w.trackServer(s)
			t.RunServer = found.record
			t.State = fsm.ServerWaiting
		}
		t.forgottenProblem = found.problem
	}
}
