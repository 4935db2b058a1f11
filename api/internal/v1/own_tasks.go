package v1

import (
	"fmt"
	"net/http"
	"strings"

	"github.com/lockstep-storage/lockstep/api/client"
	"github.com/lockstep-storage/lockstep/api/internal/web"
	"github.com/lockstep-storage/lockstep/api/operator/copies"
	"github.com/lockstep-storage/lockstep/fsm"
	"github.com/lockstep-storage/lockstep/fsm/explain"
)

// A task has no record. Its ID is that of the request for a saved point, of a restore's kept writes, or of a new volume.

// showOwnTask answers GET /v1/own/instances/{id}/tasks/{task}.
func (h *Handlers) showOwnTask(x *web.Exchange, subject copySubject) error {
	task, err := h.ownTask(x, subject, x.Param("task"))
	if err != nil {
		return err
	}
	return x.JSON(http.StatusOK, task)
}

// answerTasks answers a request that has begun some tasks.
func (h *Handlers) answerTasks(x *web.Exchange, subject copySubject, ids ...string) error {
	var begun client.OwnTasks
	for _, id := range ids {
		task, err := h.ownTask(x, subject, id)
		if err != nil {
			return err
		}
		begun.Tasks = append(begun.Tasks, task)
	}
	return x.JSON(http.StatusAccepted, begun)
}

func (h *Handlers) ownTask(x *web.Exchange, subject copySubject, id string) (client.OwnTask, error) {
	task := client.OwnTask{ID: id, Project: subject.project}
	if v, exists := x.State.Volume(id); exists && x.Sees(v.ProjectID) && v.RescuedFrom != "" {
		task.State, task.Message = copyProgress(&v)
		return task, nil
	}

	for _, view := range ownPoints(x, subject).Histories {
		history := x.State.PointHistory(view.Cluster, view.Set)
		if r := history.Rollback; r != nil && r.KeepAs == id {
			task.State, task.Message = h.restoreProgress(x, subject, &history)
			return task, nil
		}
		for _, r := range view.Unsaved {
			if r.ID == id || strings.HasPrefix(r.ID, id+"-") {
				task.State, task.Message = saveProgress(r)
				return task, nil
			}
		}
		for _, p := range view.Points {
			if p.Name != "" && strings.HasPrefix(p.ID, id+"-") {
				task.State = client.TaskDone
				task.Message = fmt.Sprintf("Saved %s as %q, at %s.", explain.Count(len(p.Disks), "disk"), p.Name, explain.Clock(p.At))
				return task, nil
			}
		}
	}
	return task, notFound("task", id, fmt.Sprintf("the task %q is no longer known; to see what has become of it, type: %s list %s",
		web.Cut(id), pointCommand, subject.id))
}

func saveProgress(r client.PointSave) (client.TaskState, string) {
	if r.Failure == "" {
		return client.TaskRunning, fmt.Sprintf("Saving %q.", r.Name)
	}
	return client.TaskFailed, fmt.Sprintf("%q is %s.", r.Name, copies.SaveNote(r))
}

func copyProgress(v *fsm.Volume) (client.TaskState, string) {
	switch {
	case v.Status == fsm.StatusCreating:
		return client.TaskRunning, fmt.Sprintf("Creating the volume %s (%s) of %d GiB.", v.Name, v.ID, v.Size)
	case v.Uncreated || v.Status == fsm.StatusError:
		return client.TaskFailed, fmt.Sprintf("The volume %[1]s was not created; type 'openstack volume delete %[1]s', and try again.", v.ID)
	}
	return client.TaskDone, fmt.Sprintf("Created the volume %s (%s).", v.Name, v.ID)
}

// restoreProgress describes the last rollback of a history. It ends only when the owner can start her instance.
func (h *Handlers) restoreProgress(x *web.Exchange, subject copySubject, history *fsm.PointHistory) (client.TaskState, string) {
	r := history.Rollback
	switch {
	case len(r.Interrupted) > 0 || (r.IsOpen() && r.IsStuck()):
		return client.TaskFailed, "The restore cannot continue, and keeps the instance locked. Ask an operator."
	case r.IsOpen():
		return client.TaskRunning, fmt.Sprintf("Returning %s to %s.", explain.Count(len(r.Volumes), "disk"), explain.Clock(r.AsOf.Time()))
	case h.isLockedFor(x, history):
		return client.TaskRunning, "Waiting until the instance is unlocked."
	case r.Abandoned:
		return client.TaskFailed, "The restore was given up, so the disks may not match. Restore again, or ask an operator."
	case r.Problem != "":
		return client.TaskFailed, "The storage has refused the restore, and no disk has changed. Try again, or ask an operator."
	}

	kept := copies.ShortPointID(r.KeepAs)
	return client.TaskDone, fmt.Sprintf("The disks have returned to %s, and the instance can be started. Their former data is kept as %s; "+
		"to give that up, type: %s delete %s %[2]s", explain.Clock(r.AsOf.Time()), kept, pointCommand, subject.id)
}

// isLockedFor reports whether an instance may still have the lock of the last rollback of a history.
func (h *Handlers) isLockedFor(x *web.Exchange, history *fsm.PointHistory) bool {
	locks, err := h.locksOf(x, history)
	if err != nil {
		return true
	}
	isLocked, err := locks.AreFor(x.Context(), history.Rollback.KeepAs)
	return isLocked || err != nil
}
