package manage

import (
	"fmt"
	"net/http"
	"strconv"

	"github.com/lockstep-storage/lockstep/api/internal/cinder/kit"
	"github.com/lockstep-storage/lockstep/api/internal/web"
	"github.com/lockstep-storage/lockstep/fsm"
)

// listManageable answers GET manageable_volumes.
func listManageable(x *kit.Exchange) error { return manageableList(x, manageable.summary) }

// detailManageable answers GET manageable_volumes/detail.
func detailManageable(x *kit.Exchange) error { return manageableList(x, manageable.detail) }

func manageableList(x *kit.Exchange, view func(manageable) map[string]any) error {
	q, err := readQuery(x)
	if err != nil {
		return err
	}
	svc, err := manager(x, q.host, q.cluster)
	if err != nil {
		return err
	}
	after, err := q.reference()
	if err != nil {
		return err
	}
	from, most := "", mostFound
	if q.byReference() {
		from, most = after, min(q.offset+q.limit, mostFound)
	}
	found, err := x.Manageable(x.Context(), svc.ClusterName(), from, most)
	if err != nil {
		return fmt.Errorf("list what could be adopted by %s: %w", svc.ClusterName(), err)
	}
	if len(found) >= mostFound && q.offset+q.limit > mostFound { //mutant:offset-beyond-what-was-found
		return web.FieldFault("offset", strconv.Itoa(q.offset),
			fmt.Sprintf("offset plus limit must be <= %d, because the storage has more volumes than that: sort by reference:asc, and use marker instead", mostFound))
	}
	if len(found) >= mostFound && !q.byReference() {
		return web.FieldFault("sort", x.Query.Get("sort"),
			fmt.Sprintf("sort must be reference:asc, because the storage has %d volumes or more. Read them in pages, with marker.", mostFound), "reference:asc")
	}
	x.State = nil // volumes may have been adopted meanwhile
	if err := x.EnsureFresh(); err != nil {
		return err
	}
	rows := manageableRows(x.State, svc.ClusterName(), found)
	if rows, err = q.page(rows, after); err != nil {
		return err
	}
	out := make([]any, 0, len(rows))
	for _, row := range rows {
		out = append(out, view(row))
	}
	return x.JSON(http.StatusOK, map[string]any{"manageable-volumes": out})
}

// manageable is one row of the list: a volume that can be adopted or already is.
type manageable struct {
	kit.Existing

	volume string // ID of the adopted volume, or empty
}

// alreadyManaged is Cinder's reason why an adopted volume cannot be adopted again.
const alreadyManaged = "already managed"

// Unmanaged returns the first of the volumes that a driver found and the log does not know,
// at most the given number. Like Cinder's, the list omits volumes that were created here.
func Unmanaged(state *fsm.State, found []kit.Existing, most int) []kit.Existing {
	var unknown []kit.Existing
	for _, e := range found {
		id, named := fsm.NamedBy(e.Reference)
		if _, managed := state.Volume(id); (!named || !managed) && len(unknown) < most { //mutant:known-volumes-manageable
			unknown = append(unknown, e)
		}
	}
	return unknown
}

// manageableRows lists the unknown volumes and the adopted ones at the site in use. An
// adopted volume appears under its original reference.
func manageableRows(state *fsm.State, group string, found []kit.Existing) []manageable {
	rows := make([]manageable, 0, len(found))
	for _, e := range Unmanaged(state, found, len(found)) {
		rows = append(rows, manageable{Existing: e})
	}
	cl, _ := state.Cluster(group)
	for v := range state.Volumes(0) {
		here := v.Cluster == group || v.Cluster == "" && v.Host == group
		if here && v.Reference != "" && v.Size > 0 && (v.Replicated || v.BackendID == cl.ActiveBackendID) {
			rows = append(rows, manageable{kit.Existing{Reference: v.Reference, SizeGiB: v.Size, Unsafe: alreadyManaged}, v.ID})
		}
	}
	return rows
}

func (m manageable) summary() map[string]any {
	return map[string]any{"reference": map[string]string{"source-name": m.Reference}, "size": m.SizeGiB, "safe_to_manage": m.Unsafe == ""}
}

func (m manageable) detail() map[string]any {
	row := m.summary()
	row["reason_not_safe"], row["cinder_id"], row["extra_info"] = kit.OrNull(m.Unsafe), kit.OrNull(m.volume), nil
	return row
}

// listManageableSnapshots answers GET manageable_snapshots and its detail. The list is
// always empty because no driver adopts snapshots.
func listManageableSnapshots(x *kit.Exchange) error {
	q, err := readQuery(x)
	if err != nil {
		return err
	}
	if _, err := manager(x, q.host, q.cluster); err != nil {
		return err
	}
	return x.JSON(http.StatusOK, map[string]any{"manageable-snapshots": []any{}})
}
