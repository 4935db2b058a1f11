package cinder

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strconv"
	"strings"

	"github.com/lockstep-storage/lockstep/api/internal/web"
	"github.com/lockstep-storage/lockstep/fsm"
)

// Existing is a volume on a cluster's storage that an operator could adopt.
type Existing struct {
	Reference string `json:"reference"`
	SizeGiB   int64  `json:"size_gib"`
	Unsafe    string `json:"unsafe,omitempty"` // why it must not be adopted; empty if it may be
}

const msgUnavailable = "Service is unavailable at this time."

// listManageable answers GET manageable_volumes.
func (h *Handlers) listManageable(x *exchange) error { return h.manageableList(x, manageable.summary) }

// detailManageable answers GET manageable_volumes/detail.
func (h *Handlers) detailManageable(x *exchange) error { return h.manageableList(x, manageable.detail) }

func (h *Handlers) manageableList(x *exchange, view func(manageable) map[string]any) error {
	q, err := x.manageableQuery()
	if err != nil {
		return err
	}
	svc, err := h.manager(x, q.host, q.cluster)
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
	found, err := h.Manageable(x.Context(), svc.ClusterName(), from, most)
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
	Existing

	volume string // ID of the adopted volume, or empty
}

// alreadyManaged is Cinder's reason why an adopted volume cannot be adopted again.
const alreadyManaged = "already managed"

