package group

import (
	"fmt"
	"net/http"
	"slices"
	"strings"

	"github.com/lockstep-storage/lockstep/api/internal/cinder/kit"
	"github.com/lockstep-storage/lockstep/api/internal/web"
	"github.com/lockstep-storage/lockstep/fsm"
)

// updateGroup answers PUT groups/{id}.
func updateGroup(x *kit.Exchange) error {
	body, err := x.Valid("group_update")
	if err != nil {
		return err
	}
	g, err := x.Group(x.Param("id"))
	if err != nil {
		return err
	}

	asked := body.Sub("group")
	cmd := fsm.EditGroup{ID: g.ID, Add: idList(asked.Text("add_volumes")), Remove: idList(asked.Text("remove_volumes"))}
	if name := kit.Described(asked, "name"); asked.Has("name") && name != g.Name {
		cmd.Name = &name
	}
	if description := kit.Described(asked, "description"); asked.Has("description") && description != g.Description {
		cmd.Description = &description
	}

	if err := checkGroupVolumes(x, &g, &cmd); err != nil {
		return err
	}
	if cmd.Name == nil && cmd.Description == nil && len(cmd.Add)+len(cmd.Remove) == 0 {
		return web.BadRequest("Invalid Group: Cannot update group %s because no valid name, description, add_volumes, or remove_volumes were provided.", g.ID)
	}

	if err := x.Commit(g.ID, cmd); err != nil {
		return kit.GroupRefusal(fmt.Errorf("group %s: %w", g.ID, err))
	}
	x.Empty(http.StatusAccepted, web.TypeHTML)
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
func checkGroupVolumes(x *kit.Exchange, g *fsm.Group, cmd *fsm.EditGroup) error {
	var both []string
	for _, id := range cmd.Add {
		if slices.Contains(cmd.Remove, id) {
			both = append(both, id)
		}
	}
	if both != nil {
		return web.BadRequest("Invalid volume: UUIDs [%s] are in both add and remove volume list.", web.PyQuoteAll(both))
	}

	cmd.Add = slices.DeleteFunc(cmd.Add, func(id string) bool { v, ok := x.State.VisibleVolume(id); return ok && v.GroupID == g.ID })
	for _, id := range cmd.Add {
		if why := whyNotAdded(x, g, id); why != "" {
			return web.BadRequest("Invalid volume: Cannot add volume %s to group %s %s", id, g.ID, why)
		}
	}

	for _, id := range cmd.Remove {
		v, ok := x.State.VisibleVolume(id)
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

func whyNotAdded(x *kit.Exchange, g *fsm.Group, id string) string {
	v, ok := x.State.VisibleVolume(id)
	t, _ := kit.VolumeType(x.State, v.VolumeType)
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
