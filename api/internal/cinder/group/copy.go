package group

import (
	"cmp"
	"fmt"
	"net/http"

	"github.com/lockstep-storage/lockstep/api/internal/cinder/kit"
	"github.com/lockstep-storage/lockstep/api/internal/cinder/kit/placement"
	"github.com/lockstep-storage/lockstep/api/internal/web"
	"github.com/lockstep-storage/lockstep/fsm"
)

// copyGroup answers POST groups/action, whose only action is create-from-src. The router cannot
// tell that word from an id.
func copyGroup(x *kit.Exchange) error {
	if x.Param("id") != "action" {
		return web.NewFault(http.StatusNotFound, web.MsgNoResource)
	}
	body, err := x.Valid("group_copy")
	if err != nil {
		return err
	}

	asked := body.Sub("create-from-src")
	g := fsm.Group{
		ID: x.NewID("group"), ProjectID: x.Project, UserID: x.User,
		Name: kit.Described(asked, "name"), Description: kit.Described(asked, "description"),
		GroupSnapshotID: asked.Text("group_snapshot_id"), SourceGroupID: asked.Text("source_group_id"),
	}

	if !x.Repeated {
		cluster, sources, err := sourcesOf(x, &g)
		if err != nil {
			return err
		}
		if err := checkRoom(x, sources); err != nil {
			return err
		}
		if err := commitCopy(x, fsm.CopyGroup{Group: g, Copies: copiesOf(x, sources), Host: x.Local(cluster)}); err != nil {
			return kit.GroupRefusal(fmt.Errorf("create group: %w", err))
		}
	}

	return x.JSON(http.StatusAccepted, map[string]any{"group": groupSummary(&g)})
}

// commitCopy gives each copy of an encrypted volume its key, and creates the group.
func commitCopy(x *kit.Exchange, cmd fsm.CopyGroup) (err error) {
	keys := make([]string, len(cmd.Copies))
	for i, each := range cmd.Copies {
		sn, _ := x.State.Snapshot(each.Source)
		v, _ := x.State.Volume(each.Source)
		if keys[i], err = x.Keys().ForVolume(each.ID).Copy(cmp.Or(sn.KeyID, v.KeyID)); err != nil {
			x.Keys().Release(cmd.Group.ID, keys...)
			return err
		}
		cmd.Copies[i].KeyID = keys[i]
	}
	return x.Keys().Settle(x.Create(cmd.Group.ID, cmd), cmd.Group.ID, keys...)
}

// sourcesOf returns the snapshots or volumes from which a new group is made, if the caller may
// see their group snapshot or group.
func sourcesOf(x *kit.Exchange, g *fsm.Group) (cluster string, ids []string, err error) {
	if g.GroupSnapshotID != "" {
		gs, err := findSnapshot(x, g.GroupSnapshotID)
		if err != nil {
			return "", nil, err
		}
		source, _ := x.State.Group(gs.GroupID)
		return source.Cluster, gs.Snapshots, nil
	}

	source, err := x.Group(g.SourceGroupID)
	if err != nil {
		return "", nil, err
	}
	if ids, err = copyable(x, &source); err != nil {
		return "", nil, err
	}

	for _, id := range ids {
		if v, _ := x.State.Volume(id); v.Status == fsm.StatusInUse && consistent(x.State, &source) {
			return "", nil, web.BadRequest("Invalid Group: Volume %s is in use, so the copies would not be of one instant, as the group's type demands. "+
				"Create the group from a group snapshot.", id)
		}
	}
	return source.Cluster, ids, nil
}

// copyable returns the volumes of a group, if the caller may read them all. The state refuses the
// copy if the group has other volumes by then, and none can change its project within a group.
func copyable(x *kit.Exchange, g *fsm.Group) ([]string, error) {
	ids := x.State.GroupVolumes(g.ID)
	for _, id := range ids {
		if v, _ := x.State.Volume(id); !x.Sees(v.ProjectID) { //mutant:group-copies-another-project
			return nil, web.BadRequest("Invalid Group: Volume %s in group %s belongs to another project. Remove it from the group, or ask an administrator.", id, g.ID)
		}
	}
	return ids, nil
}

// checkRoom refuses copies of snapshots or volumes that together do not fit into their pools.
func checkRoom(x *kit.Exchange, sources []string) error {
	needed := map[string]int64{} // by pool
	for _, id := range sources {
		sn, _ := x.State.Snapshot(id)
		v, _ := x.State.Volume(cmp.Or(sn.VolumeID, id))
		needed[v.PoolName()] += cmp.Or(sn.Size, v.Size)
		if _, err := placement.Grow(x, &v, needed[v.PoolName()]); err != nil {
			return err
		}
	}
	return nil
}

// copiesOf generates an ID for the copy of each source.
func copiesOf(x *kit.Exchange, sources []string) []fsm.Copy {
	copies := make([]fsm.Copy, len(sources))
	for i, id := range sources {
		copies[i] = fsm.Copy{ID: x.NewID("copy of " + id), Source: id}
	}
	return copies
}

// consistent reports whether the type of a group demands crash-consistent copies, all from the same moment.
func consistent(state *fsm.State, g *fsm.Group) bool {
	t, _ := state.GroupType(g.GroupType)
	return t.Consistent()
}
