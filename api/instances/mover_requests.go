package instances

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/lockstep-storage/lockstep/fsm"
)

// Each move first reserves the server's volumes again, which only the statuses in-use and reserved allow. This file
// gets a volume out of the others:
//
//	detaching              back to in-use; the mover detaches it after the move, unless it was being swapped
//	attaching              to in-use, see [stepWorker.abandonedBeforeFailover]; the move replaces the attachment
//	extending, retyping,   a member repeats the operation at the new site, and the server waits for that
//	uploading, downloading
//	error_extending, ...   the server is blocked, see [planner.volumeStatusBlockers]

// DeletionFinisher is a [Compute] that can repeat an owner's deletion of a server.
type DeletionFinisher interface {
	// FinishDeletion deletes a server whose host is down, together with the volumes that its owner has marked
	// for that. Its errors are those of [Compute.Act].
	FinishDeletion(ctx context.Context, server string) error
}

// placementGrace is how long a move waits for a host to take a build or an unshelve.
const placementGrace = time.Minute

// replacesAttachments reports whether Nova reserves the server's volumes again for an action.
func (a Action) replacesAttachments() bool {
	return a == Evacuate || a == Migrate || a == Shelve || a == Offload
}

// readLateRequests reads what Nova has sent to the lost hosts since the list, which may have taken minutes.
// A prepared step has just done that.
func (w *stepWorker) readLateRequests(ctx context.Context) error {
	if w.task.Kind != fsm.StepMove || len(w.lostHostSet) == 0 || w.hosts.slow || w.prepared != nil {
		return nil
	}
	if err := w.hosts.refresh(ctx, w.reads()); err != nil {
		return err
	}
	w.forceDownLostHosts(ctx)
	if w.hosts.slow || w.readsSingly {
		return nil
	}
	return w.observeChanges(ctx)
}

// checkVolumeOperations returns an error while an operation on one of the server's volumes must delay an action.
// Nova would accept the action, and leave the server in ERROR.
func (w *stepWorker) checkVolumeOperations(t *trackedServer, action Action) error {
	if !action.replacesAttachments() {
		return nil
	}
	for _, id := range t.server.Volumes {
		if v, _ := w.state.Volume(id); showsOperation(&v) && !v.Nominal {
			return fmt.Errorf("volume %s is %s, and takes no attachment until that has ended", id, v.Status)
		}
	}
	return nil
}

// noteRequests records what the owner has asked for, before the intended action makes Nova forget it.
func (w *stepWorker) noteRequests(t *trackedServer) {
	t.addTasks(w.ownersTasks(t))
	if !t.intent.replacesAttachments() {
		return
	}

	own, shared := w.unfinishedDetachments(&t.server)
	if len(own) > 0 && w.isSwappingVolume(&t.server) {
		t.addTasks(taskSwapping)
		return
	}

	// Record the volumes to detach after the move. If the record cannot hold them, note only the task.
	detach := slices.Concat(strings.Fields(t.Detach), own)
	slices.Sort(detach)
	detach = slices.Compact(detach)
	if len(own) > 0 && w.canDetachLater(&candidate{detach: detach}) {
		t.Detach = strings.Join(detach, " ")
		own = nil
	}
	if len(own)+len(shared) > 0 {
		t.addTasks(taskDetaching)
	}
}

// maxTasks is how many tasks fit into [fsm.RunServer.Tasks].
const maxTasks = 8

// addTasks appends space-separated tasks to the record. The record keeps the newest maxTasks, each one once.
func (t *trackedServer) addTasks(tasks string) {
	added := strings.Fields(tasks)
	earlier := slices.DeleteFunc(strings.Fields(t.Tasks), func(task string) bool { return slices.Contains(added, task) })
	all := slices.Concat(earlier, added)
	if len(all) > maxTasks {
		all = all[len(all)-maxTasks:]
	}

	t.Tasks = strings.Join(all, " ")
	t.Running = runsAfter(t.Tasks, t.Running)
}

// ownersTasks returns the interrupted tasks that the server's owner has requested.
//
// Once a run has acted on a server, its task is normally the run's own. The exception is a request that the owner
// sends after the run has recorded an evacuation, while the next attempt waits for that evacuation, which was never sent.
func (w *stepWorker) ownersTasks(t *trackedServer) string {
	wasBeingEvacuated := t.lastAction() == Evacuate || t.lastAction() == Reset
	hasLateRequest := wasBeingEvacuated && t.server.Task != "" && !t.server.rebuilding()
	intentDropsTask := t.intent == Evacuate || !t.EvacuationIntended()
	losesLateRequest := hasLateRequest && intentDropsTask
	if touchedByRun(t) && !losesLateRequest {
		return ""
	}
	return w.interruptedTasks(&t.server, &fsm.RunServer{})
}

// judgeEndlessTask plans a server again if its task may belong to a lost host. Such a task never ends, and the
// mover would wait for it.
func (w *stepWorker) judgeEndlessTask(t *trackedServer) {
	s := &t.server
	if w.task.Kind != fsm.StepMove || s.Task == "" || touchedByRun(t) {
		return
	}
	if (s.rebuilding() && w.hostLost(s.Host)) || len(w.requestBlockers(&candidate{server: s})) > 0 {
		w.reassess(t)
	}
}

// callOffDetachments ends the detaches that would fail an action. The record must have been committed.
func (w *stepWorker) callOffDetachments(ctx context.Context, t *trackedServer, action Action) error {
	if !action.replacesAttachments() {
		return nil
	}
	own, shared := w.unfinishedDetachments(&t.server)
	for _, id := range slices.Concat(own, shared) {
		if err := w.propose(ctx, fsm.MoveAttaching{VolumeID: id, Step: fsm.StepRollDetaching}); err != nil {
			return fmt.Errorf("call off the detach of volume %s: %w", id, err)
		}
	}
	return nil
}
