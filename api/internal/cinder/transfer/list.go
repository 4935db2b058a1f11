package transfer

import (
	"cmp"
	"maps"
	"net/http"
	"slices"

	"github.com/lockstep-storage/lockstep/api/internal/cinder/kit"
	"github.com/lockstep-storage/lockstep/fsm"
)

func summary(x *kit.Exchange, t *fsm.Transfer) map[string]any {
	return map[string]any{"id": t.ID, "volume_id": t.VolumeID, "name": kit.OrNull(t.Name), "links": x.Links(older, t.ID)}
}

// detail returns a transfer in full. As in Cinder, none is shown once it is accepted.
func detail(x *kit.Exchange, t *fsm.Transfer) map[string]any {
	row := summary(x, t)
	row["created_at"] = kit.Stamp(t.CreatedAt)
	if x.Version >= withSnapshots {
		row["no_snapshots"] = t.NoSnapshots
	}
	if x.Version >= withHistory {
		row["source_project_id"], row["destination_project_id"], row["accepted"] = t.ProjectID, nil, false
	}
	return row
}

// show answers GET volume-transfers/{id} and GET volume-transfers/detail.
func show(x *kit.Exchange) error {
	if x.Param("id") == "detail" {
		return list(x, detail)
	}
	t, err := find(x, x.Param("id"))
	if err != nil {
		return err
	}
	return x.JSON(http.StatusOK, map[string]any{"transfer": detail(x, &t)})
}

func list(x *kit.Exchange, row func(*kit.Exchange, *fsm.Transfer) map[string]any) error {
	p, err := x.UncountedPage()
	if err != nil {
		return err
	}
	if !inNewer(x, withPages) {
		p.Orders = []kit.Order{{Key: "created_at"}}
	}

	name := func(t fsm.Transfer) any { return t.Name }
	byName := func(a, b fsm.Transfer) int { return fsm.CompareText(a.Name, b.Name) }
	return kit.List(x, p, kit.Lister[fsm.Transfer]{
		Noun: "transfers", Rows: x.State.Transfers, Get: x.State.Transfer, Missing: missing,
		Open:  slices.Collect(maps.Keys(p.Filters)), // Horizon sends its filters for volumes here too
		ID:    func(t fsm.Transfer) string { return t.ID },
		Index: func(t fsm.Transfer) uint64 { return t.Index },
		Row:   func(t *fsm.Transfer) any { return row(x, t) },
		Filters: map[string]func(fsm.Transfer) any{
			"name": name, "display_name": name,
			"id":         func(t fsm.Transfer) any { return t.ID },
			"volume_id":  func(t fsm.Transfer) any { return t.VolumeID },
			"project_id": func(t fsm.Transfer) any { return t.ProjectID },
		},
		Sorts: map[string]func(a, b fsm.Transfer) int{
			"name": byName, "display_name": byName,
			"volume_id": func(a, b fsm.Transfer) int { return cmp.Compare(a.VolumeID, b.VolumeID) },
		},
	})
}
