package cinder

import (
	"cmp"
	"fmt"
	"net/http"
	"slices"
	"strings"

	"github.com/lockstep-storage/lockstep/api/internal/web"
	"github.com/lockstep-storage/lockstep/fsm"
	"github.com/lockstep-storage/lockstep/fsm/explain"
)

func noGroup(id string) error {
	return web.NewFault(http.StatusNotFound, "Group %s could not be found.", id)
}

// groupSummary returns a group in Cinder's short format.
func groupSummary(g *fsm.Group) map[string]any {
	return map[string]any{"id": g.ID, "name": orNull(g.Name)}
}

// groupDetail returns a group in Cinder's full format.
func (x *exchange) groupDetail(g *fsm.Group) map[string]any {
	row := map[string]any{
		"id": g.ID, "status": g.Status, "availability_zone": zone, "created_at": stamp(g.CreatedAt),
		"name": orNull(g.Name), "description": orNull(g.Description), "group_type": g.GroupType, "volume_types": g.VolumeTypes,
	}
	if x.version >= withGroupSnapshots {
		row["group_snapshot_id"], row["source_group_id"] = nil, nil
	}
	if x.version >= withGroupVolumes && isTrue(x.Query.Get("list_volume")) {
		row["volumes"] = append([]string{}, x.State.GroupVolumes(g.ID)...)
	}
	if x.version >= withGroupReplication {
		row["replication_status"] = g.ReplicationStatus
	}
	if x.version >= withGroupProject && x.Admin {
		row["project_id"] = g.ProjectID
	}
	return row
}

func groupFilters() map[string]func(fsm.Group) any {
	return map[string]func(fsm.Group) any{
		"id":                 func(g fsm.Group) any { return g.ID },
		"name":               func(g fsm.Group) any { return g.Name },
		"description":        func(g fsm.Group) any { return g.Description },
		"status":             func(g fsm.Group) any { return string(g.Status) },
		"group_type_id":      func(g fsm.Group) any { return g.GroupType },
		"replication_status": func(g fsm.Group) any { return string(g.ReplicationStatus) },
		"availability_zone":  func(fsm.Group) any { return zone },
		"cluster_name":       func(g fsm.Group) any { return func(want string) bool { return g.Cluster == withoutPool(want) } },
		"project_id":         func(g fsm.Group) any { return g.ProjectID },
		"user_id":            func(g fsm.Group) any { return g.UserID },
	}
}

// listGroups answers GET groups.
func (h *Handlers) listGroups(x *exchange) error {
	return x.groupList(groupSummary)
}

func (x *exchange) groupList(row func(*fsm.Group) map[string]any) error {
	p, err := x.page()
	if err != nil {
		return err
	}
	delete(p.filters, "list_volume")
	p.uncounted(x)
	if err := x.EnsureFresh(); err != nil {
		return err
	}
	return list(x, p, lister[fsm.Group]{
		noun: "groups", links: "group_links", rows: x.State.Groups, get: x.State.Group, missing: noGroup,
		id: func(g fsm.Group) string { return g.ID }, index: func(g fsm.Group) uint64 { return g.Index },
		row:  func(g *fsm.Group) any { return row(g) },
		open: []string{"name"}, filters: groupFilters(),
		sorts: map[string]func(a, b fsm.Group) int{
			"id":                func(a, b fsm.Group) int { return cmp.Compare(a.ID, b.ID) },
			"name":              func(a, b fsm.Group) int { return compareText(a.Name, b.Name) },
			"status":            func(a, b fsm.Group) int { return cmp.Compare(a.Status, b.Status) },
			"group_type_id":     func(a, b fsm.Group) int { return cmp.Compare(a.GroupType, b.GroupType) },
			"availability_zone": func(fsm.Group, fsm.Group) int { return 0 },
			"created_at":        func(a, b fsm.Group) int { return cmp.Compare(a.Index, b.Index) },
			"updated_at":        func(a, b fsm.Group) int { return cmp.Compare(a.UpdatedAt, b.UpdatedAt) },
		},
	})
}

