package worker

import (
	"context"
	"errors"

	"github.com/lockstep-storage/lockstep/driverhost"
	"github.com/lockstep-storage/lockstep/fsm"
)

// group describes a group. It returns nil if the storage does not keep it.
func (d describer) group(id string) *driverhost.Group {
	g, _ := d.Group(id)
	if !g.Stored {
		return nil
	}
	return d.anyGroup(&g)
}

// anyGroup describes a group, whether or not the storage keeps it.
func (d describer) anyGroup(g *fsm.Group) *driverhost.Group {
	kind, _ := d.GroupType(g.GroupType)
	out := &driverhost.Group{
		ID:                g.ID,
		Name:              g.Name,
		Description:       g.Description,
		ProjectID:         g.ProjectID,
		UserID:            g.UserID,
		CreatedAt:         g.CreatedAt.Time(),
		Status:            string(g.Status),
		ReplicationStatus: string(g.ReplicationStatus),
		ProviderData:      g.ProviderData,
		Type:              driverhost.VolumeType{ID: kind.ID, Name: kind.Name, ExtraSpecs: mapOf(kind.Specs)},
	}
	for _, id := range g.VolumeTypes {
		t, _ := d.TypeNamed(id)
		out.VolumeTypes = append(out.VolumeTypes, driverhost.VolumeType{ID: id, Name: t.Name, ExtraSpecs: mapOf(t.ExtraSpecs)})
	}
	return out
}

// volumes describes those of some volumes that exist.
func (d describer) volumes(ids []string) (volumes []driverhost.Volume) {
	for _, id := range ids {
		if v, ok := d.Volume(id); ok {
			volumes = append(volumes, d.volume(v))
		}
	}
	return volumes
}

// changeGroup makes the driver call for an operation on a group.
func changeGroup(
	ctx context.Context, driver driverhost.Driver, s describer, op fsm.Operation, token driverhost.Token,
) (driverhost.ChangedGroup, error) {
	keeper, ok := driver.(driverhost.GroupKeeper)
	group := s.group(op.GroupID)
	if !ok || !driver.Capabilities().KeepsGroups || group == nil {
		return driverhost.ChangedGroup{}, errors.New("this member's driver does not keep groups")
	}

	changes := map[fsm.OperationKind]driverhost.GroupChange{
		fsm.OpCreateGroup:    driverhost.GroupCreate,
		fsm.OpUpdateGroup:    driverhost.GroupUpdate,
		fsm.OpReplicateGroup: driverhost.GroupReplicate,
		fsm.OpDeleteGroup:    driverhost.GroupDelete,
	}
	return keeper.ChangeGroup(ctx, driverhost.ChangeGroupRequest{
		Token:   token,
		Change:  changes[op.Kind],
		Group:   *group,
		Volumes: s.volumes(s.GroupVolumes(group.ID)),
		Added:   op.Added,
		Removed: s.volumes(op.Removed),
	})
}
