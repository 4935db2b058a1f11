package volume

import (
	"cmp"
	"errors"
	"fmt"
	"net/http"
	"slices"

	"github.com/lockstep-storage/lockstep/api/internal/cinder/kit"
	"github.com/lockstep-storage/lockstep/api/internal/cinder/kit/placement"
	"github.com/lockstep-storage/lockstep/api/internal/web"
	"github.com/lockstep-storage/lockstep/fsm"
	"github.com/lockstep-storage/lockstep/fsm/explain"
)

// order is a request for a new volume.
type order struct {
	fsm.Volume

	zone     string
	imageRef *string   // nil if the request names no image
	image    kit.Image // the one to copy; zero without one
	facts    fsm.Image
	backupID string
	restores bool // the request is a restore of the backup, which names no volume
	untyped  bool // the default type applies
	hints    web.Object
	choices  []fsm.Choice
}

// createVolume answers POST volumes. If no service can create the volume now, it returns the
// reason at once. Cinder would accept the request and later set the volume's status to
// error.
func createVolume(x *kit.Exchange) error {
	o, err := orderAsked(x)
	if err != nil {
		return err
	}
	o.ID = x.NewID("volume")
	o.Status = fsm.StatusCreating

	if !x.Repeated {
		if err := o.resolveBackup(x); err != nil {
			return err
		}
		if err := o.resolveImage(x); err != nil {
			return err
		}
		if err := recordUnmet(x, &o.Volume, o.begin(x)); err != nil {
			return err
		}
	}
	return answerCreated(x, o.Volume)
}

// resolveImage asks Glance about the image of an order, which may stand for a snapshot.
func (o *order) resolveImage(x *kit.Exchange) error {
	if o.imageRef == nil {
		return nil
	}
	if err := x.Allowed("volume:create_from_image"); err != nil {
		return err
	}

	img, err := findImage(x, *o.imageRef)
	if err != nil {
		return err
	}
	snapshot := bootSnapshot(&img)
	switch {
	case o.SnapshotID != "" || o.SourceVolumeID != "":
		return web.BadRequest(msgOneSource)
	case snapshot != "" && x.Version >= withNovaImages:
		o.SnapshotID = snapshot
		return nil
	case o.Size == 0:
		return web.BadRequest(web.MsgMalformed)
	}

	o.image = img
	if err := cmp.Or(checkImage(&img, o.Size), x.EnsureFresh()); err != nil {
		return err
	}
	o.facts, o.ImageMetadata, err = prepareImageCopy(x, &img)
	return err
}

func (o *order) command(x *kit.Exchange) fsm.Command {
	cmd := fsm.CreateVolume{Volume: o.Volume, Image: o.facts, Choices: o.choices, BackupID: o.backupID}
	if o.image.ID != "" {
		cmd.CacheID = x.NewID("cache")
	}
	cmd.Volume.RequestedZone = o.zone
	cmd.Volume.InitialStatus = o.initialStatus()
	cmd.Untyped = o.untyped && o.Replicated
	return cmd
}

// typeOrDefault returns the type with an id or a name, or without one the project's default.
func typeOrDefault(x *kit.Exchange, named string) (fsm.VolumeType, error) {
	t, err := x.WantedType(cmp.Or(named, x.State.DefaultTypeOf(x.Project)))
	if err != nil && named == "" {
		return t, web.NewFault(http.StatusNotFound, "The project has no access to its default volume type. Name a type, or ask an administrator for access.")
	}
	return t, err
}

