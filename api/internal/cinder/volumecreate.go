package cinder

import (
	"cmp"
	"fmt"
	"net/http"
	"slices"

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
	if !x.Repeated {
		if err := h.beginVolume(x, &v); err != nil {
			return err
		}
	}
	return x.answerCreated(v)
}

// beginVolume completes a volume from its source, type and group, places it and commits it.
func (h *Handlers) beginVolume(x *exchange, v *fsm.Volume) error {
	up, err := x.presence()
	if err != nil {
		return err
	}
	src, err := x.inherit(v)
	if err != nil {
		return err
	}
	inherited, _ := x.State.TypeNamed(src.VolumeType) // its name may be private
	t, err := x.wantedType(cmp.Or(v.VolumeType, inherited.ID, fsm.DefaultTypeName))
	if err != nil {
		return err
	}
	if err := x.checkConversion(v, &t, &inherited); err != nil {
		return err
	}
	g, err := x.groupFor(v, &t)
	if err != nil {
		return err
	}
	v.VolumeType, v.Replicated, v.Multiattach = t.Name, t.Replicated(), t.Multiattach()
	if err := h.placeVolume(x, v, cmp.Or(g.Cluster, src.Cluster, src.Host), up, &t); err != nil {
		return err
	}
	if err := x.create(v.ID, fsm.CreateVolume{Volume: *v}); err != nil {
		return groupRefusal(sourceRefusal(fmt.Errorf("create volume: %w", err)))
	}
	return nil
}

// asBegun returns a new volume without the results of its driver's call. That call may end
// before the node answers, and Cinder always answers first.
func (x *exchange) asBegun(asked fsm.Volume) fsm.Volume {
	v, ok := x.State.Volume(asked.ID)
	if !ok {
		return asked
	}
	v.Status, v.Nominal, v.UpdatedAt, v.ReplicationStatus, v.ProviderID = fsm.StatusCreating, false, 0, "", ""
	if v.Reference != "" {
		v.Size = 0
	}
	return v
}

// answerCreated answers with a volume whose creation has begun.
func (x *exchange) answerCreated(v fsm.Volume) error {
	v = x.asBegun(v)
	row := x.volumeRow(&v)
	if x.version >= withServiceUUID {
		row.SharedTargets = new(true)
	}
	if x.version >= withClusterName && x.Admin {
		row.Cluster = new(any) // Cinder's scheduler has not chosen a cluster yet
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

// inherit returns the volume that a new one is copied from, directly or through a snapshot, or
// the zero volume. It fills in the size unless the request sets it, the bootable flag and the host.
func (x *exchange) inherit(v *fsm.Volume) (src fsm.Volume, err error) {
	from, size := v.SourceVolumeID, int64(0)
	if v.SnapshotID != "" {
		sn, err := x.snapshot(v.SnapshotID)
		if err != nil {
			return src, err
		}
		if v.SourceVolumeID != "" {
			return src, web.BadRequest("%sMay specify only one of backup, imageRef, snapshot, source volume", prefixInvalid)
		}
		from, size = sn.VolumeID, sn.Size
	}
	switch {
	case from != "":
		src, err = x.volume(from)
	case v.Size == 0:
		err = web.BadRequest(web.MsgMalformed)
	}
	v.Size = cmp.Or(v.Size, size, src.Size)
	v.Bootable, v.Host = src.Bootable, src.Host //mutant:clone-is-not-bootable
	return src, err
}

// groupFor returns the group of a new volume, or the zero group. The request must name a type
// that the group supports.
func (x *exchange) groupFor(v *fsm.Volume, t *fsm.VolumeType) (g fsm.Group, err error) {
	if v.GroupID == "" {
		return g, nil
	}
	switch g, err = x.group(v.GroupID); {
	case err != nil:
	case v.VolumeType == "":
		err = web.BadRequest("%svolume_type must be provided when creating a volume in a group.", prefixInvalid)
	case !slices.Contains(g.VolumeTypes, t.ID):
		err = web.BadRequest("%sInvalid volume_type provided: %s (requested type must be supported by this group).", prefixInvalid, t.ID)
	}
	return g, err
}

// checkConversion refuses another type than the source's, unless Cinder could be sure that
// both are of the same backend: they name it, or there is only one service.
func (x *exchange) checkConversion(v *fsm.Volume, t, source *fsm.VolumeType) error {
	if source.ID == "" || t.ID == source.ID || backendOf(t) != "" && backendOf(t) == backendOf(source) {
		return nil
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
