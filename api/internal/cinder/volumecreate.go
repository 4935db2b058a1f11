package cinder

import (
	"cmp"
	"fmt"
	"net/http"
	"slices"
	"strings"

	"github.com/lockstep-storage/lockstep/api/internal/web"
	"github.com/lockstep-storage/lockstep/fsm"
	"github.com/lockstep-storage/lockstep/fsm/explain"
)

// createVolume answers POST volumes. If no service can create the volume, it returns the
// reason at once. Cinder would accept the request and later set the volume's status to
// error.
func (h *Handlers) createVolume(x *exchange) error {
	v, err := x.volumeAsked()
	if err != nil {
		return err
	}
	v.ID, v.Status = x.NewID("volume"), fsm.StatusCreating
	if x.Repeated {
		return x.answerCreated(v)
	}
	up, err := x.presence()
	if err != nil {
		return err
	}
	near, err := x.inherit(&v)
	if err != nil {
		return err
	}
	t, err := x.typeFor(&v)
	if err != nil {
		return err
	}
	v.VolumeType, v.Replicated, v.Multiattach = t.Name, t.Replicated(), t.Multiattach()
	g, _ := x.State.Group(v.GroupID)
	if near = cmp.Or(g.Cluster, near); near != "" {
		v.Host = cmp.Or(h.placeIn(x.State, near, up), v.Host) // the command explains why this host cannot serve
	} else if v.Host, err = h.place(x.State, up, &t); err != nil {
		return err
	}
	if err := x.refuseBroken(v.Host); err != nil {
		return err
	}
	if err := x.create(v.ID, fsm.CreateVolume{Volume: v}); err != nil {
		return groupRefusal(sourceRefusal(fmt.Errorf("create volume: %w", err)))
	}
	return x.answerCreated(v)
}

// answerCreated answers with a volume whose creation has begun.
func (x *exchange) answerCreated(v fsm.Volume) error {
	if created, ok := x.State.Volume(v.ID); ok {
		v = created
	}
	row := x.volumeRow(&v)
	if x.version >= withServiceUUID {
		row["shared_targets"] = true
	}
	if x.version >= withClusterName && x.Admin {
		row["cluster_name"] = nil // Cinder's scheduler has not chosen a cluster yet
	}
	return x.JSON(http.StatusAccepted, map[string]any{"volume": row})
}

const msgMultiattach = "multiattach parameter has been removed. The default behavior is to use multiattach enabled volume types." +
	" Contact your administrator to create a multiattach enabled volume type and use it to create multiattach volumes."

// volumeAsked returns the volume that the body describes.
func (x *exchange) volumeAsked() (fsm.Volume, error) {
	body, err := x.valid("volume_create", withStrictBodies)
	if err != nil {
		return fsm.Volume{}, err
	}
	asked := body.Sub("volume")
	if err := checkSource(asked); err != nil {
		return fsm.Volume{}, err
	}
	if zone := asked.Text("availability_zone"); zone != "" && zone != "nova" {
		return fsm.Volume{}, web.FieldFault("availability_zone", zone, fmt.Sprintf("Availability zone '%s' is invalid.", zone), "nova")
	}
	var size int64
	if asked.Has("size") {
		if size, err = gib(asked, "size"); err != nil {
			return fsm.Volume{}, err
		}
	}
	if raw, ok := asked["multiattach"]; ok && !asked.Has("multiattach") {
		return fsm.Volume{}, web.BadRequest("Value '%s' for 'multiattach' is not a boolean.", web.PyStr(raw))
	}
	if multiattach, err := asked.Flag("multiattach", "false"); err != nil || multiattach {
		return fsm.Volume{}, cmp.Or(err, web.BadRequest(msgMultiattach))
	}
	name, badName := short(asked, "name")
	description, badDescription := short(asked, "description")
	pairs, badPairs := pairsOf(asked, "metadata")
	return fsm.Volume{
		ProjectID: x.Project, UserID: x.User, Name: name, Description: description,
		Size: size, VolumeType: asked.Text("volume_type"), Metadata: pairs,
		SnapshotID: asked.Text("snapshot_id"), SourceVolumeID: asked.Text("source_volid"),
		GroupID: cmp.Or(asked.Text("group_id"), asked.Text("consistencygroup_id")),
	}, cmp.Or(badName, badDescription, badPairs)
}