// begin completes a volume from its source, type and group, places it and commits it.
func (o *order) begin(x *kit.Exchange) error {
	up, err := x.FreshPresence()
	if err != nil {
		return err
	}

	v := &o.Volume
	src, err := inherit(x, v)
	if err != nil {
		return err
	}

	// The type comes from the request, the source, the backup or the image, in that order, or else is the default.
	inherited, _ := x.State.TypeNamed(src.VolumeType) // its name may be private
	named := cmp.Or(v.VolumeType, inherited.ID, o.typeOfBackup(x), o.image.Properties["cinder_img_volume_type"])
	t, err := typeOrDefault(x, named)
	if err != nil {
		return err
	}
	o.untyped = named == ""
	if o.untyped && v.GroupID == "" {
		t = x.State.DefaultTypeIn(o.zone, x.Project, &t)
	}
	if err := checkConversion(x, v, &t, &inherited); err != nil {
		return err
	}

	// A copy must be placed with its source, and a member of a group with its group.
	g, err := groupFor(x, v, &t)
	if err != nil {
		return err
	}
	near := placement.OfVolume(x.State, &src)
	if g.ID != "" {
		near = placement.OfGroup(x.State, &g)
		near.Pool = src.PoolName()
	}

	if err := mayCreate(x, v, &t); err != nil {
		return err
	}

	v.VolumeType = t.Name
	v.Replicated = t.Replicated()
	v.Multiattach = t.Multiattach()

	demand := placement.Demand{
		Zone:   o.zone,
		Types:  []*fsm.VolumeType{&t},
		Image:  o.image.ID != "",
		Backup: o.backupID,
		Volume: v,
		GiB:    v.Size,
	}
	if demand.Hints, err = placement.HintsOf(x, o.hints); err != nil {
		return err
	}
	if o.choices, err = placement.Volume(x, v, near, up, demand); err != nil {
		return err
	}

	if v.KeyID, err = o.key(x, &t, &src); err != nil {
		return err
	}
	if err := x.Keys().Settle(x.Create(v.ID, o.command(x)), v.ID, v.KeyID); err != nil {
		return kit.GroupRefusal(sourceRefusal(fmt.Errorf("create volume: %w", err)))
	}
	return nil
}

// mayCreate applies the policies for the source, the group and the type of a new volume.
func mayCreate(x *kit.Exchange, v *fsm.Volume, t *fsm.VolumeType) error {
	return cmp.Or(x.MayRead(kit.KindSnapshot, v.SnapshotID), x.MayRead(kit.KindVolume, v.SourceVolumeID),
		x.MayRead(kit.KindGroup, v.GroupID), x.MayShare(t, nil))
}

// recordUnmet records a volume in error, with a message, if no pool passes the filters.
// Clients of Cinder rely on that. It returns any other refusal.
func recordUnmet(x *kit.Exchange, v *fsm.Volume, refused error) error {
	unmet, ok := errors.AsType[*placement.UnmetError](refused)
	if !ok {
		return refused
	}
	return x.Create(v.ID, fsm.RecordUnplaced{Volume: *v, Why: web.Cut(unmet.Reasons)})
}

// asBegun returns a new volume without the results of its driver's call. That call may end
// before the node answers, and Cinder always answers first.
func asBegun(x *kit.Exchange, asked fsm.Volume) fsm.Volume {
	v, ok := x.State.Volume(asked.ID)
	if !ok {
		return asked
	}

	v.Status = fsm.StatusCreating
	v.Nominal = false
	v.UpdatedAt = 0
	v.ReplicationStatus = ""
	v.ProviderID = ""
	if v.Reference != "" { // the size of a managed volume comes from the driver too
		v.Size = 0
	}
	return v
}

// answerCreated answers with a volume whose creation has begun.
func answerCreated(x *kit.Exchange, v fsm.Volume) error {
	v = asBegun(x, v)
	row := versionedRow(x, &v)
	if x.Version >= withServiceUUID {
		row.SharedTargets = new(any(true))
	}
	if x.Version >= withClusterName && x.Admin {
		row.Cluster = new(any) // Cinder's scheduler has not chosen a cluster yet
	}
	return x.JSON(http.StatusAccepted, map[string]any{"volume": row})
}

const msgMultiattach = "multiattach parameter has been removed. The default behavior is to use multiattach enabled volume types." +
	" Contact your administrator to create a multiattach enabled volume type and use it to create multiattach volumes."

const msgOneSource = kit.PrefixInvalid + "May specify only one of backup, imageRef, snapshot, source volume"

// orderAsked returns the order that the body describes.
func orderAsked(x *kit.Exchange) (order, error) {
	body, err := x.Valid("volume_create", withStrictBodies)
	if err != nil {
		return order{}, err
	}
	asked := body.Sub("volume")
	v, err := volumeAsked(x, asked)
	return order{
		Volume:   v,
		hints:    body.Sub("OS-SCH-HNT:scheduler_hints"),
		zone:     asked.Text("availability_zone"),
		backupID: asked.Text("backup_id"),
		imageRef: cmp.Or(kit.Maybe(asked, "image_id"), kit.Maybe(asked, "imageRef")),
	}, err
}

