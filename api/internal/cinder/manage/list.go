package manage

import (
	"fmt"
	"net/http"
	"strconv"

	"github.com/lockstep-storage/lockstep/api/client"
	"github.com/lockstep-storage/lockstep/api/internal/cinder/kit"
	"github.com/lockstep-storage/lockstep/api/internal/web"
	"github.com/lockstep-storage/lockstep/fsm"
)

// finder asks the storage of a cluster for the first volumes or snapshots after a reference that could be managed.
// The result cut reports that the storage has at least [mostFound] of them.
type finder func(x *kit.Exchange, cluster, after string, most int) (rows []manageable, cut bool, err error)

// lists returns the handlers of the brief and the detailed list of volumes or snapshots.
func lists(noun string, find finder) (brief, detailed func(*kit.Exchange) error) {
	return func(x *kit.Exchange) error { return manageableList(x, noun, find, manageable.summary) },
		func(x *kit.Exchange) error { return manageableList(x, noun, find, manageable.detail) }
}

func manageableList(x *kit.Exchange, noun string, find finder, view func(manageable) map[string]any) error {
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

	// In the order of references, the storage can begin at the marker, and need not return more than the page.
	from := ""
	most := mostFound
	if q.byReference() {
		from = after
		most = min(q.offset+q.limit+1, mostFound)
	}

	var rows []manageable
	var cut bool
	err = x.Outlast(client.ManageableTime, func(func() bool) error {
		rows, cut, err = find(x, svc.ClusterName(), from, most)
		if err == nil && most < mostFound && hasDuplicateReferences(rows) { // the page may have to grow
			rows, cut, err = find(x, svc.ClusterName(), from, mostFound)
		}
		return err
	})
	if err != nil {
		return fmt.Errorf("list what could be adopted by %s: %w", svc.ClusterName(), err)
	}

	// If the storage has more than it returned, the result is valid only within that limit, and in the driver's
	// order.
	if cut && q.offset+q.limit > mostFound { //mutant:offset-beyond-what-was-found
		return web.FieldFault("offset", strconv.Itoa(q.offset),
			fmt.Sprintf("offset plus limit must be <= %d, because the storage has more %s than that: sort by reference:asc, and use marker instead", mostFound, noun))
	}
	if cut && !q.byReference() {
		return web.FieldFault("sort", x.Query.Get("sort"),
			fmt.Sprintf("sort must be reference:asc, because the storage has %d %s or more. Read them in pages, with marker.", mostFound, noun), "reference:asc")
	}

	if rows, err = q.page(rows, after); err != nil {
		return err
	}
	out := make([]any, 0, len(rows))
	for _, row := range rows {
		out = append(out, view(row))
	}
	return x.JSON(http.StatusOK, map[string]any{"manageable-" + noun: out})
}

// hasDuplicateReferences reports whether adjacent rows share a reference, as snapshots of different volumes may.
func hasDuplicateReferences(rows []manageable) bool {
	for i := 1; i < len(rows); i++ {
		if rows[i].Reference == rows[i-1].Reference {
			return true
		}
	}
	return false
}

// findVolumes is the [finder] of volumes.
func findVolumes(x *kit.Exchange, cluster, after string, most int) (rows []manageable, cut bool, err error) {
	found, err := x.Manageable(x.Context(), cluster, after, most)
	if err == nil {
		err = x.Refresh() // volumes may have been adopted meanwhile
	}
	if err != nil {
		return nil, false, err
	}
	return manageableRows(x.State, cluster, found), len(found) >= mostFound, nil
}

// manageable is one row of the list: a volume or snapshot that can be adopted or already is.
type manageable struct {
	kit.Existing

	id     string  // of its record, or empty
	source *string // the volume of a snapshot
}

// alreadyManaged is Cinder's reason why an adopted volume cannot be adopted again.
const alreadyManaged = "already managed"

// Unmanaged returns the first of the volumes that a driver found and the log does not know,
// at most the given number. Like Cinder's, the list omits volumes that were created here.
func Unmanaged(state *fsm.State, found []kit.Existing, most int) []kit.Existing {
	var unknown []kit.Existing
	for _, e := range found {
		if _, managed := state.VolumeNamed(e.Reference); !managed && len(unknown) < most { //mutant:known-volumes-manageable
			unknown = append(unknown, e)
		}
	}
	return unknown
}

// manageableRows lists the unknown volumes and the adopted ones at the active site. An
// adopted volume appears under its original reference.
func manageableRows(state *fsm.State, cluster string, found []kit.Existing) []manageable {
	rows := make([]manageable, 0, len(found))
	for _, e := range Unmanaged(state, found, len(found)) {
		rows = append(rows, manageable{Existing: e})
	}

	cl, _ := state.Cluster(cluster)
	for v := range state.Volumes(0) {
		inCluster := v.Cluster == cluster || (v.Cluster == "" && v.Host == cluster)
		isAdopted := v.Reference != "" && v.Size > 0
		atActiveSite := v.Replicated || v.BackendID == cl.ActiveBackendID
		if inCluster && isAdopted && atActiveSite {
			rows = append(rows, manageable{Reference: v.Reference, SizeGiB: v.Size, Unsafe: alreadyManaged, id: v.ID})
		}
	}
	return rows
}

func (m manageable) summary() map[string]any {
	row := map[string]any{"reference": map[string]string{"source-name": m.Reference}, "size": m.SizeGiB, "safe_to_manage": m.Unsafe == ""}
	if m.source != nil {
		row["source_reference"] = map[string]string{"source-name": *m.source}
	}
	return row
}

func (m manageable) detail() map[string]any {
	row := m.summary()
	row["reason_not_safe"] = kit.OrNull(m.Unsafe)
	row["cinder_id"] = kit.OrNull(m.id)
	row["extra_info"] = nil
	return row
}
