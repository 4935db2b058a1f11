package client

import (
	"context"
	"net/http"
	"time"
)

// CopyList has every copy of the data of an instance, a group or a volume.
type CopyList struct {
	Subject string `json:"subject" see:"all"` // its full ID
	Name    string `json:"name" see:"owner"`  // empty for an unnamed volume, or if Nova has not told it
	Project string `json:"project_id" see:"owner" owner:"project"`

	// Copies has at most 1000. Saved points, kept writes, lost writes and deleted volumes come first, and then the newest data.
	Copies []Copy `json:"copies" see:"all"`

	Total     int             `json:"total" see:"all"`
	Histories []HistoryStatus `json:"histories" see:"all"`
	Unread    []UnreadPart    `json:"unread,omitempty" see:"all"`
}

// Copy is a row of a [CopyList].
type Copy struct {
	Naming

	Kind  CopyKind    `json:"kind" see:"all" schema:"copy_kind"`
	ID    string      `json:"id" see:"owner"`             // of the point, snapshot or backup; otherwise of the volume
	Name  string      `json:"name,omitempty" see:"owner"` // of a saved point, a snapshot or a backup
	Disks []PointDisk `json:"disks" see:"all"`            // whose data it has
	At    time.Time   `json:"at,omitzero" see:"all"`      // the moment of the data; for lost writes, that of the failover
	Sites []string    `json:"sites" see:"all"`            // that are known to have it

	Cluster  string `json:"cluster,omitempty" see:"owner"`
	Set      string `json:"set,omitempty" see:"reference"`  // of a point or of kept writes, as in [PointHistory]
	Store    string `json:"store,omitempty" see:"owner"`    // of a backup
	Schedule string `json:"schedule,omitempty" see:"owner"` // that has made a backup

	End    CopyEnd   `json:"end" see:"all" schema:"copy_end"`
	EndsAt time.Time `json:"ends_at,omitzero" see:"all"` // only with the end expires

	State   CopyState    `json:"state" see:"all" schema:"copy_state"`
	Note    string       `json:"note,omitempty" see:"owner"`             // what limits its use
	Actions []CopyAction `json:"actions" see:"all" schema:"copy_action"` // that it allows now, whatever the caller's role
}

// CopyKind says what has made a [Copy].
type CopyKind string

// The kinds of a copy.
//
//openapi:enum copy_kind
const (
	CopyPoint         CopyKind = "point"
	CopySavedPoint    CopyKind = "saved_point" // one that somebody has asked for, under a name
	CopyKeptWrites    CopyKind = "kept_writes" // the data from before a return to a point
	CopyLostWrites    CopyKind = "lost_writes" // the volume as a former primary has it
	CopySnapshot      CopyKind = "snapshot"
	CopyBackup        CopyKind = "backup"
	CopyDeletedBackup CopyKind = "deleted_backup" // a scheduled backup that a user has deleted
	CopyDeletedVolume CopyKind = "deleted_volume" // a retained volume, or a retained disk of Nova
)

// CopyEnd says how long a [Copy] stays.
type CopyEnd string

// The ends of a copy.
//
//openapi:enum copy_end
const (
	EndExpires   CopyEnd = "expires"   // at about ends_at; the thinning of a history or a full pool may end it earlier
	EndHold      CopyEnd = "hold"      // it stays while the history is on hold
	EndReplaced  CopyEnd = "replaced"  // when newer points, or newer backups of its schedule, replace it
	EndDeleted   CopyEnd = "deleted"   // when a user deletes, discards or purges it
	EndReprotect CopyEnd = "reprotect" // when its site is reprotected, as in a failback
)

// CopyState says whether a [Copy] has usable data.
type CopyState string

// The states of a copy.
//
//openapi:enum copy_state
const (
	CopyUsable      CopyState = "usable"
	CopyBusy        CopyState = "busy"        // it is being created, restored or deleted
	CopyUnconfirmed CopyState = "unconfirmed" // only the driver knows whether these lost writes exist
	CopyUnusable    CopyState = "unusable"
)

// CopyAction is a way to get the data of a [Copy] back, or to give it up.
type CopyAction string

// The actions on a copy.
//
//openapi:enum copy_action
const (
	ActionRestorePoint    CopyAction = "restore_point"    // return the disks to it
	ActionCopyPoint       CopyAction = "copy_point"       // create volumes from it
	ActionDiscardKept     CopyAction = "discard_kept"     // also of a saved point
	ActionRescue          CopyAction = "rescue"           // create a volume from lost writes
	ActionRestoreSnapshot CopyAction = "restore_snapshot" // into a new volume
	ActionRestoreBackup   CopyAction = "restore_backup"   // into a new volume
	ActionUndeleteBackup  CopyAction = "undelete_backup"
	ActionUndeleteVolume  CopyAction = "undelete_volume"
)

// HistoryStatus says whether the subject of a [CopyList] gets older recovery points in a cluster.
type HistoryStatus struct {
	Cluster  string       `json:"cluster" see:"owner"`
	Set      string       `json:"set,omitempty" see:"reference"` // empty if the subject has no point there
	History  string       `json:"history" see:"all"`             // as in [PointPolicy]
	Gaps     []HistoryGap `json:"gaps,omitempty" see:"all"`      // oldest first
	Problem  string       `json:"problem,omitempty" see:"owner"` // why the last point has failed
	Rollback *Rollback    `json:"rollback,omitempty" see:"all"`  // the last one, unless it has succeeded
}

// Copies lists the copies of an instance, a group or a volume, given its ID, the start of that, or its name.
func (c *Client) Copies(ctx context.Context, subject string) (CopyList, error) {
	return ask[CopyList](ctx, c, request{method: http.MethodGet, path: "/v1/copies", query: given("subject", subject), needs: PointsTime})
}
