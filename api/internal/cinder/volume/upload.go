package volume

import (
	"cmp"
	"net/http"
	"slices"
	"strings"

	"github.com/lockstep-storage/lockstep/api/internal/cinder/kit"
	"github.com/lockstep-storage/lockstep/api/internal/web"
	"github.com/lockstep-storage/lockstep/fsm"
)

// uploadVolume answers os-volume_upload_image. The caller creates the image and so owns it. A
// member then fills it.
func uploadVolume(x *kit.Exchange, v *fsm.Volume, args web.Object) error {
	img, err := imageAsked(x, v, args)
	if err != nil {
		return err
	}
	force, err := args.Flag("force", "false")
	if err != nil {
		return err
	}

	cmd := fsm.UploadVolume{ID: v.ID, Host: x.LocalFor(v), Image: factsOf(&img), Force: force}
	if x.Answered() { // the image exists already
		err = x.Commit(v.ID, cmd)
	} else {
		err = beginUpload(x, v, &img, cmd)
	}
	if err != nil {
		return statusFault(err, v)
	}

	t, _ := kit.VolumeType(x.State, v.VolumeType)
	row := map[string]any{
		"id":                  v.ID,
		"status":              fsm.StatusUploading,
		"size":                v.Size,
		"updated_at":          kit.Stamp(v.UpdatedAt),
		"display_description": kit.OrNull(v.Description),
		"volume_type":         map[string]string{"id": t.ID, "name": t.Name},
		"image_id":            img.ID,
		"image_name":          img.Name,
		"disk_format":         img.DiskFormat,
		"container_format":    img.ContainerFormat,
	}
	if x.Version >= withUploadVisibility {
		row["visibility"] = img.Visibility
		row["protected"] = img.Protected
	}
	return x.JSON(http.StatusAccepted, map[string]any{"os-volume_upload_image": row})
}

// beginUpload creates the image and commits its upload. If the log refuses, it deletes the image.
func beginUpload(x *kit.Exchange, v *fsm.Volume, img *kit.Image, cmd fsm.UploadVolume) error {
	if err := cmp.Or(checkCopies(x, v), cmd.Check(x.State)); err != nil {
		return err
	}
	if v.KeyID != "" && (img.DiskFormat != "raw" || img.ContainerFormat != "bare") {
		return web.BadRequest("An encrypted volume uploaded as an image must use 'raw' disk_format and 'bare' container_format, which are the defaults for these options.")
	}
	if err := x.Glance.CheckUpload(x.Context(), x.Credential(), *img); err != nil {
		return policyFault(x, "add_image or upload_image", err)
	}

	// The image of an encrypted volume gets its own copy of the key, which Glance deletes with the image.
	key, err := x.Keys().ForCopy("image", v.ID).Copy(v.KeyID)
	if err != nil {
		return err
	}
	cmd.Image.Encrypted = key != ""
	if cmd.Image.Encrypted {
		img.Properties[imageKey] = key
		img.Properties[imageKeyPolicy] = "on_image_deletion"
	}

	// An image that has the ID already is refused too: it may belong to someone else.
	if _, err := x.Glance.CreateImage(x.Context(), x.Credential(), *img); err != nil {
		x.Keys().Release(v.ID, key)
		return glanceFault(x, err)
	}

	refused := x.Commit(v.ID, cmd)
	if refused != nil && web.Final(refused) {
		if err := x.Glance.DeleteImage(x.Context(), x.Credential(), img.ID); err != nil {
			x.Log.Warn("empty image left in Glance", "image", img.ID, "error", err)
		}
	}
	return refused
}

// imageAsked returns the image that the body describes, with the volume's image metadata.
func imageAsked(x *kit.Exchange, v *fsm.Volume, args web.Object) (img kit.Image, err error) {
	if _, err := x.Valid("action_upload", withUploadVisibility); err != nil {
		return img, err
	}

	img = kit.Image{
		ID: x.NewID("image"), Name: args.Text("image_name"), Properties: map[string]string{},
		DiskFormat: cmp.Or(args.Text("disk_format"), "raw"), ContainerFormat: cmp.Or(args.Text("container_format"), "bare"),
	}
	if img.ContainerFormat == "compressed" {
		return img, web.FieldFault("container_format", img.ContainerFormat, "Lockstep does not compress images. Use the container format bare.", "bare")
	}

	for _, p := range v.ImageMetadata {
		if passesToImage(p.Key) {
			img.Properties[p.Key] = p.Value
		}
	}

	if x.Version >= withUploadVisibility {
		img.Visibility = cmp.Or(args.Text("visibility"), "private")
	}
	img.Protected, err = args.Flag("protected", "false")
	if err != nil {
		return img, err
	}
	if img.Visibility == "public" {
		return img, x.Allowed("volume_extension:volume_actions:upload_public")
	}
	return img, nil
}

// passesToImage reports whether an entry of image metadata becomes a property of a new image.
// The others describe the old image, or are reserved.
func passesToImage(key string) bool {
	return !slices.Contains([]string{"image_id", "image_name", imageKey, imageKeyPolicy, verified}, key) &&
		!strings.HasPrefix(key, "os_glance") && !strings.HasPrefix(key, "img_signature")
}
