package worker

import (
	"encoding/json"

	"github.com/lockstep-storage/lockstep/driverhost"
	"github.com/lockstep-storage/lockstep/fsm"
)

func (d describer) details(v *fsm.Volume) *driverhost.Details {
	out := &driverhost.Details{
		ProjectID: v.ProjectID, UserID: v.UserID, Description: v.Description, CreatedAt: v.CreatedAt.Time(), UpdatedAt: v.UpdatedAt.Time(),
		Status: string(v.Status), ReplicationStatus: string(v.ReplicationStatus), ReplicationExtendedStatus: v.ReplicationExtendedStatus,
		ProviderAuth: d.reveal(v.ProviderAuth), ProviderData: v.ProviderData, AdminMetadata: mapOf(v.AdminMetadata), Bootable: v.Bootable,
		SnapshotID: v.SnapshotID, SourceVolumeID: v.SourceVolumeID, Group: d.group(v.GroupID),
	}
	for _, a := range d.Attachments(v.ID) {
		out.Attachments = append(out.Attachments, driverhost.Attachment{
			ID: a.ID, Instance: a.Instance, Host: a.HostName, Status: string(a.Status), Mode: a.Mode, Mountpoint: a.Mountpoint,
			Connector: json.RawMessage(a.Connector), Info: json.RawMessage(d.reveal(a.Export.Info)),
			CreatedAt: a.CreatedAt.Time(), UpdatedAt: a.UpdatedAt.Time(), AttachedAt: a.AttachedAt.Time(),
		})
	}
	return out
}

func snapshotDetails(sn *fsm.Snapshot) *driverhost.Details {
	return &driverhost.Details{
		ProjectID: sn.ProjectID, UserID: sn.UserID, Description: sn.Description, CreatedAt: sn.CreatedAt.Time(), UpdatedAt: sn.UpdatedAt.Time(),
		Status: string(sn.Status), Metadata: mapOf(sn.Metadata),
	}
}