func volumeAsked(x *kit.Exchange, asked web.Object) (_ fsm.Volume, err error) {
	var size int64
	if asked.Has("size") {
		if size, err = kit.GiB(asked, "size"); err != nil {
			return fsm.Volume{}, err
		}
	}

	if raw, ok := asked["multiattach"]; ok && !asked.Has("multiattach") {
		return fsm.Volume{}, web.BadRequest("Value '%s' for 'multiattach' is not a boolean.", web.PyStr(raw))
	}
	multiattach, err := asked.Flag("multiattach", "false")
	if err != nil {
		return fsm.Volume{}, err
	}
	if multiattach {
		return fsm.Volume{}, web.BadRequest(msgMultiattach)
	}

	name, badName := kit.ShortText(asked, "name")
	description, badDescription := kit.ShortText(asked, "description")
	pairs, badPairs := kit.PairsOf(asked, "metadata")
	return fsm.Volume{
		ProjectID:      x.Project,
		UserID:         x.User,
		Name:           name,
		Description:    description,
		Size:           size,
		VolumeType:     asked.Text("volume_type"),
		Metadata:       pairs,
		SnapshotID:     asked.Text("snapshot_id"),
		SourceVolumeID: asked.Text("source_volid"),
		GroupID:        cmp.Or(asked.Text("group_id"), asked.Text("consistencygroup_id")),
	}, cmp.Or(badName, badDescription, badPairs)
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
func inherit(x *kit.Exchange, v *fsm.Volume) (src fsm.Volume, err error) {
	sourceID := v.SourceVolumeID
	var snapshotSize int64
	if v.SnapshotID != "" {
		sn, err := x.Snapshot(v.SnapshotID)
		if err != nil {
			return src, err
		}
		if v.SourceVolumeID != "" {
			return src, web.BadRequest(msgOneSource)
		}
		sourceID = sn.VolumeID
		snapshotSize = sn.Size
	}

	switch {
	case sourceID != "":
		src, err = x.Volume(sourceID)
	case v.Size == 0: // a volume without a source needs a size
		err = web.BadRequest(web.MsgMalformed)
	}

	v.Size = cmp.Or(v.Size, snapshotSize, src.Size)
	v.Bootable = src.Bootable //mutant:clone-is-not-bootable
	v.Host = src.Host
	return src, err
}

// groupFor returns the group of a new volume, or the zero group. The request must name a type
// that the group supports.
func groupFor(x *kit.Exchange, v *fsm.Volume, t *fsm.VolumeType) (g fsm.Group, err error) {
	if v.GroupID == "" {
		return g, nil
	}
	g, err = x.Group(v.GroupID)
	if err != nil {
		return g, err
	}

	if v.VolumeType == "" {
		return g, web.BadRequest("%svolume_type must be provided when creating a volume in a group.", kit.PrefixInvalid)
	}
	if !slices.Contains(g.VolumeTypes, t.ID) {
		return g, web.BadRequest("%sInvalid volume_type provided: %s (requested type must be supported by this group).",
			kit.PrefixInvalid, t.ID)
	}
	return g, nil
}

// checkConversion refuses another type than the source's, unless Cinder could be sure that
// both are of the same backend: they name it, or there is only one service.
func checkConversion(x *kit.Exchange, v *fsm.Volume, t, source *fsm.VolumeType) error {
	if source.ID == "" || t.ID == source.ID {
		return nil
	}
	if backend := placement.BackendOf(t); backend != "" && backend == placement.BackendOf(source) {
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
	return web.BadRequest("%sInvalid volume_type provided: %s (requested type is not compatible; %s).", kit.PrefixInvalid, t.ID, advice)
}

// AnswerManaged answers with a volume whose adoption has begun.
func AnswerManaged(x *kit.Exchange, v fsm.Volume) error {
	v = asBegun(x, v)
	return x.JSON(http.StatusAccepted, map[string]any{"volume": legacyVolumeRow(x, &v)})
}