// showGroup answers GET groups/{id} and GET groups/detail.
func (h *Handlers) showGroup(x *exchange) error {
	if x.version >= withGroupVolumes && x.Query.Has("list_volume") {
		if _, err := web.ParseBool("list_volume", x.Query.Get("list_volume")); err != nil {
			return err
		}
	}
	id := x.Param("id")
	if id == "detail" {
		return x.groupList(x.groupDetail)
	}
	g, err := x.group(id)
	if err != nil {
		return err
	}
	return x.JSON(http.StatusOK, map[string]any{"group": x.groupDetail(&g)})
}

// group returns a group if the caller may see it.
func (x *exchange) group(id string) (fsm.Group, error) {
	return find(x, id, (*fsm.State).Group, func(g fsm.Group) string { return g.ProjectID }, noGroup)
}

// createGroup answers POST groups. The group is available at once, unless the driver
// keeps groups.
func (h *Handlers) createGroup(x *exchange) error {
	body, err := x.valid("group_create")
	if err != nil {
		return err
	}
	asked := body.Sub("group")
	if az := asked.Text("availability_zone"); az != "" && az != zone {
		return web.FieldFault("availability_zone", az, fmt.Sprintf("%sAvailability zone '%s' is invalid.", prefixInvalid, az), zone)
	}
	if x.Repeated {
		return x.JSON(http.StatusAccepted, map[string]any{"group": groupSummary(&fsm.Group{ID: x.NewID("group"), Name: described(asked, "name")})})
	}
	g, err := h.newGroup(x, asked)
	if err != nil {
		return err
	}
	g.ID, g.ProjectID, g.UserID = x.NewID("group"), x.Project, x.User
	if err := x.create(g.ID, fsm.CreateGroup{Group: g}); err != nil {
		return groupRefusal(fmt.Errorf("create group: %w", err))
	}
	return x.JSON(http.StatusAccepted, map[string]any{"group": groupSummary(&g)})
}

// newGroup returns the group that a body describes. It chooses a cluster that supports
// all of the group's volume types.
func (h *Handlers) newGroup(x *exchange, asked web.Object) (g fsm.Group, err error) {
	up, err := x.presence()
	if err != nil {
		return g, err
	}
	kind, err := x.wantedGroupType(asked.Text("group_type"))
	if err != nil {
		return g, err
	}
	g = fsm.Group{
		Name: described(asked, "name"), Description: described(asked, "description"), GroupType: kind.ID,
	}
	var types []*fsm.VolumeType
	for _, name := range asked.Texts("volume_types") {
		t, err := x.wantedType(name)
		if err != nil {
			return g, err
		}
		types, g.VolumeTypes = append(types, &t), append(g.VolumeTypes, t.ID)
	}
	host, err := h.place(x.State, up, types...)
	if err != nil {
		return g, err
	}
	svc, _ := x.State.Service(host)
	g.Cluster = svc.ClusterName()
	return g, nil
}

// updateGroup answers PUT groups/{id}.
func (h *Handlers) updateGroup(x *exchange) error {
	body, err := x.valid("group_update")
	if err != nil {
		return err
	}
	g, err := x.group(x.Param("id"))
	if err != nil {
		return err
	}
	asked := body.Sub("group")
	cmd := fsm.EditGroup{ID: g.ID, Add: idList(asked.Text("add_volumes")), Remove: idList(asked.Text("remove_volumes"))}
	if name := described(asked, "name"); asked.Has("name") && name != g.Name {
		cmd.Name = &name
	}
	if description := described(asked, "description"); asked.Has("description") && description != g.Description {
		cmd.Description = &description
	}
	if err := x.checkGroupVolumes(&g, &cmd); err != nil {
		return err
	}
	if cmd.Name == nil && cmd.Description == nil && len(cmd.Add)+len(cmd.Remove) == 0 {
		return web.BadRequest("Invalid Group: Cannot update group %s because no valid name, description, add_volumes, or remove_volumes were provided.", g.ID)
	}
	if err := x.Commit(g.ID, cmd); err != nil {
		return groupRefusal(fmt.Errorf("group %s: %w", g.ID, err))
	}
	x.empty(http.StatusAccepted, web.TypeHTML)
	return nil
}

