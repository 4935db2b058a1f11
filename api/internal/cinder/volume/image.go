package volume

import (
	"encoding/json"
	"errors"
	"maps"
	"net/http"
	"path"
	"slices"
	"strconv"

	"github.com/google/uuid"

	"github.com/lockstep-storage/lockstep/api/internal/cinder/kit"
	"github.com/lockstep-storage/lockstep/api/internal/web"
	"github.com/lockstep-storage/lockstep/fsm"
)

const (
	msgBadImage = "Invalid image identifier or unable to access requested image."
	msgNoGlance = "This node knows no image service: set openstack.glance in its configuration."
)

// findImage returns the image that the caller names by its ID, its URL or its name.
func findImage(x *kit.Exchange, ref string) (kit.Image, error) {
	unknown := web.FieldFault("imageRef", ref, msgBadImage)
	if ref == "" {
		return kit.Image{}, unknown
	}
	if x.Glance == nil {
		return kit.Image{}, web.FieldFault("imageRef", ref, msgBadImage+" "+msgNoGlance)
	}

	if id := path.Base(ref); uuid.Validate(id) == nil {
		if img, err := x.Glance.Image(x.Context(), x.Credential(), id); !hidden(err) {
			return img, glanceFault(x, err)
		}
	}

	switch found, err := x.Glance.ImagesNamed(x.Context(), x.Credential(), ref); {
	case err != nil:
		return kit.Image{}, glanceFault(x, err)
	case len(found) == 0:
		return kit.Image{}, unknown
	case len(found) > 1:
		return kit.Image{}, web.NewFault(http.StatusConflict, "Multiple matches found for '%s', use an ID to be more specific.", ref)
	default:
		return found[0], nil
	}
}

// hidden reports whether Glance has answered that the caller has no such image.
func hidden(err error) bool {
	r, ok := errors.AsType[*kit.GlanceRefusal](err)
	return ok && (r.Status == http.StatusNotFound || r.Status == http.StatusForbidden)
}

// glanceFault returns what the caller may learn about an error of Glance, or nil without one.
func glanceFault(x *kit.Exchange, err error) error {
	if err == nil {
		return nil
	}
	if r, ok := errors.AsType[*kit.GlanceRefusal](err); ok {
		return web.BadRequest("%s", web.Cut(r.Error()))
	}
	x.Log.Warn("image service unavailable", "request", x.ID, "error", err)
	return web.NewFault(http.StatusServiceUnavailable, "Glance does not answer, and the node's log says why. Repeat the request later.")
}

// policyFault is glanceFault for the check of one of Glance's policies.
func policyFault(x *kit.Exchange, policy string, err error) error {
	if r, ok := errors.AsType[*kit.GlanceRefusal](err); ok && r.Status == http.StatusForbidden {
		return web.NewFault(http.StatusForbidden,
			"Glance's policy doesn't allow %s to be performed. Ask an administrator for that right.", policy)
	}
	return glanceFault(x, err)
}

// bootSnapshot returns the ID of the snapshot behind an image that Nova has made of a server that
// boots from a volume. It returns "" for any other image.
func bootSnapshot(img *kit.Image) string {
	var devices []web.Object
	if json.Unmarshal([]byte(img.Properties["block_device_mapping"]), &devices) != nil {
		return ""
	}
	for _, d := range devices {
		if d.Text("source_type") == "snapshot" && string(d["boot_index"]) == "0" {
			return d.Text("snapshot_id")
		}
	}
	return ""
}

// checkImage refuses an image that cannot fill a volume of size GiB, as far as Glance's record
// shows. The member that copies the image checks its bytes.
func checkImage(img *kit.Image, size int64) error {
	const unacceptable = "Image %s is unacceptable: "
	switch {
	case img.Status != "active": //mutant:deactivated-image-is-copied
		return web.BadRequest("%sImage %s is not active.", kit.PrefixInvalid, img.ID)
	case img.Size <= 0:
		return web.BadRequest(unacceptable+"it has no data. If it stands for the snapshot of a volume, create a volume from it with microversion 3.46.", img.ID)
	case wholeGiB(img.Size) > size:
		return web.BadRequest("%sSize of specified image %dGB is larger than volume size %dGB.", kit.PrefixInvalid, wholeGiB(img.Size), size)
	case img.MinDisk > size:
		return web.BadRequest("%sVolume size %dGB cannot be smaller than the image minDisk size %dGB.", kit.PrefixInvalid, size, img.MinDisk)
	case wholeGiB(img.VirtualSize) > size:
		return web.BadRequest(unacceptable+"Image virtual size is %dGB and doesn't fit in a volume of size %dGB.", img.ID, wholeGiB(img.VirtualSize), size)
	}
	return nil
}

func wholeGiB(bytes int64) int64 { return (bytes-1)>>30 + 1 }

// factsOf returns what a member needs to copy and check an image.
func factsOf(img *kit.Image) fsm.Image {
	return fsm.Image{
		ID: img.ID, DiskFormat: img.DiskFormat, ContainerFormat: img.ContainerFormat, Size: img.Size, VirtualSize: img.VirtualSize,
		Checksum: img.Checksum, HashAlgorithm: img.HashAlgorithm, Hash: img.Hash, Encrypted: img.Properties[imageKey] != "",
	}
}

// metadataOf returns the image metadata of a volume that holds an image.
func metadataOf(img *kit.Image) (all []fsm.Property) {
	pairs := map[string]string{}
	maps.Copy(pairs, img.Properties)
	for key, value := range map[string]string{
		"image_id": img.ID, "image_name": img.Name, "checksum": img.Checksum, "container_format": img.ContainerFormat, "disk_format": img.DiskFormat,
		"min_disk": strconv.FormatInt(img.MinDisk, 10), "min_ram": strconv.FormatInt(img.MinRAM, 10), "size": strconv.FormatInt(img.Size, 10),
	} {
		if value != "" {
			pairs[key] = value
		}
	}
	for _, key := range slices.Sorted(maps.Keys(pairs)) {
		all = append(all, fsm.Property{Key: key, Value: pairs[key]})
	}
	return all
}
