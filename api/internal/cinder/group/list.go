package group

import (
	"cmp"

	"github.com/lockstep-storage/lockstep/api/internal/cinder/kit"
	"github.com/lockstep-storage/lockstep/fsm"
)

func groupFilters(state *fsm.State) map[string]func(fsm.Group) any {
	return map[string]func(fsm.Group) any{
		"id":                 func(g fsm.Group) any { return g.ID },
		"name":               func(g fsm.Group) any { return g.Name },
		"description":        func(g fsm.Group) any { return g.Description },
		"status":             func(g fsm.Group) any { return string(g.Status) },
		"group_type_id":      func(g fsm.Group) any { return g.GroupType },
		"replication_status": func(g fsm.Group) any { return string(g.ReplicationStatus) },
		"availability_zone":  func(g fsm.Group) any { return state.ZoneOfGroup(&g) },
		"cluster_name":       func(g fsm.Group) any { return func(want string) bool { return g.Cluster == kit.WithoutPool(want) } },
		"project_id":         func(g fsm.Group) any { return g.ProjectID },
		"user_id":            func(g fsm.Group) any { return g.UserID },
	}
}

// listGroups answers GET groups.
func listGroups(x *kit.Exchange) error {
	return groupList(x, func(_ *kit.Exchange, g *fsm.Group) map[string]any { return groupSummary(g) })
}

func groupList(x *kit.Exchange, row func(*kit.Exchange, *fsm.Group) map[string]any) error {
	p, err := x.UncountedPage()
	if err != nil {
		return err
	}
	delete(p.Filters, "list_volume")
	return kit.List(x, p, kit.Lister[fsm.Group]{
		Noun: "groups", Links: "group_links", Rows: x.State.Groups, Get: x.State.VisibleGroup, Missing: kit.NoGroup,
		ID: func(g fsm.Group) string { return g.ID }, Index: func(g fsm.Group) uint64 { return g.Index },
		Row:  func(g *fsm.Group) any { return row(x, g) },
		Open: kit.OpenFilters("group"), Filters: groupFilters(x.State),
		Sorts: map[string]func(a, b fsm.Group) int{
			"name":              func(a, b fsm.Group) int { return fsm.CompareText(a.Name, b.Name) },
			"status":            func(a, b fsm.Group) int { return cmp.Compare(a.Status, b.Status) },
			"group_type_id":     func(a, b fsm.Group) int { return cmp.Compare(a.GroupType, b.GroupType) },
			"availability_zone": func(a, b fsm.Group) int { return fsm.CompareText(x.State.ZoneOfGroup(&a), x.State.ZoneOfGroup(&b)) },
			"updated_at":        func(a, b fsm.Group) int { return cmp.Compare(a.UpdatedAt, b.UpdatedAt) },
		},
	})
}
