package client

import (
	"context"
	"net/http"
	"time"
)

// VolumeReport is all that is known about the protection of one volume.
type VolumeReport struct {
	DiskReport

	Points []PointHistory `json:"points" see:"all"`
	Unread []UnreadPart   `json:"unread,omitempty" see:"all"`
}

// InstanceReport is all that is known about the protection of one instance.
type InstanceReport struct {
	InstanceSummary `owner:"embedded"`

	CheckAge string `json:"check_age,omitempty" see:"all" schema:"duration"` // as in [InstanceList]

	Disks         []DiskReport   `json:"disks" see:"all"`
	Points        []PointHistory `json:"points" see:"all"`
	TestInstances []DrillFinding `json:"test_instances" see:"all"` // that drills have booted from copies of its disks, newest first
	Unread        []UnreadPart   `json:"unread,omitempty" see:"all"`
}

// UnreadPart is a part of a report that is empty or incomplete, because it could not be read.
type UnreadPart struct {
	Part string `json:"part" see:"all"` // nova, disks, attachments, points, backups, drills, snapshots, lost_writes or deleted_volumes; later releases may add parts
	Why  string `json:"why" see:"censored"`
}

// Parts of a report.
const (
	PartNova        = "nova" // the names, hosts and statuses of instances
	PartDisks       = "disks"
	PartAttachments = "attachments"
	PartPoints      = "points"
	PartBackups     = "backups"
	PartDrills      = "drills"
	PartSnapshots   = "snapshots"
	PartLostWrites  = "lost_writes"
	PartDeleted     = "deleted_volumes"
)

// DiskReport describes a volume, or a disk that Nova keeps itself.
type DiskReport struct {
	VolumeProtection `owner:"embedded"`

	Site     string `json:"site" see:"all"`                 // where it is
	Instance string `json:"instance,omitempty" see:"owner"` // the ID of its owner, only for a disk of Nova

	Attachments []DiskAttachment `json:"attachments" see:"all"`
	Replicas    []Replica        `json:"replicas" see:"all"`
	Backups     []BackupSummary  `json:"backups" see:"all"` // the newest 50
	BackupCount int              `json:"backup_count" see:"all"`
	Drills      []DrillFinding   `json:"drills" see:"all"` // of the drills whose reports are whole, and of open faults; newest first
}

// DiskAttachment is an attachment in a [DiskReport].
type DiskAttachment struct {
	ID           string `json:"id" see:"id"`
	Instance     string `json:"instance" see:"owner"` // empty for another consumer
	InstanceName string `json:"instance_name" see:"owner"`
	Host         string `json:"host" see:"all"`
	Device       string `json:"device" see:"owner"`
	Status       string `json:"status" see:"all"`
	Site         string `json:"site" see:"all"`  // where its connection leads; empty without one
	Stale        bool   `json:"stale" see:"all"` // the volume has moved since
}

// Replica says how one site protects a volume. Its fields are those of [VolumeProtection], for that site alone.
//
//openapi:name replica_protection
type Replica struct {
	Site    string `json:"site" see:"all"`
	Verdict string `json:"verdict" see:"all" schema:"protection_verdict"`
	Cause   Cause  `json:"cause,omitzero" see:"all"`

	RecoveryPoint time.Time `json:"recovery_point,omitzero" see:"all"`
	Lag           string    `json:"lag,omitempty" see:"all" schema:"duration"`

	Verification      string    `json:"verification,omitempty" see:"owner" schema:"verification_result"`
	VerifiedAt        time.Time `json:"verified_at,omitzero" see:"all"`
	ChangesComparedAt time.Time `json:"changes_compared_at,omitzero" see:"all"`
}

// BackupSummary is a backup in a [DiskReport].
type BackupSummary struct {
	ID         string    `json:"id" see:"id"`
	Name       string    `json:"name" see:"owner"`
	Status     string    `json:"status" see:"all"`
	DataAt     time.Time `json:"data_at,omitzero" see:"all"`
	Store      string    `json:"store" see:"owner"`
	Schedule   string    `json:"schedule,omitempty" see:"owner"` // that has made it
	Restorable bool      `json:"restorable" see:"all"`
	OffSite    bool      `json:"off_site" see:"all"` // it would outlive the volume's site
	Problem    string    `json:"problem,omitempty" see:"owner"`
}

// DrillFinding is what one drill has found out about a volume, or about the test instance of an instance.
type DrillFinding struct {
	Naming

	Drill   string    `json:"drill" see:"owner"` // its id
	Site    string    `json:"site" see:"all"`
	At      time.Time `json:"at,omitzero" see:"all"` // of its request; zero if its report is gone
	Problem string    `json:"problem" see:"owner"`   // empty unless the volume or the test instance has failed

	Unchecked   bool `json:"unchecked,omitempty" see:"all"`    // nothing shows that the guest of the test instance has booted
	DrillFailed bool `json:"drill_failed,omitempty" see:"all"` // the drill as a whole
	Outdated    bool `json:"outdated,omitempty" see:"all"`     // it has tested a past recovery point, or a failover has happened since
}

// InstanceSummary is a row of an [InstanceList].
type InstanceSummary struct {
	ServerProtection `owner:"embedded"`

	Host      string `json:"host" see:"all"`
	Status    string `json:"status" see:"all"`     // in Nova; empty unless Nova has just told it
	DiskCount int    `json:"disk_count" see:"all"` // its volumes, and the disks of Nova that Lockstep has recorded
}

// InstanceList is a page of instances.
type InstanceList struct {
	Instances []InstanceSummary `json:"instances" see:"all"`
	Total     int               `json:"total" see:"all"`  // that the query selects
	Counts    ProtectionCount   `json:"counts" see:"all"` // of the query's cluster and project

	OwnOnly bool         `json:"own_only,omitempty" see:"all"` // the caller may list only the instances of its own project
	Unread  []UnreadPart `json:"unread,omitempty" see:"all"`

	// CheckAge is the age of the node's periodic check, which tells in a large cloud whether Nova could recover an
	// instance. It is empty in a small one, where each request asks.
	CheckAge string `json:"check_age,omitempty" see:"all" schema:"duration"`
}

// VolumeReport describes a volume, or a disk that Nova keeps itself.
func (c *Client) VolumeReport(ctx context.Context, id string) (VolumeReport, error) {
	return ask[VolumeReport](ctx, c, request{method: http.MethodGet, path: "/v1/protection/volumes/" + segment(id)})
}

// InstanceReport describes an instance. It waits only briefly for Nova.
func (c *Client) InstanceReport(ctx context.Context, id string) (InstanceReport, error) {
	return ask[InstanceReport](ctx, c, request{method: http.MethodGet, path: "/v1/protection/instances/" + segment(id)})
}

// Instances returns a page of instances, by risk or by name. The marker of the query is the number of rows before
// the page. It waits only briefly for Nova.
func (c *Client) Instances(ctx context.Context, q ProtectionQuery) (InstanceList, error) {
	return ask[InstanceList](ctx, c, request{method: http.MethodGet, path: "/v1/protection/instances", query: q.Values()})
}
