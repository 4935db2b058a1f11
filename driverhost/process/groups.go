package process

import (
	"context"
	"errors"

	"github.com/lockstep-storage/lockstep/driverhost"
	"github.com/lockstep-storage/lockstep/driverhost/process/driverpb"
)

// ChangeGroup implements [driverhost.GroupKeeper].
func (r *remote) ChangeGroup(ctx context.Context, req driverhost.ChangeGroupRequest) (driverhost.ChangedGroup, error) {
	out, err := r.driver.ChangeGroup(ctx, &driverpb.ChangeGroupRequest{
		Call: longCallWith(req.Token), Change: string(req.Change), Group: groupToWire(&req.Group),
		Volumes: each(req.Volumes, volumeToWire), Added: req.Added, Removed: each(req.Removed, volumeToWire),
	})
	if err != nil {
		return driverhost.ChangedGroup{}, err
	}
	return driverhost.ChangedGroup{ProviderData: out.ProviderData, Replicating: out.GetReplicating()}, nil
}

// ChangeGroup implements [driverpb.GroupsServer].
func (s *server) ChangeGroup(ctx context.Context, req *driverpb.ChangeGroupRequest) (*driverpb.GroupResponse, error) {
	keeper, ok := s.driver.(driverhost.GroupKeeper)
	group := groupOf(req.GetGroup())
	if !ok || group == nil {
		return &driverpb.GroupResponse{Failure: failureOf(errors.ErrUnsupported)}, nil
	}
	out, err := keeper.ChangeGroup(ctx, driverhost.ChangeGroupRequest{
		Token: tokenIn(req), Change: driverhost.GroupChange(req.GetChange()), Group: *group,
		Volumes: each(req.GetVolumes(), volumeOf), Added: req.GetAdded(), Removed: each(req.GetRemoved(), volumeOf),
	})
	return &driverpb.GroupResponse{Failure: failureOf(err), ProviderData: textToWire(out.ProviderData), Replicating: out.Replicating}, nil
}

func groupToWire(g *driverhost.Group) *driverpb.Group {
	if g == nil {
		return nil
	}
	return &driverpb.Group{
		Id: g.ID, Name: g.Name, Description: g.Description, ProjectId: g.ProjectID, UserId: g.UserID, CreatedAt: nanos(g.CreatedAt), Status: g.Status,
		ReplicationStatus: g.ReplicationStatus, Type: typeToWire(g.Type), VolumeTypes: each(g.VolumeTypes, typeToWire), ProviderData: g.ProviderData,
	}
}

func groupOf(g *driverpb.Group) *driverhost.Group {
	if g == nil {
		return nil
	}
	return &driverhost.Group{
		ID: g.GetId(), Name: g.GetName(), Description: g.GetDescription(), ProjectID: g.GetProjectId(), UserID: g.GetUserId(),
		CreatedAt: timeOf(g.GetCreatedAt()), Status: g.GetStatus(), ReplicationStatus: g.GetReplicationStatus(),
		Type: typeOf(g.GetType()), VolumeTypes: each(g.GetVolumeTypes(), typeOf), ProviderData: g.GetProviderData(),
	}
}
