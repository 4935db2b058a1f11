package back

import (
	"cmp"
	"slices"

	"github.com/lockstep-storage/lockstep/fsm"
)

func (s *side) groupRows(g *fsm.Group, shown *fsm.Shown) []row {
	values := columns{
		"id": g.ID, "project_id": g.ProjectID, "user_id": g.UserID, "name": label(g.Name), "description": label(g.Description),
		"status": cmp.Or(string(shown.Status), string(g.Status)), "replication_status": string(cmp.Or(shown.ReplicationStatus, fsm.ReplicationDisabled)),
		"group_type_id": g.GroupType, "group_snapshot_id": optional(g.GroupSnapshotID), "source_group_id": optional(g.SourceGroupID),
		"created_at": g.CreatedAt, "updated_at": g.UpdatedAt,
	}
	own, _ := parseDriverData(g.ProviderData)
	s.backends[g.Cluster].place(values, own.Pool)
	rows := []row{{table: "groups", values: values}}
	for _, id := range slices.Compact(slices.Sorted(slices.Values(g.VolumeTypes))) {
		rows = append(rows, row{table: "group_volume_type_mapping", values: columns{"group_id": g.ID, "volume_type_id": s.typeID(id)}})
	}
	return rows
}

func groupSnapshotRows(g *fsm.GroupSnapshot, shown *fsm.Shown) []row {
	return []row{{table: "group_snapshots", values: columns{
		"id": g.ID, "group_id": g.GroupID, "group_type_id": optional(g.GroupType), "project_id": g.ProjectID, "user_id": g.UserID,
		"name": label(g.Name), "description": label(g.Description), "status": string(cmp.Or(shown.Status, g.Status)),
		"created_at": g.CreatedAt, "updated_at": g.UpdatedAt,
	}}}
}
