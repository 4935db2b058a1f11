package client

import (
	"context"
	"net/http"
	"time"
)

// The types of this file are for the owners of instances. They name no cluster, host or store, and their texts are
// ready for a screen.

// OwnInstance tells an owner what a site loss would do to her instance.
type OwnInstance struct {
	ID      string `json:"id" see:"id"`
	Name    string `json:"name" see:"owner"`
	Project string `json:"project_id" see:"owner" owner:"project"`
	Verdict string `json:"verdict" see:"all" schema:"protection_verdict"`

	// DataAt is a time before which the other site has every write to all disks. It is zero if that is unknown.
	DataAt time.Time `json:"data_at,omitzero" see:"all"`

	Causes []OwnCause `json:"causes" see:"all"`
	Disks  []OwnDisk  `json:"disks" see:"all"`
}

// OwnCause is a reason why an instance is not protected, or why one of its disks cannot be used as usual.
type OwnCause struct {
	Code    string `json:"code" see:"all"`
	Message string `json:"message" see:"owner"`
	Remedy  string `json:"remedy" see:"owner"` // what the owner can do
}

// OwnDisk is a volume of an [OwnInstance], or a disk that Nova keeps for it.
type OwnDisk struct {
	ID        string    `json:"id" see:"owner"`
	Name      string    `json:"name" see:"owner"`
	Size      int64     `json:"size" see:"all"` // GiB
	Verdict   string    `json:"verdict" see:"all" schema:"protection_verdict"`
	DataAt    time.Time `json:"data_at,omitzero" see:"all"`    // as for the instance
	DrilledAt time.Time `json:"drilled_at,omitzero" see:"all"` // of the last drill that it has passed since the last switch
}

// OwnCopies has the copies of an owner's data, in the order of a [CopyList].
type OwnCopies struct {
	Project string    `json:"project_id" see:"owner" owner:"project"`
	Copies  []OwnCopy `json:"copies" see:"all"`
}

// OwnCopy is a [Copy] as its owner sees it.
type OwnCopy struct {
	Kind    CopyKind  `json:"kind" see:"all" schema:"copy_kind"`
	ID      string    `json:"id" see:"owner"`
	Name    string    `json:"name" see:"owner"`
	At      time.Time `json:"at,omitzero" see:"all"` // the moment of the data
	Disks   string    `json:"disks" see:"owner"`     // their names
	Sites   string    `json:"sites" see:"owner"`     // that are known to have it
	State   CopyState `json:"state" see:"all" schema:"copy_state"`
	End     string    `json:"end" see:"owner"`     // how long it stays
	Note    string    `json:"note" see:"owner"`    // what limits its use
	Command string    `json:"command" see:"owner"` // of openstack, which gets its data back; empty without one

	Actions []CopyAction `json:"actions" see:"all" schema:"copy_action"` // that the caller may take now
}

// TaskState says whether an [OwnTask] has ended.
type TaskState string

// The states of a task.
//
//openapi:enum task_state
const (
	TaskRunning TaskState = "running"
	TaskDone    TaskState = "done"
	TaskFailed  TaskState = "failed"
)

// OwnTask is the saving of a point, a restore, or the creation of a volume. It continues without its client.
type OwnTask struct {
	ID      string    `json:"id" see:"owner"`
	Project string    `json:"project_id" see:"owner" owner:"project"`
	State   TaskState `json:"state" see:"all" schema:"task_state"`
	Message string    `json:"message" see:"owner"` // the progress, or the outcome with a next step
}

// OwnTasks are those that a request has begun.
type OwnTasks struct {
	Tasks []OwnTask `json:"tasks" see:"all"`
}

// OwnSave asks for a saved point of all disks of an instance.
//
//openapi:request own_save
type OwnSave struct {
	Name         string `json:"name" request:"required,minLength=1"` // must not look like an ID, a time or a duration
	AllowPartial bool   `json:"allow_partial,omitempty"`             // leave out the disks that can have no point
}

// OwnRestore asks that the disks of a stopped instance return to a point.
//
//openapi:request own_restore
type OwnRestore struct {
	Point        string `json:"point" request:"required,minLength=1"` // a name, an ID, a time in UTC, or a duration ago
	AllowGap     bool   `json:"allow_gap,omitempty"`                  // accept a much older point for a time
	AllowPartial bool   `json:"allow_partial,omitempty"`              // leave the disks that the point lacks as they are
}

// OwnCopyRequest asks for a new volume from each disk of a point.
//
//openapi:request own_copy
type OwnCopyRequest struct {
	Point    string   `json:"point" request:"required,minLength=1"`  // as for a restore
	AllowGap bool     `json:"allow_gap,omitempty"`                   // likewise
	Disks    []string `json:"disks,omitempty" request:"maxItems=64"` // IDs or names; empty for all
}

// OwnDiscard gives up a saved point or kept writes.
//
//openapi:request own_discard
type OwnDiscard struct {
	Point string `json:"point" request:"required,minLength=1"` // a name or an ID
}

func ownPath(instance string) string { return "/v1/own/instances/" + segment(instance) }

// SavePoint requests a saved point, given the whole ID of an instance, a group or one of their volumes.
func (c *Client) SavePoint(ctx context.Context, instance string, save OwnSave) (OwnTasks, error) {
	return ask[OwnTasks](ctx, c, request{method: http.MethodPost, path: ownPath(instance) + "/points", body: save})
}

// OwnTask returns the present state of a task.
func (c *Client) OwnTask(ctx context.Context, instance, task string) (OwnTask, error) {
	return ask[OwnTask](ctx, c, request{method: http.MethodGet, path: ownPath(instance) + "/tasks/" + segment(task)})
}
