package convert

import (
	"github.com/lockstep-storage/lockstep/cmd/internal/cinder/move/dump"
	"github.com/lockstep-storage/lockstep/cmd/internal/cinder/move/plan"
	"github.com/lockstep-storage/lockstep/fsm"
)

func (c *converter) addGroupTypes() {
	for _, row := range c.rows["group_types"] {
		t := &fsm.GroupType{
			ID: row.Text("id"), Name: row.Text("name"), Private: !row.Bool("is_public"), Specs: c.pairsOf("group_type_specs", row.Text("id")),
			CreatedAt: timeOf(row, "created_at"), UpdatedAt: timeOf(row, "updated_at"),
		}
		if !row.Null("description") {
			t.Description = new(row.Text("description"))
		}
		c.groupTypes[t.ID] = t
		c.add(fsm.Record{GroupType: t})
	}
}

func (c *converter) addGroups() {
	for _, row := range c.rows["groups"] {
		c.addGroup(row)
	}
	for _, row := range c.rows["group_volume_type_mapping"] {
		if g, t := c.groups[row.Text("group_id")], c.types[row.Text("volume_type_id")]; g != nil && t != nil {
			g.VolumeTypes = append(g.VolumeTypes, t.ID)
		}
	}
}

func (c *converter) addGroup(row dump.Row) {
	at := c.placeOf(row)
	g := &fsm.Group{
		ID: row.Text("id"), ProjectID: row.Text("project_id"), UserID: row.Text("user_id"),
		Name: described(row, "name"), Description: described(row, "description"), Status: fsm.GroupStatus(row.Text("status")),
		GroupType: row.Text("group_type_id"), GroupSnapshotID: row.Text("group_snapshot_id"), SourceGroupID: row.Text("source_group_id"),
		ProviderData: providerData(at.pool, ""), CreatedAt: timeOf(row, "created_at"), UpdatedAt: timeOf(row, "updated_at"),
	}

	name := label("group", g.ID, g.Name)
	status := fsm.VolumeStatus(g.Status)
	idle := c.idleFor(g.CreatedAt, g.UpdatedAt)
	if at.host == "" {
		c.noteIncomplete(name+" has no backend", status, idle)
		return
	}

	c.noteStatus(name, status, idle)
	b := c.backendAt(at, name)
	if b == nil {
		return
	}

	g.Cluster = b.Cluster
	if t := c.groupTypes[g.GroupType]; t != nil && t.Replicated() {
		g.Replicated = true
		c.locateGroup(g, replicationOf(row), b)
	}

	c.groups[g.ID] = g
	c.add(fsm.Record{Group: g})
}

func (c *converter) addGroupSnapshots() {
	for _, row := range c.rows["group_snapshots"] {
		gs := &fsm.GroupSnapshot{
			ID: row.Text("id"), GroupID: row.Text("group_id"), GroupType: row.Text("group_type_id"),
			ProjectID: row.Text("project_id"), UserID: row.Text("user_id"), Name: described(row, "name"), Description: described(row, "description"),
			Status: statusOf(row), CreatedAt: timeOf(row, "created_at"), UpdatedAt: timeOf(row, "updated_at"),
		}
		name := label("group snapshot", gs.ID, gs.Name)
		if c.groups[gs.GroupID] == nil {
			c.notes.Addf(plan.Orphans, "%s of group %s", name, gs.GroupID)
			continue
		}
		c.noteStatus(name, gs.Status, c.idleFor(gs.CreatedAt, gs.UpdatedAt))
		c.groupSnapshots[gs.ID] = true
		c.add(fsm.Record{GroupSnapshot: gs})
	}
}
