package process

import (
	"github.com/lockstep-storage/lockstep/driverhost"
	"github.com/lockstep-storage/lockstep/driverhost/process/driverpb"
)

func detailsToWire(d *driverhost.Details) *driverpb.Details {
	if d == nil {
		return nil
	}
	return &driverpb.Details{
		ProjectId: d.ProjectID, UserId: d.UserID, Description: d.Description, CreatedAt: nanos(d.CreatedAt), UpdatedAt: nanos(d.UpdatedAt),
		Status: d.Status, Metadata: d.Metadata, ReplicationStatus: d.ReplicationStatus, ReplicationExtendedStatus: d.ReplicationExtendedStatus,
		ProviderAuth: d.ProviderAuth, ProviderData: d.ProviderData, AdminMetadata: d.AdminMetadata, Bootable: d.Bootable,
		SnapshotId: d.SnapshotID, SourceVolumeId: d.SourceVolumeID, Group: groupToWire(d.Group),
		Attachments: each(d.Attachments, func(a driverhost.Attachment) *driverpb.Attachment {
			return &driverpb.Attachment{
				Id: a.ID, Instance: a.Instance, Host: a.Host, Status: a.Status, Mode: a.Mode, Mountpoint: a.Mountpoint, Connector: a.Connector,
				Info: a.Info, CreatedAt: nanos(a.CreatedAt), UpdatedAt: nanos(a.UpdatedAt), AttachedAt: nanos(a.AttachedAt),
			}
		}),
	}
}

func detailsOf(d *driverpb.Details) *driverhost.Details {
	if d == nil {
		return nil
	}
	return &driverhost.Details{
		ProjectID: d.GetProjectId(), UserID: d.GetUserId(), Description: d.GetDescription(),
		CreatedAt: timeOf(d.GetCreatedAt()), UpdatedAt: timeOf(d.GetUpdatedAt()), Status: d.GetStatus(), Metadata: d.GetMetadata(),
		ReplicationStatus: d.GetReplicationStatus(), ReplicationExtendedStatus: d.GetReplicationExtendedStatus(),
		ProviderAuth: d.GetProviderAuth(), ProviderData: d.GetProviderData(), AdminMetadata: d.GetAdminMetadata(), Bootable: d.GetBootable(),
		SnapshotID: d.GetSnapshotId(), SourceVolumeID: d.GetSourceVolumeId(), Group: groupOf(d.GetGroup()),
		Attachments: each(d.GetAttachments(), func(a *driverpb.Attachment) driverhost.Attachment {
			return driverhost.Attachment{
				ID: a.GetId(), Instance: a.GetInstance(), Host: a.GetHost(), Status: a.GetStatus(), Mode: a.GetMode(),
				Mountpoint: a.GetMountpoint(), Connector: a.GetConnector(), Info: a.GetInfo(),
				CreatedAt: timeOf(a.GetCreatedAt()), UpdatedAt: timeOf(a.GetUpdatedAt()), AttachedAt: timeOf(a.GetAttachedAt()),
			}
		}),
	}
}
