package cover

import (
	"context"
	"fmt"
	"slices"

	"github.com/lockstep-storage/lockstep/api/client"
	"github.com/lockstep-storage/lockstep/api/instances"
	"github.com/lockstep-storage/lockstep/fsm/explain"
)

// maxNamedImages bounds the images in one warning.
const maxNamedImages = 20

// images is what Glance has said about the stores of its images.
type images struct {
	instances.ImageInventory

	err      error                              // why the inventory is empty
	byServer map[string][]instances.StoredImage // those of shelved servers
}

// listImages settles for the last answer of Glance once the time is up.
func listImages(ctx context.Context, nova instances.Compute) (found images) {
	found.ImageInventory, found.err = instances.ListImages(ctx, nova)
	if remembered, isKnown := instances.RememberedImages(nova); isKnown && found.err != nil && ctx.Err() != nil {
		found = images{ImageInventory: remembered}
	}
	found.byServer = map[string][]instances.StoredImage{}
	for _, image := range found.Images {
		found.byServer[image.ShelvedServer] = append(found.byServer[image.ShelvedServer], image)
	}
	return found
}

// shelvedCauses returns why the root disk of a shelved server may not survive a site loss. Each image that claims
// to be that disk must be safe, so that a tenant cannot make another's server look protected.
func (all *images) shelvedCauses(s *instances.Server, hasVolumes bool) []client.Cause {
	unchecked := unknownCause(client.CauseImageUnchecked, "the instance is shelved, and its image in Glance may not survive a site loss")
	own := all.byServer[s.ID]
	switch {
	case all.err != nil:
		unchecked.Detail = fmt.Sprintf("%.400v", all.err)
		return []client.Cause{unchecked}
	case len(all.Stores) == 0:
		unchecked.Detail = "openstack.image_stores does not name the stores of the sites"
		return []client.Cause{unchecked}
	case len(own) == 0 && hasVolumes: // it boots from one of them, although Nova shows an image
		return nil
	case len(own) == 0:
		unchecked.Detail = "Glance has no active image of it with the name that Nova has given"
		return []client.Cause{unchecked}
	}

	for _, image := range own {
		if missing := all.Lacking(&image); len(missing) > 0 {
			return []client.Cause{notCopied(&image, missing[0])}
		}
	}
	return nil
}

func notCopied(image *instances.StoredImage, store string) client.Cause {
	progress := "is not in store " + store + " yet"
	switch {
	case image.Copying:
		progress = "is being copied to store " + store
	case image.CopyFailed:
		progress = "has failed to reach store " + store
	}
	return client.Cause{
		Code:    client.CauseImageNotCopied,
		Verdict: client.Unprotected,
		Message: "the instance is shelved, and its image is not at every site",
		Detail:  "image " + image.ID + " " + progress,
	}
}

// imageWarnings names the other images that one site has and another lacks. Lockstep does not copy them.
func (c *Census) imageWarnings(f *forecast) (warnings []string) {
	all := &f.images
	if c.Query.Cluster != "" {
		return nil
	}
	if all.err != nil && f.missing.Code == "" {
		return []string{fmt.Sprintf("the stores of Glance's images were not checked: %.400v", all.err)}
	}

	for _, store := range all.Stores {
		var names []string
		for _, image := range all.Images {
			missing := all.Lacking(&image)
			isAtOtherSite := len(missing) < len(all.Stores) && slices.Contains(missing, store)
			owner := f.servers[image.ShelvedServer]
			hasOwnCause := owner != nil && owner.IsShelvedToImage()
			if isAtOtherSite && !hasOwnCause && c.counts(image.Project) {
				names = append(names, c.describeImage(&image))
			}
		}
		if len(names) > 0 {
			warnings = append(warnings, missingImagesWarning(store, names))
		}
	}
	return warnings
}

func (c *Census) describeImage(image *instances.StoredImage) string {
	if image.Name == "" || !c.Sees(image.Project) {
		return image.ID
	}
	return fmt.Sprintf("%s (%.40q)", image.ID, image.Name)
}

func missingImagesWarning(store string, names []string) string {
	list := explain.Names(names[:min(len(names), maxNamedImages)], len(names))
	return "Glance's store " + store + " lacks " + explain.Count(len(names), "image") + ", which the loss of the other site would take: " +
		list + "; to copy one, run `openstack image import ID --method copy-image --store " + store + "`"
}
