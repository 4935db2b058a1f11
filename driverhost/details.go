package driverhost

import (
	"encoding/json"
	"time"
)

// Details are the rest of the record of a volume or a snapshot, which drivers that were written
// for Cinder read.
type Details struct {
	ProjectID   string
	UserID      string
	Description string
	CreatedAt   time.Time
	UpdatedAt   time.Time         // zero if never
	Status      string            // as users see it during the call, such as "extending"
	Metadata    map[string]string // only of a snapshot

	// Only volumes have the following fields.

	ReplicationStatus         string // such as "enabled" or "failed-over"; empty until it is created
	ReplicationExtendedStatus string // last value that the driver reported, like the next two
	ProviderAuth              string
	ProviderData              string
	AdminMetadata             map[string]string
	Bootable                  bool
	SnapshotID                string       // of which it is a copy
	SourceVolumeID            string       // of which it is a copy
	Attachments               []Attachment // TerminateConnection includes the one that ends
	Group                     *Group       // nil unless it is in a group that the storage keeps
}

// Attachment is the use of a volume by one server.
type Attachment struct {
	ID         string
	Instance   string // UUID of the server
	Host       string // on which the server runs
	Status     string // reserved, attaching or attached
	Mode       string // rw or ro; empty if the client named none
	Mountpoint string
	Connector  json.RawMessage // empty until the client has given one
	Info       json.RawMessage // as an [Exporter] has answered; may be empty
	CreatedAt  time.Time
	UpdatedAt  time.Time
	AttachedAt time.Time
}

// Save is a change of one record that a driver makes in the middle of a call. Nil fields stay as
// they are. driver.proto says which fields each kind of record has.
type Save struct {
	Token Token // of that call

	VolumeID, SnapshotID, GroupID, AttachmentID string

	Name, Description       *string
	Update                  VolumeUpdate
	Metadata, AdminMetadata PairChanges
	Bootable                *bool

	Info, Connector json.RawMessage
	Mountpoint      *string

	AwaitAssist bool // the driver is about to ask Nova for help with the snapshot
}

// PairChanges change some keys of metadata.
type PairChanges struct {
	Set  map[string]string
	Drop []string
}

// Saved is the present state of the snapshot that a [Save] names. It is zero for other records.
type Saved struct {
	Snapshot   *Snapshot
	Assistable bool   // it is being created or deleted on its own, so Nova can report on it
	Assist     string // empty, "awaited", "done" or "failed"
}
