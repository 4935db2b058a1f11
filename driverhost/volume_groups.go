package driverhost

import (
	"context"
	"errors"
	"time"

	"github.com/lockstep-storage/lockstep/fsm"
)

// GroupKeeper is a driver with the capability KeepsGroups.
type GroupKeeper interface {
	// ChangeGroup changes the storage's record of a group. The calls for one group do not overlap.
	ChangeGroup(ctx context.Context, req ChangeGroupRequest) (ChangedGroup, error)
}

// GroupChange says what happens to a group.
type GroupChange string

// The changes of a group.
const (
	GroupCreate    GroupChange = "create"
	GroupUpdate    GroupChange = "update"    // volumes join or leave
	GroupReplicate GroupChange = "replicate" // a user has enabled its replication
	GroupDelete    GroupChange = "delete"    // its volumes are deleted already
)

// Group describes a group that the storage keeps.
type Group struct {
	ID                string // UUID
	Name              string
	Description       string
	ProjectID         string
	UserID            string
	CreatedAt         time.Time
	Status            string // Cinder's status, such as "creating"
	ReplicationStatus string // such as "enabled" or "failed-over"
	Type              VolumeType
	VolumeTypes       []VolumeType
	ProviderData      string // last value that the driver reported
}

// ChangeGroupRequest are the parameters for changing a group.
type ChangeGroupRequest struct {
	Token   Token
	Change  GroupChange
	Group   Group
	Volumes []Volume // its volumes after the change
	Added   []string // ids of those that join
	Removed []Volume
}

// ChangedGroup is what a driver reports about a group.
type ChangedGroup struct {
	ProviderData *string // whatever the driver keeps with the group; nil keeps the recorded value
	Replicating  bool    // the storage has enabled the group's replication
}

// group describes a group. It returns nil if the storage does not keep it.
func (d describer) group(id string) *Group {
	g, _ := d.Group(id)
	if !g.Stored {
		return nil
	}
	return d.anyGroup(&g)
}

// anyGroup describes a group, whether or not the storage keeps it.
func (d describer) anyGroup(g *fsm.Group) *Group {
	kind, _ := d.GroupType(g.GroupType)
	out := &Group{
		ID:                g.ID,
		Name:              g.Name,
		Description:       g.Description,
		ProjectID:         g.ProjectID,
		UserID:            g.UserID,
		CreatedAt:         g.CreatedAt.Time(),
		Status:            string(g.Status),
		ReplicationStatus: string(g.ReplicationStatus),
		ProviderData:      g.ProviderData,
		Type:              VolumeType{ID: kind.ID, Name: kind.Name, ExtraSpecs: mapOf(kind.Specs)},
	}
	for _, id := range g.VolumeTypes {
		t, _ := d.TypeNamed(id)
		out.VolumeTypes = append(out.VolumeTypes, VolumeType{ID: id, Name: t.Name, ExtraSpecs: mapOf(t.ExtraSpecs)})
	}
	return out
}

// volumes describes those of some volumes that exist.
func (d describer) volumes(ids []string) (volumes []Volume) {
	for _, id := range ids {
		if v, ok := d.Volume(id); ok {
			volumes = append(volumes, d.volume(v))
		}
	}
	return volumes
}

// changeGroup makes the driver call for an operation on a group.
func changeGroup(ctx context.Context, driver Driver, s describer, op fsm.Operation, token Token) (ChangedGroup, error) {
	keeper, ok := driver.(GroupKeeper)
	group := s.group(op.GroupID)
	if !ok || !driver.Capabilities().KeepsGroups || group == nil {
		return ChangedGroup{}, errors.New("this member's driver does not keep groups")
	}
	changes := map[fsm.OperationKind]GroupChange{
		fsm.OpCreateGroup:    GroupCreate,
		fsm.OpUpdateGroup:    GroupUpdate,
		fsm.OpReplicateGroup: GroupReplicate,
		fsm.OpDeleteGroup:    GroupDelete,
	}
	return keeper.ChangeGroup(ctx, ChangeGroupRequest{
		Token:   token,
		Change:  changes[op.Kind],
		Group:   *group,
		Volumes: s.volumes(s.GroupVolumes(group.ID)),
		Added:   op.Added,
		Removed: s.volumes(op.Removed),
	})
}