// idList splits a comma-separated list of IDs.
func idList(text string) []string {
	if text = strings.Trim(text, ","); text == "" {
		return nil
	}
	ids := strings.Split(text, ",")
	for i := range ids {
		ids[i] = strings.TrimSpace(ids[i])
	}
	slices.Sort(ids)
	return slices.Compact(ids)
}

// checkGroupVolumes returns Cinder's error for volumes that cannot join or leave the
// group. It drops volumes that are already members from the list to add.
func (x *exchange) checkGroupVolumes(g *fsm.Group, cmd *fsm.EditGroup) error {
	var both []string
	for _, id := range cmd.Add {
		if slices.Contains(cmd.Remove, id) {
			both = append(both, id)
		}
	}
	if both != nil {
		return web.BadRequest("Invalid volume: UUIDs [%s] are in both add and remove volume list.", web.PyQuoteAll(both))
	}
	cmd.Add = slices.DeleteFunc(cmd.Add, func(id string) bool { v, ok := x.State.Volume(id); return ok && v.GroupID == g.ID })
	for _, id := range cmd.Add {
		if why := x.whyNotAdded(g, id); why != "" {
			return web.BadRequest("Invalid volume: Cannot add volume %s to group %s %s", id, g.ID, why)
		}
	}
	for _, id := range cmd.Remove {
		v, ok := x.State.Volume(id)
		valid := []string{"available", "in-use", "error", "error_deleting"}
		if !ok || v.GroupID != g.ID {
			return web.BadRequest("Invalid volume: Cannot remove volume %s from group %s because it is not in the group.", id, g.ID)
		}
		if !slices.Contains(valid, string(v.Status)) {
			return web.BadRequest("Invalid volume: Cannot remove volume %s from group %s because volume is in an invalid state: %s. Valid states are: (%s).",
				id, g.ID, v.Status, web.PyQuoteAll(valid))
		}
	}
	return nil
}

func (x *exchange) whyNotAdded(g *fsm.Group, id string) string {
	v, ok := x.State.Volume(id)
	t, _ := volumeType(x.State, v.VolumeType)
	valid := []string{"available", "in-use"}
	switch {
	case !ok || !x.Sees(v.ProjectID):
		return "because volume cannot be found."
	case v.GroupID != "":
		return fmt.Sprintf("because it is already in group %s.", v.GroupID)
	case v.ProjectID != g.ProjectID:
		return "as they belong to different projects."
	case t.ID == "":
		return "because it has no volume type."
	case !slices.Contains(g.VolumeTypes, t.ID):
		return fmt.Sprintf("because volume type %s is not supported by the group.", t.ID)
	case !slices.Contains(valid, string(v.Status)):
		return fmt.Sprintf("because volume is in an invalid state: %s. Valid states are: (%s).", v.Status, web.PyQuoteAll(valid))
	}
	return ""
}

// groupRefusal translates the refusal of a group command into Cinder's words.
func groupRefusal(err error) error {
	r, ok := web.RefusedFor(err, fsm.ErrConflict)
	if !ok {
		return err
	}
	prefix := map[string]string{
		"group_id": "Invalid Group: ", "volume_id": "Invalid volume: ", "add_volumes": "Invalid volume: ", "remove_volumes": "Invalid volume: ",
		"status": "Invalid volume: ", "site": "Invalid volume: ", "group_type": "Invalid group type: ", "volume_type": "Invalid volume type: ",
	}[r.Field]
	if prefix == "" {
		return err
	}
	return web.BadRequest("%s%s", prefix, explain.Refusal(r))
}