// checkSource rejects sources that Lockstep does not support.
func checkSource(asked web.Object) error {
	if id := asked.Text("backup_id"); id != "" { // backups do not exist
		return web.NewFault(http.StatusNotFound, "Backup %s could not be found.", id)
	}
	for _, name := range []string{"imageRef", "image_id"} {
		if asked.Has(name) {
			return web.FieldFault(name, asked.Text(name), "Invalid image identifier or unable to access requested image.")
		}
	}
	return nil
}

// sourceRefusal translates a refusal about the volume's source into Cinder's words.
func sourceRefusal(err error) error {
	if r, ok := web.RefusedFor(err, fsm.ErrConflict); ok && (r.Field == "snapshot_id" || r.Field == "source_volid") {
		return web.BadRequest("%s", explain.Refusal(r))
	}
	return err
}

// typeFor returns the type of a new volume, which its group must support.
func (x *exchange) typeFor(v *fsm.Volume) (fsm.VolumeType, error) {
	if v.GroupID == "" {
		return x.wantedType(cmp.Or(v.VolumeType, fsm.DefaultTypeName))
	}
	g, err := x.group(v.GroupID)
	if err != nil {
		return fsm.VolumeType{}, err
	}
	if v.VolumeType == "" {
		return fsm.VolumeType{}, web.BadRequest("%svolume_type must be provided when creating a volume in a group.", prefixInvalid)
	}
	t, err := x.wantedType(v.VolumeType)
	if err == nil && !slices.Contains(g.VolumeTypes, t.ID) {
		err = web.BadRequest("%sInvalid volume_type provided: %s (requested type must be supported by this group).", prefixInvalid, t.ID)
	}
	return t, err
}

// inherit fills in what a new volume inherits from its source snapshot or volume: size and
// type unless the request sets them, the bootable flag and the host. It returns the
// source's cluster, where the volume has to be.
func (x *exchange) inherit(v *fsm.Volume) (cluster string, err error) {
	from, size := v.SourceVolumeID, int64(0)
	if v.SnapshotID != "" {
		sn, err := x.snapshot(v.SnapshotID)
		if err != nil {
			return "", err
		}
		if v.SourceVolumeID != "" {
			return "", web.BadRequest("%sMay specify only one of backup, imageRef, snapshot, source volume", prefixInvalid)
		}
		from, size = sn.VolumeID, sn.Size
	}
	if from == "" && v.Size == 0 {
		return "", web.BadRequest(web.MsgMalformed)
	}
	if from == "" {
		return "", nil
	}
	src, err := x.volume(from)
	if err != nil {
		return "", err
	}
	inherited, _ := volumeType(x.State, src.VolumeType)
	if err := x.checkConversion(v, &inherited); err != nil {
		return "", err
	}
	v.Size = cmp.Or(v.Size, size, src.Size)
	if v.GroupID == "" { // in a group, the request must name the type
		v.VolumeType = cmp.Or(v.VolumeType, inherited.ID)
	}
	v.Bootable, v.Host = src.Bootable, src.Host //mutant:clone-is-not-bootable
	return cmp.Or(src.Cluster, src.Host), nil
}

// checkConversion refuses another type than the source's, unless Cinder could be sure that
// both are of the same backend: they name it, or there is only one service.
func (x *exchange) checkConversion(v *fsm.Volume, source *fsm.VolumeType) error {
	if v.VolumeType == "" {
		return nil
	}
	t, err := x.wantedType(v.VolumeType)
	if err != nil || t.ID == source.ID || backendOf(&t) != "" && backendOf(&t) == backendOf(source) {
		return err
	}
	services := 0
	for range x.State.Services() {
		services++
	}
	if services == 1 {
		return nil
	}
	advice := "either match source volume, or omit type argument"
	if v.SnapshotID != "" {
		advice = "recommend omitting the type argument"
	}
	return web.BadRequest("%sInvalid volume_type provided: %s (requested type is not compatible; %s).", prefixInvalid, t.ID, advice)
}