// Unmanaged returns the first of the volumes that a driver found and the log does not know,
// at most the given number. Like Cinder's, the list omits volumes that were created here.
func Unmanaged(state *fsm.State, found []Existing, most int) []Existing {
	var unknown []Existing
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
func manageableRows(state *fsm.State, group string, found []Existing) []manageable {
	rows := make([]manageable, 0, len(found))
	for _, e := range Unmanaged(state, found, len(found)) {
		rows = append(rows, manageable{Existing: e})
	}
	cl, _ := state.Cluster(group)
	for v := range state.Volumes(0) {
		here := v.Cluster == group || v.Cluster == "" && v.Host == group
		if here && v.Reference != "" && v.Size > 0 && (v.Replicated || v.BackendID == cl.ActiveBackendID) {
			rows = append(rows, manageable{Existing{Reference: v.Reference, SizeGiB: v.Size, Unsafe: alreadyManaged}, v.ID})
		}
	}
	return rows
}

func (m manageable) summary() map[string]any {
	return map[string]any{"reference": map[string]string{"source-name": m.Reference}, "size": m.SizeGiB, "safe_to_manage": m.Unsafe == ""}
}

func (m manageable) detail() map[string]any {
	row := m.summary()
	row["reason_not_safe"], row["cinder_id"], row["extra_info"] = orNull(m.Unsafe), orNull(m.volume), nil
	return row
}

// manageableQuery holds the parameters of the list.
type manageableQuery struct {
	host, cluster string
	marker        string
	limit, offset int
	orders        []order
}

func (x *exchange) manageableQuery() (q manageableQuery, err error) {
	if q.host, q.cluster, err = x.hostOrCluster(x.Query.Get("host"), x.Query.Get("cluster"), withManageableCluster); err != nil {
		return q, err
	}
	q.marker = x.Query.Get("marker")
	if q.limit, err = x.Number("limit", web.MaxLimit); err != nil {
		return q, err
	}
	if q.offset, err = x.offset(); err != nil {
		return q, err
	}
	q.limit = min(q.limit, web.MaxLimit)
	if q.orders, err = x.ordersBy("reference", func(key, dir string) error {
		switch {
		case key != "reference" && key != "size":
			return web.FieldFault("sort", web.Cut(key), "Invalid sort keys passed: "+web.Cut(key), "reference", "size")
		case dir != "asc" && dir != "desc":
			return web.FieldFault("sort", web.Cut(dir), "Invalid sort dirs passed: "+web.Cut(dir), "asc", "desc")
		}
		return nil
	}); err != nil {
		return q, err
	}
	return q, nil
}

// hostOrCluster returns its arguments if exactly one is set. Below the microversion
// since, it ignores cluster.
func (x *exchange) hostOrCluster(host, cluster string, since microversion) (string, string, error) {
	message := "One and only one of cluster and host must be set."
	if x.version < since {
		cluster, message = "", "Host field is missing."
	}
	if (host == "") == (cluster == "") {
		return "", "", web.BadRequest("%s%s", prefixInvalid, message)
	}
	return host, cluster, nil
}

// reference returns the reference in the marker, which is an object in JSON. It is empty
// without a marker.
func (q *manageableQuery) reference() (string, error) {
	if q.marker == "" {
		return "", nil
	}
	var want map[string]string
	if err := json.Unmarshal([]byte(q.marker), &want); err != nil {
		return "", web.FieldFault("marker", web.Cut(q.marker), fmt.Sprintf("%smarker %s can not be analysed, please use json like format", prefixInvalid, web.Cut(q.marker)))
	}
	if len(want) != 1 || want["source-name"] == "" {
		return "", q.noMarker()
	}
	return want["source-name"], nil
}

func (q *manageableQuery) noMarker() error {
	return web.FieldFault("marker", web.Cut(q.marker), fmt.Sprintf("%smarker not found: %s", prefixInvalid, web.Cut(web.PyStr(json.RawMessage(q.marker)))))
}

// mostFound limits how many volumes the members of a cluster are asked for, so that their
// answer fits into a message between nodes.
const mostFound = 5000

// byReference reports whether the list is in the order in which drivers return it. Such a list
// can begin anywhere, so it reaches all volumes. Others have the first mostFound. Once some of
// these are managed, others follow.
func (q *manageableQuery) byReference() bool {
	return q.orders[0].key == "reference" && !q.orders[0].desc
}

// page returns the requested rows after a reference. In the order of references, that one
// need not exist any more: it may have been adopted since.
func (q *manageableQuery) page(rows []manageable, after string) ([]manageable, error) {
	slices.SortStableFunc(rows, q.compare)
	begin := 0
	switch {
	case after == "":
	case q.byReference():
		begin, _ = slices.BinarySearchFunc(rows, after, func(m manageable, after string) int {
			if m.Reference <= after {
				return -1
			}
			return 1
		})
	default:
		at := slices.IndexFunc(rows, func(m manageable) bool { return m.Reference == after })
		if at < 0 {
			return nil, q.noMarker()
		}
		begin = at + 1
	}
	begin = min(begin+q.offset, len(rows))
	return rows[begin:min(begin+q.limit, len(rows))], nil
}

func (q *manageableQuery) compare(a, b manageable) int {
	for _, o := range q.orders {
		c := cmp.Compare(a.SizeGiB, b.SizeGiB)
		if o.key == "reference" {
			c = cmp.Compare(a.Reference, b.Reference)
		}
		if o.desc {
			c = -c
		}
		if c != 0 {
			return c
		}
	}
	return 0
}

// manager returns the service that adopts a volume: on host, or a member of cluster.
func (h *Handlers) manager(x *exchange, host, cluster string) (svc fsm.Service, err error) {
	up, err := x.presence()
	if err != nil {
		return svc, err
	}
	var known bool
	if host != "" {
		svc, known = x.State.Service(withoutPool(host))
	} else {
		svc, known = memberUp(x.State, withoutPool(cluster), h.Local(withoutPool(cluster)), up)
	}
	cl, _ := x.State.Cluster(svc.ClusterName())
	disabled := svc.Disabled && (svc.Cluster == "" || cl.Disabled)
	switch {
	case !known && host != "":
		return svc, web.NewFault(http.StatusNotFound, "Service cinder-volume could not be found on host %s.", web.Cut(withoutPool(host)))
	case !known:
		return svc, web.NewFault(http.StatusNotFound, "Service cinder-volume could not be found.")
	case disabled || !up[svc.Host].Up:
		return svc, web.BadRequest(msgUnavailable)
	}
	return svc, nil
}

// memberUp returns a cluster member. It prefers one that is up, then one that can work, and
// then this node's own.
func memberUp(state *fsm.State, cluster, local string, up map[string]web.Presence) (found fsm.Service, ok bool) {
	cl, _ := state.Cluster(cluster)
	best := 0
	for svc := range state.Members(cluster) {
		if svc.Cluster != cluster {
			continue // a standalone service
		}
		fit := 1
		for i, good := range []bool{svc.Host == local, web.ProblemOf(state, &cl, &svc) == "", up[svc.Host].Up} { //mutant:adopted-by-the-broken
			if good {
				fit += 1 << i
			}
		}
		if fit > best {
			found, best = svc, fit
		}
	}
	return found, best > 0
}

// manageVolume answers POST manageable_volumes, which adopts a volume that exists on the
// storage. If the reference is unknown there, the new volume ends up in status error.
func (h *Handlers) manageVolume(x *exchange) error {
	body, err := x.valid("volume_manage", withManageCluster)
	if err != nil {
		return err
	}
	asked := body.Sub("volume")
	if x.Repeated {
		return x.answerManaged(fsm.Volume{ID: x.NewID("volume"), ProjectID: x.Project})
	}
	host, cluster, err := x.hostOrCluster(asked.Text("host"), asked.Text("cluster"), withManageCluster)
	if err != nil {
		return err
	}
	v, err := x.volumeManaged(asked)
	if err != nil {
		return err
	}
	svc, err := h.manager(x, host, cluster)
	if f, ok := errors.AsType[*web.Fault](err); ok && f.Status == http.StatusNotFound { // Cinder words this error differently here
		if host != "" {
			return web.BadRequest("Host '%s' not found", web.Cut(host))
		}
		return web.BadRequest("Cluster '%s' not found", web.Cut(cluster))
	}
	if err != nil {
		return err
	}
	if err := x.refuseBroken(svc.Host); err != nil {
		return err
	}
	v.ID, v.Host, v.Status = x.NewID("volume"), svc.Host, fsm.StatusCreating
	if err := x.create(v.ID, fsm.ManageVolume{Volume: v}); err != nil {
		return fmt.Errorf("manage volume: %w", err)
	}
	return x.answerManaged(v)
}

// answerManaged answers with a volume whose adoption has begun.
func (x *exchange) answerManaged(v fsm.Volume) error {
	v = x.asBegun(v)
	return x.JSON(http.StatusAccepted, map[string]any{"volume": x.legacyVolumeRow(&v)})
}

// volumeManaged returns the volume that the body describes.
func (x *exchange) volumeManaged(asked web.Object) (v fsm.Volume, err error) {
	v = fsm.Volume{
		ProjectID: x.Project, UserID: x.User, Name: strings.TrimSpace(asked.Text("name")), Description: strings.TrimSpace(asked.Text("description")),
		Metadata: pairs(asked.Sub("metadata")), Reference: reference(asked, "ref"),
	}
	if v.Bootable, err = asked.Flag("bootable", "false"); err != nil {
		return v, err
	}
	if az := asked.Text("availability_zone"); az != "" && az != zone {
		return v, web.FieldFault("availability_zone", az, fmt.Sprintf("Availability zone '%s' is invalid.", web.Cut(az)), zone)
	}
	if err := x.EnsureFresh(); err != nil {
		return v, err
	}
	wanted := cmp.Or(asked.Text("volume_type"), fsm.DefaultTypeName)
	managed := false
	if id, ok := fsm.NamedBy(v.Reference); ok {
		_, managed = x.State.Volume(id)
	}
	t, known := x.volumeType(wanted)
	v.VolumeType, v.Replicated, v.Multiattach = t.Name, t.Replicated(), t.Multiattach()
	switch {
	case !known:
		return v, web.FieldFault("volume_type", wanted, fmt.Sprintf("Invalid volume type: Cannot find requested '%s' volume type", web.Cut(wanted)))
	case managed:
		return v, web.BadRequest("Invalid volume: Unable to manage existing volume. The volume is already managed")
	}
	return v, nil
}

// unmanageVolume answers os-unmanage, which removes a volume from the state but keeps
// its data on the storage.
func (h *Handlers) unmanageVolume(x *exchange, host string, v *fsm.Volume, _ web.Object) error {
	if err := x.deletion(x.Commit(v.ID, fsm.UnmanageVolume{ID: v.ID, Host: host}), v, msgVolumeBusy); err != nil {
		return err
	}
	x.empty(http.StatusAccepted, web.TypeHTML)
	return nil
}

const msgRetype = "Invalid volume: Retype needs volume to be in available or in-use state, not be part of an active migration or a consistency group," +
	" requested type has to be different that the one from the volume, and for in-use volumes front-end qos specs cannot change."

// listManageableSnapshots answers GET manageable_snapshots and its detail. The list is
// always empty because no driver adopts snapshots.
func (h *Handlers) listManageableSnapshots(x *exchange) error {
	q, err := x.manageableQuery()
	if err != nil {
		return err
	}
	if _, err := h.manager(x, q.host, q.cluster); err != nil {
		return err
	}
	return x.JSON(http.StatusOK, map[string]any{"manageable-snapshots": []any{}})
}
