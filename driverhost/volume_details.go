package driverhost

import (
	"encoding/json"
	"time"

	"github.com/lockstep-storage/lockstep/fsm"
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

func (d describer) details(v *fsm.Volume) *Details {
	out := &Details{
		ProjectID: v.ProjectID, UserID: v.UserID, Description: v.Description, CreatedAt: v.CreatedAt.Time(), UpdatedAt: v.UpdatedAt.Time(),
		Status: string(v.Status), ReplicationStatus: string(v.ReplicationStatus), ReplicationExtendedStatus: v.ReplicationExtendedStatus,
		ProviderAuth: d.reveal(v.ProviderAuth), ProviderData: v.ProviderData, AdminMetadata: mapOf(v.AdminMetadata), Bootable: v.Bootable,
		SnapshotID: v.SnapshotID, SourceVolumeID: v.SourceVolumeID, Group: d.group(v.GroupID),
	}
	for _, a := range d.Attachments(v.ID) {
		out.Attachments = append(out.Attachments, Attachment{
			ID: a.ID, Instance: a.Instance, Host: a.HostName, Status: string(a.Status), Mode: a.Mode, Mountpoint: a.Mountpoint,
			Connector: json.RawMessage(a.Connector), Info: json.RawMessage(d.reveal(a.Export.Info)),
			CreatedAt: a.CreatedAt.Time(), UpdatedAt: a.UpdatedAt.Time(), AttachedAt: a.AttachedAt.Time(),
		})
	}
	return out
}

func snapshotDetails(sn *fsm.Snapshot) *Details {
	return &Details{
		ProjectID: sn.ProjectID, UserID: sn.UserID, Description: sn.Description, CreatedAt: sn.CreatedAt.Time(), UpdatedAt: sn.UpdatedAt.Time(),
		Status: string(sn.Status), Metadata: mapOf(sn.Metadata),
	}
}