// backendOf returns the backend that a type names, or "".
func backendOf(t *fsm.VolumeType) string {
	for _, kv := range t.ExtraSpecs {
		if kv.Key == "volume_backend_name" {
			return kv.Value
		}
	}
	return ""
}

// placeIn chooses the member of a cluster that creates a volume, preferably this node's
// own. It returns "" if the cluster has no member that could.
func (h *Handlers) placeIn(state *fsm.State, cluster string, up map[string]web.Presence) string {
	local := h.Local(cluster)
	cl, _ := state.Cluster(cluster)
	if hosts := servingIn(state, &cl, up); len(hosts) > 0 && !slices.Contains(hosts, local) {
		return hosts[0]
	}
	return local
}

// refuseBroken rejects a new volume for a member that is in error. It would stay creating.
func (x *exchange) refuseBroken(host string) error {
	svc, _ := x.State.Service(host)
	cl, _ := x.State.Cluster(svc.ClusterName())
	if why := cmp.Or(svc.CannotWork(&cl), x.State.Foreign(host)); why != nil { //mutant:copy-for-a-member-in-error
		return web.BadRequest("%sNo valid backend was found: %s cannot work: %s", prefixInvalid, host, web.Cut(explain.Refusal(why)))
	}
	return nil
}

// place chooses the service that creates a volume. It prefers this node's own service.
// The cluster must support all of the types.
func (h *Handlers) place(state *fsm.State, up map[string]web.Presence, types ...*fsm.VolumeType) (string, error) {
	var first string
	var reasons []string
	for cl := range state.Clusters() {
		if reason := unfit(state, &cl, types...); reason != "" {
			reasons = append(reasons, cl.Name+" "+reason)
			continue
		}
		hosts := servingIn(state, &cl, up)
		switch local := h.Local(cl.Name); {
		case len(hosts) == 0:
			reasons = append(reasons, cl.Name+" has no service that is up and enabled")
		case slices.Contains(hosts, local):
			return local, nil
		case first == "":
			first = hosts[0]
		}
	}
	if first != "" {
		return first, nil
	}
	if reasons == nil {
		reasons = []string{"there are no services"}
	}
	return "", web.BadRequest("%sNo valid backend was found: %s.", prefixInvalid, web.Cut(strings.Join(reasons, "; ")))
}

// servingIn returns the hosts of the cluster members that can work now.
func servingIn(state *fsm.State, cl *fsm.Cluster, up map[string]web.Presence) []string {
	var hosts []string
	for svc := range state.Members(cl.Name) {
		if up[svc.Host].Up && !svc.Disabled && web.ProblemOf(state, cl, &svc) == "" {
			hosts = append(hosts, svc.Host)
		}
	}
	return hosts
}

// otherBackend returns a reason if the type requires a different backend from the
// group's, or "".
func otherBackend(group string, t *fsm.VolumeType) string {
	_, backend, _ := strings.Cut(group, "@")
	if named := backendOf(t); named != "" && named != backend {
		return fmt.Sprintf("is not of backend %q", named)
	}
	return ""
}

// unfit returns why a cluster cannot take new volumes of all the types, or "".
func unfit(state *fsm.State, cl *fsm.Cluster, types ...*fsm.VolumeType) string {
	f, unfinished := state.Unfinished(cl.Name)
	for _, t := range types {
		if reason := otherBackend(cl.Name, t); reason != "" {
			return reason
		}
		switch {
		case unfinished && f.Phase != fsm.Switching:
			return "is failing over: failover " + f.ID
		case cl.Held:
			return "is held: its last failover failed with its outcome unknown"
		case cl.Frozen:
			return "is frozen"
		case cl.Disabled:
			return strings.TrimSuffix("is disabled: "+cl.DisabledReason, ": ")
		case t.Replicated() && len(state.Targets(cl.Name)) == 0:
			return "has no replication targets"
		}
	}
	return ""
}
