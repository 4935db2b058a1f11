package client

import (
	"context"
	"net/http"
	"time"
)

// VolumeReport is all that is known about the protection of one volume.
type VolumeReport struct {
	DiskReport

	Points []PointHistory `json:"points"`
	Unread []UnreadPart   `json:"unread,omitempty"`
}

// InstanceReport is all that is known about the protection of one instance.
type InstanceReport struct {
	InstanceSummary

	CheckAge string `json:"check_age,omitempty" schema:"duration"` // as in [InstanceList]

	Disks         []DiskReport   `json:"disks"`
	Points        []PointHistory `json:"points"`
	TestInstances []DrillFinding `json:"test_instances"` // that drills have booted from copies of its disks, newest first
	Unread        []UnreadPart   `json:"unread,omitempty"`
}

// UnreadPart is a part of a report that is empty or incomplete, because it could not be read.
type UnreadPart struct {
	Part string `json:"part"` // nova, disks, attachments, points, backups or drills; later releases may add parts
	Why  string `json:"why"`
}

// Parts of a report.
const (
	PartNova        = "nova" // the names, hosts and statuses of instances
	PartDisks       = "disks"
	PartAttachments = "attachments"
	PartPoints      = "points"
	PartBackups     = "backups"
	PartDrills      = "drills"
)

// DiskReport describes a volume, or a disk that Nova keeps itself.
type DiskReport struct {
	VolumeProtection

	Site     string `json:"site"`               // where it is
	Instance string `json:"instance,omitempty"` // the ID of its owner, only for a disk of Nova

	Attachments []DiskAttachment `json:"attachments"`
	Replicas    []Replica        `json:"replicas"`
	Backups     []BackupSummary  `json:"backups"` // the newest 50
	BackupCount int              `json:"backup_count"`
	Drills      []DrillFinding   `json:"drills"` // of the drills whose reports are whole, and of open faults; newest first
}

// DiskAttachment is an attachment in a [DiskReport].
type DiskAttachment struct {
	ID           string `json:"id"`
	Instance     string `json:"instance"` // empty for another consumer
	InstanceName string `json:"instance_name"`
	Host         string `json:"host"`
	Device       string `json:"device"`
	Status       string `json:"status"`
	Site         string `json:"site"`  // where its connection leads; empty without one
	Stale        bool   `json:"stale"` // the volume has moved since
}

// Replica says how one site protects a volume. Its fields are those of [VolumeProtection], for that site alone.
//
//openapi:name replica_protection
type Replica struct {
	Site    string `json:"site"`
	Verdict string `json:"verdict" schema:"protection_verdict"`
	Cause   Cause  `json:"cause,omitzero"`

	RecoveryPoint time.Time `json:"recovery_point,omitzero"`
	Lag           string    `json:"lag,omitempty" schema:"duration"`

	Verification      string    `json:"verification,omitempty" schema:"verification_result"`
	VerifiedAt        time.Time `json:"verified_at,omitzero"`
	ChangesComparedAt time.Time `json:"changes_compared_at,omitzero"`
}

// BackupSummary is a backup in a [DiskReport].
type BackupSummary struct {
	ID         string    `json:"id"`
	Name       string    `json:"name"`
	Status     string    `json:"status"`
	DataAt     time.Time `json:"data_at,omitzero"`
	Store      string    `json:"store"`
	Schedule   string    `json:"schedule,omitempty"` // that has made it
	Restorable bool      `json:"restorable"`
	OffSite    bool      `json:"off_site"` // it would outlive the volume's site
	Problem    string    `json:"problem,omitempty"`
}

// DrillFinding is what one drill has found out about a volume, or about the test instance of an instance.
type DrillFinding struct {
	Naming

	Drill   string    `json:"drill"` // its id
	Site    string    `json:"site"`
	At      time.Time `json:"at,omitzero"` // of its request; zero if its report is gone
	Problem string    `json:"problem"`     // empty unless the volume or the test instance has failed

	Unchecked   bool `json:"unchecked,omitempty"`    // nothing shows that the guest of the test instance has booted
	DrillFailed bool `json:"drill_failed,omitempty"` // the drill as a whole
	Outdated    bool `json:"outdated,omitempty"`     // it has tested a past recovery point, or a failover has happened since
}

// InstanceSummary is a row of an [InstanceList].
type InstanceSummary struct {
	ServerProtection

	Host      string `json:"host"`
	Status    string `json:"status"`     // in Nova; empty unless Nova has just told it
	DiskCount int    `json:"disk_count"` // its volumes, and the disks of Nova that Lockstep has recorded
}

// InstanceList is a page of instances.
type InstanceList struct {
	Instances []InstanceSummary `json:"instances"`
	Total     int               `json:"total"`  // that the query selects
	Counts    ProtectionCount   `json:"counts"` // of the query's cluster and project

	OwnOnly bool         `json:"own_only,omitempty"` // the caller may list only the instances of its own project
	Unread  []UnreadPart `json:"unread,omitempty"`

	// CheckAge is the age of the node's periodic check, which tells in a large cloud whether Nova could recover an
	// instance. It is empty in a small one, where each request asks.
	CheckAge string `json:"check_age,omitempty" schema:"duration"`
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
