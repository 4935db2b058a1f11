package group

import (
	"fmt"
	"net/http"

	"github.com/lockstep-storage/lockstep/api/internal/cinder/kit"
	"github.com/lockstep-storage/lockstep/api/internal/cinder/kit/placement"
	"github.com/lockstep-storage/lockstep/api/internal/web"
	"github.com/lockstep-storage/lockstep/fsm"
)

// groupSummary returns a group in Cinder's short format.
func groupSummary(g *fsm.Group) map[string]any {
	return map[string]any{"id": g.ID, "name": kit.OrNull(g.Name)}
}

// groupDetail returns a group in Cinder's full format.
func groupDetail(x *kit.Exchange, g *fsm.Group) map[string]any {
	row := map[string]any{
		"id": g.ID, "status": g.Status, "availability_zone": x.State.ZoneOfGroup(g), "created_at": kit.Stamp(g.CreatedAt),
		"name": kit.OrNull(g.Name), "description": kit.OrNull(g.Description), "group_type": g.GroupType, "volume_types": g.VolumeTypes,
	}
	if x.Version >= withGroupSnapshots {
		row["group_snapshot_id"], row["source_group_id"] = kit.OrNull(g.GroupSnapshotID), kit.OrNull(g.SourceGroupID)
	}
	if x.Version >= withGroupVolumes && kit.IsTrue(x.Query.Get("list_volume")) {
		row["volumes"] = append([]string{}, x.State.GroupVolumes(g.ID)...)
	}
	if x.Version >= withGroupReplication {
		row["replication_status"] = g.ReplicationStatus
	}
	if x.Version >= withGroupProject && x.Shows(kit.GroupProject) {
		row["project_id"] = g.ProjectID
	}
	return row
}

// showGroup answers GET groups/{id} and GET groups/detail.
func showGroup(x *kit.Exchange) error {
	if x.Version >= withGroupVolumes && x.Query.Has("list_volume") {
		if _, err := web.ParseBool("list_volume", x.Query.Get("list_volume")); err != nil {
			return err
		}
	}
	id := x.Param("id")
	if id == "detail" {
		return groupList(x, groupDetail)
	}
	g, err := x.Group(id)
	if err != nil {
		return err
	}
	return x.JSON(http.StatusOK, map[string]any{"group": groupDetail(x, &g)})
}

// createGroup answers POST groups. The group is available at once, unless the driver
// keeps groups.
func createGroup(x *kit.Exchange) error {
	body, err := x.Valid("group_create")
	if err != nil {
		return err
	}
	asked := body.Sub("group")
	if x.Repeated {
		return x.JSON(http.StatusAccepted, map[string]any{"group": groupSummary(&fsm.Group{ID: x.NewID("group"), Name: kit.Described(asked, "name")})})
	}
	g, err := newGroup(x, asked)
	if err != nil {
		return err
	}
	g.ID, g.ProjectID, g.UserID = x.NewID("group"), x.Project, x.User
	if err := x.Create(g.ID, fsm.CreateGroup{Group: g}); err != nil {
		return kit.GroupRefusal(fmt.Errorf("create group: %w", err))
	}
	return x.JSON(http.StatusAccepted, map[string]any{"group": groupSummary(&g)})
}

// newGroup returns the group that a body describes. It chooses a cluster that supports
// all of the group's volume types.
func newGroup(x *kit.Exchange, asked web.Object) (g fsm.Group, err error) {
	up, err := x.FreshPresence()
	if err != nil {
		return g, err
	}

	kind, err := x.WantedGroupType(asked.Text("group_type"))
	if err != nil {
		return g, err
	}
	g = fsm.Group{
		Name: kit.Described(asked, "name"), Description: kit.Described(asked, "description"), GroupType: kind.ID,
	}

	var types []*fsm.VolumeType
	for _, name := range asked.Texts("volume_types") {
		t, err := x.WantedType(name)
		if err != nil {
			return g, err
		}
		types, g.VolumeTypes = append(types, &t), append(g.VolumeTypes, t.ID)
	}

	host, err := placement.Choose(x, up, placement.Demand{Zone: asked.Text("availability_zone"), Types: types, Group: &kind})
	if err != nil {
		return g, err
	}
	svc, _ := x.State.Service(host)
	g.Cluster = svc.ClusterName()
	return g, nil
}
