package process

import (
	"context"
	"time"

	"github.com/lockstep-storage/lockstep/driverhost"
	"github.com/lockstep-storage/lockstep/driverhost/process/driverpb"
)

// serveSaves commits what the driver saves, one change after the other, until its process has
// ended. After an answer without news it pauses, so a faulty driver cannot keep it busy.
func (r *remote) serveSaves(save func(context.Context, driverhost.Save) (driverhost.Saved, error)) {
	for result := new(driverpb.NextSaveRequest); ; {
		next, err := r.driver.NextSave(r.alive, result)
		if err != nil || next.GetId() == 0 || next.GetId() == result.GetId() {
			if closedWithin(r.child.exited, time.Second) {
				return
			}
			r.logger.Warn("driver does not say what it saves, asking again", "error", err)
			continue
		}
		saved, err := save(r.alive, saveOf(next))
		result = &driverpb.NextSaveRequest{Id: next.GetId(), Failure: failureOf(err), Assistable: saved.Assistable, Assist: saved.Assist}
		if saved.Snapshot != nil {
			result.Snapshot = snapshotToWire(*saved.Snapshot)
		}
	}
}

func saveOf(s *driverpb.Save) driverhost.Save {
	pairs := func(c *driverpb.PairChanges) driverhost.PairChanges {
		return driverhost.PairChanges{Set: c.GetSet(), Drop: c.GetDrop()}
	}
	return driverhost.Save{
		Token: tokenOf(s.GetToken()), VolumeID: s.GetVolumeId(), SnapshotID: s.GetSnapshotId(), GroupID: s.GetGroupId(), AttachmentID: s.GetAttachmentId(),
		Name: s.Name, Description: s.Description, Update: updateOf(s.GetUpdate()), Metadata: pairs(s.GetMetadata()), AdminMetadata: pairs(s.GetAdminMetadata()),
		Bootable: s.Bootable, Info: s.GetInfo(), Connector: s.GetConnector(), Mountpoint: s.Mountpoint, AwaitAssist: s.GetAwaitAssist(),
	}
}
