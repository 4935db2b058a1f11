package volume

import (
	"cmp"
	"net/http"
	"strings"

	"github.com/lockstep-storage/lockstep/api/internal/cinder/kit"
	"github.com/lockstep-storage/lockstep/api/internal/cinder/kit/placement"
	"github.com/lockstep-storage/lockstep/api/internal/web"
	"github.com/lockstep-storage/lockstep/fsm"
	"github.com/lockstep-storage/lockstep/fsm/explain"
)

// reimageVolume answers os-reimage, which replaces a volume's data by an image.
func reimageVolume(x *kit.Exchange, v *fsm.Volume, args web.Object) error {
	reserved, err := args.Flag("reimage_reserved", "false")
	if err != nil {
		return err
	}
	if reserved { // whatever the status is now: it may change before the commit
		if err := x.Allowed("volume:reimage_reserved"); err != nil {
			return err
		}
	}

	cmd := fsm.ReimageVolume{ID: v.ID, Host: x.LocalFor(v), Reserved: reserved}
	if err := checkCopies(x, v); err != nil {
		return err
	}
	if len(x.State.Attachments(v.ID)) > 1 {
		return web.NewFault(http.StatusConflict, "Cannot re-image a volume which is attached to more than one server.")
	}

	img, err := x.Glance.Image(x.Context(), x.Credential(), args.Text("image_id"))
	if hidden(err) {
		return web.NewFault(http.StatusNotFound, "Image %s could not be found.", args.Text("image_id"))
	}
	if err != nil {
		return glanceFault(x, err)
	}
	return reimage(x, v, &img, cmd)
}

func reimage(x *kit.Exchange, v *fsm.Volume, img *kit.Image, cmd fsm.ReimageVolume) (err error) {
	t, _ := x.State.TypeNamed(v.VolumeType)
	if err := cmp.Or(checkImage(img, v.Size), checkImageFits(img, &t, v.Size)); err != nil {
		return err
	}
	cmd.Image, cmd.Metadata, err = prepareImageCopy(x, img)
	if err != nil {
		return err
	}

	// An encrypted image brings its own key. For a plain one, the member needs the volume's key, if it has one.
	switch {
	case cmd.Image.Encrypted && v.KeyID == "":
		err = web.BadRequest("Image %s is unacceptable: it is encrypted, and the volume is not. Create a volume of an encrypted type from it.", img.ID)
	case cmd.Image.Encrypted:
		cmd.KeyID, err = x.Keys().CopyOver(v, img.Properties[imageKey])
	default:
		err = x.Keys().Lend(v.KeyID)
	}
	if err != nil {
		return err
	}
	return statusFault(x.Keys().Settle(x.ActOnVolume(v, cmd), v.ID, cmd.KeyID), v)
}

// checkCopies refuses a copy between a volume and an image, unless both this node and the volume's
// driver can make it.
func checkCopies(x *kit.Exchange, v *fsm.Volume) error {
	if x.Glance == nil {
		return web.BadRequest(msgNoGlance)
	}
	if v.Host == "" {
		return web.BadRequest("Invalid volume: Volume %s is on no backend. Delete it, and create another.", v.ID)
	}
	return placement.CopiesImages(x.State, placement.OfVolume(x.State, v))
}

// statusFault translates a refusal for a volume's status into Cinder's words.
func statusFault(err error, v *fsm.Volume) error {
	if r, ok := web.RefusedFor(err, fsm.ErrConflict); ok && r.Reason == fsm.VolumeStatusInvalid {
		return web.BadRequest("Invalid volume: Volume %s status must be %s, but current status is %s.", v.ID, strings.Join(r.Allowed, " or "), r.Value)
	}
	return err
}

// revertVolume answers revert, which replaces a volume's data by that of its latest snapshot.
func revertVolume(x *kit.Exchange, v *fsm.Volume, args web.Object) error {
	cmd := fsm.RevertVolume{ID: v.ID, SnapshotID: args.Text("snapshot_id"), Host: x.LocalFor(v)}
	latest := x.State.LatestSnapshot(v.ID)
	if latest == "" {
		return web.BadRequest("Volume %s doesn't have any snapshots.", v.ID)
	}
	if _, err := x.Snapshot(cmd.SnapshotID); err != nil || cmd.SnapshotID != latest {
		return web.BadRequest("Specified snapshot %s is not the latest one of volume %s.", cmd.SnapshotID, v.ID)
	}
	if able, _ := x.State.Abilities(placement.OfVolume(x.State, v).Cluster); !able.Revert {
		return web.BadRequest("Invalid volume: The driver of volume %s does not offer to revert. Create a volume from the snapshot instead.", v.ID)
	}
	err := x.ActOnVolume(v, cmd)
	if r, ok := web.RefusedFor(err, fsm.ErrConflict); ok && (r.Field == "status" || r.Reason == fsm.SnapshotNotAvailable) {
		return web.NewFault(http.StatusConflict, "Can't revert volume %s to its latest snapshot %s. %s", v.ID, latest, explain.Refusal(r))
	}
	return err
}
