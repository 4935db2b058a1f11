package group

import (
	"cmp"
	"fmt"
	"net/http"
	"slices"
	"strings"

	"github.com/lockstep-storage/lockstep/api/internal/cinder/kit"
	"github.com/lockstep-storage/lockstep/api/internal/web"
	"github.com/lockstep-storage/lockstep/fsm"
)

func noSnapshot(id string) error {
	return web.NewFault(http.StatusNotFound, "GroupSnapshot %s could not be found.", id)
}

// findSnapshot returns a group snapshot if the caller may see it.
func findSnapshot(x *kit.Exchange, id string) (fsm.GroupSnapshot, error) {
	return kit.Find(x, id, (*fsm.State).GroupSnapshot, func(gs fsm.GroupSnapshot) string { return gs.ProjectID }, noSnapshot)
}

func snapshotSummary(_ *kit.Exchange, gs *fsm.GroupSnapshot) map[string]any {
	return map[string]any{"id": gs.ID, "name": kit.OrNull(gs.Name)}
}

func snapshotDetail(x *kit.Exchange, gs *fsm.GroupSnapshot) map[string]any {
	row := map[string]any{
		"id": gs.ID, "name": kit.OrNull(gs.Name), "description": kit.OrNull(gs.Description), "status": gs.Status,
		"group_id": gs.GroupID, "group_type_id": gs.GroupType, "created_at": kit.Stamp(gs.CreatedAt),
	}
	if x.Version >= withGroupProject && x.Shows(kit.GroupSnapshotProject) {
		row["project_id"] = gs.ProjectID
	}
	return row
}

// showSnapshot answers GET group_snapshots/{id} and GET group_snapshots/detail.
func showSnapshot(x *kit.Exchange) error {
	if x.Param("id") == "detail" {
		return snapshotList(x, snapshotDetail)
	}
	gs, err := findSnapshot(x, x.Param("id"))
	if err != nil {
		return err
	}
	return x.JSON(http.StatusOK, map[string]any{"group_snapshot": snapshotDetail(x, &gs)})
}

// listSnapshots answers GET group_snapshots.
func listSnapshots(x *kit.Exchange) error { return snapshotList(x, snapshotSummary) }

func snapshotList(x *kit.Exchange, row func(*kit.Exchange, *fsm.GroupSnapshot) map[string]any) error {
	if x.Version < withSnapshotPages { // Cinder ignores all parameters
		clear(x.Query)
	}
	p, err := x.UncountedPage()
	if err != nil {
		return err
	}

	type record = fsm.GroupSnapshot
	return kit.List(x, p, kit.Lister[record]{
		Noun: "group_snapshots", Links: "group_snapshot_links", Alone: x.Version < withSnapshotPages,
		Rows: x.State.GroupSnapshots, Get: x.State.GroupSnapshot, Missing: noSnapshot,
		ID: func(gs record) string { return gs.ID }, Index: func(gs record) uint64 { return gs.Index },
		Row:  func(gs *record) any { return row(x, gs) },
		Open: kit.OpenFilters("group_snapshot"),
		Filters: map[string]func(record) any{
			"id":            func(gs record) any { return gs.ID },
			"name":          func(gs record) any { return gs.Name },
			"description":   func(gs record) any { return gs.Description },
			"status":        func(gs record) any { return string(gs.Status) },
			"group_id":      func(gs record) any { return gs.GroupID },
			"group_type_id": func(gs record) any { return gs.GroupType },
			"project_id":    func(gs record) any { return gs.ProjectID },
			"user_id":       func(gs record) any { return gs.UserID },
		},
		Sorts: map[string]func(a, b record) int{
			"name":          func(a, b record) int { return fsm.CompareText(a.Name, b.Name) },
			"status":        func(a, b record) int { return cmp.Compare(a.Status, b.Status) },
			"group_id":      func(a, b record) int { return cmp.Compare(a.GroupID, b.GroupID) },
			"group_type_id": func(a, b record) int { return cmp.Compare(a.GroupType, b.GroupType) },
			"updated_at":    func(a, b record) int { return cmp.Compare(a.UpdatedAt, b.UpdatedAt) },
		},
	})
}

// createSnapshot answers POST group_snapshots.
func createSnapshot(x *kit.Exchange) error {
	body, err := x.Valid("group_snapshot_create")
	if err != nil {
		return err
	}
	asked := body.Sub("group_snapshot")
	g, err := x.Group(asked.Text("group_id"))
	if err != nil {
		return err
	}
	gs := fsm.GroupSnapshot{
		ID: x.NewID("group snapshot"), GroupID: g.ID, ProjectID: x.Project, UserID: x.User,
		Name: kit.Described(asked, "name"), Description: kit.Described(asked, "description"),
	}
	if err := takeSnapshot(x, &g, gs); err != nil {
		return kit.GroupRefusal(fmt.Errorf("create snapshot of group %s: %w", g.ID, err))
	}
	row := snapshotSummary(x, &gs)
	row["group_type_id"] = g.GroupType
	return x.JSON(http.StatusAccepted, map[string]any{"group_snapshot": row})
}

func takeSnapshot(x *kit.Exchange, g *fsm.Group, gs fsm.GroupSnapshot) error {
	if x.Repeated {
		return nil
	}
	if able, reported := x.State.Abilities(g.Cluster); reported && !able.GroupSnapshots && consistent(x.State, g) {
		return web.BadRequest("Invalid Group: The type of group %s demands snapshots of one instant, which its driver cannot take. "+
			"Stop the writers, and take a snapshot of each volume.", g.ID)
	}
	volumes, err := copyable(x, g)
	if err != nil {
		return err
	}
	return x.Create(gs.ID, fsm.CreateGroupSnapshot{GroupSnapshot: gs, Copies: copiesOf(x, volumes), Host: x.Local(g.Cluster)})
}

// deleteSnapshot answers DELETE group_snapshots/{id}.
func deleteSnapshot(x *kit.Exchange) error {
	gs, err := findSnapshot(x, x.Param("id"))
	if err != nil {
		return err
	}
	g, _ := x.State.Group(gs.GroupID)
	return actedOnSnapshot(x, gs.ID, fsm.DeleteGroupSnapshot{ID: gs.ID, Host: x.Local(g.Cluster)})
}

// resetSnapshot answers reset_status.
func resetSnapshot(x *kit.Exchange, args web.Object) error {
	valid := []string{"error", "available", "creating", "deleting", "deleted", "updating", "error_deleting"}
	status := strings.ToLower(args.Text("status"))
	if !slices.Contains(valid, status) {
		return web.FieldFault("status", web.Cut(status), fmt.Sprintf(
			"Invalid GroupSnapshot Status: Group snapshot status: %s is invalid, valid statuses are: (%s).", web.Cut(status), web.PyQuoteAll(valid)), valid...)
	}
	gs, err := findSnapshot(x, x.Param("id"))
	if err != nil {
		return err
	}
	return actedOnSnapshot(x, gs.ID, fsm.ResetGroupSnapshot{ID: gs.ID, Status: fsm.VolumeStatus(status)})
}

func actedOnSnapshot(x *kit.Exchange, id string, cmd fsm.Command) error {
	if err := x.Commit(id, cmd); err != nil {
		return fmt.Errorf("group snapshot %s: %w", id, err)
	}
	x.Empty(http.StatusAccepted, web.TypeHTML)
	return nil
}
