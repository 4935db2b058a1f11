package evidence

import (
	"fmt"
	"slices"
	"time"
)

// TaskKind is a kind of work that slowness must not fail.
type TaskKind string

// The tasks of each slow round.
const (
	FindLeader     TaskKind = "find a leader"
	CreateVolume   TaskKind = "create a volume"
	CreateSnapshot TaskKind = "create a snapshot"
	FailOver       TaskKind = "fail over"
)

// TaskWithin is how long a task may take. A failover needs a lease's grace and about ten commits,
// and a commit can wait for four syncs of 3 s. Each stall may add an election of over a minute.
const TaskWithin = 8 * time.Minute

// SlowDisk is the kind of the fault that delays syncs.
const SlowDisk = "slow-disk"

// Task is work that was followed to its end, with the default timing and under faults within the
// promised bounds.
type Task struct {
	Round int      `json:"round"` // from 1
	Kind  TaskKind `json:"kind"`
	Begin int64    `json:"begin"`
	End   int64    `json:"end"`
	Error string   `json:"error,omitempty"`
}

// Took returns the duration of the task.
func (t Task) Took() time.Duration { return time.Duration(t.End - t.Begin) }

// checkProgress checks that each slow round has done all its tasks in time, and has had its faults.
func (e *Evidence) checkProgress(found *Verdict) {
	const check = "progress"
	for i, t := range e.Tasks {
		where := fmt.Sprintf("tasks.json: task %d", i+1)
		switch {
		case t.Error != "":
			found.add(check, where, "could not %s in slow round %d: %s", t.Kind, t.Round, t.Error)
		case t.Took() > TaskWithin:
			found.add(check, where, "took %v to %s in slow round %d, want at most %v", t.Took(), t.Kind, t.Round, TaskWithin)
		case !slices.ContainsFunc(e.Faults, t.suffered):
			found.add(check, where, "no disk was slow while slow round %d tried to %s", t.Round, t.Kind)
		}
	}
	for round := 1; round <= e.Run.Slow; round++ {
		for _, kind := range []TaskKind{FindLeader, CreateVolume, CreateSnapshot, FailOver} {
			if !slices.ContainsFunc(e.Tasks, func(t Task) bool { return t.Round == round && t.Kind == kind }) {
				found.add(check, "tasks.json", "slow round %d did not try to %s", round, kind)
			}
		}
	}
}

// suffered reports whether a fault slowed a disk during the task. Of the round's faults, only that
// one depends on the machine.
func (t Task) suffered(f Fault) bool {
	return f.Kind == SlowDisk && f.Note == "" && f.Begin < t.End && t.Begin < f.End
}
