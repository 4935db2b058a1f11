package instances

import (
	"context"
	"slices"
	"time"
)

// The root disk of a shelved server exists only as an image in Glance. The server survives a site loss
// if Glance has that image in a store at each site.

// ImageLister is a [Compute] that can tell in which stores Glance has its images.
type ImageLister interface {
	// ImageInventory lists the active images of all projects. It is empty if the stores of the sites are unknown.
	ImageInventory(ctx context.Context) (ImageInventory, error)
}

// ImageInventory is what Glance has said at one time.
type ImageInventory struct {
	Stores []string // one at each site, or a single one that survives the loss of either
	Images []StoredImage
}

// StoredImage is an image with data.
type StoredImage struct {
	ID, Name, Project string
	Stores            []string
	ShelvedServer     string // the server whose root disk it claims to be; any tenant can set that

	Copying, CopyFailed bool // by Glance's record of its last import
	UpdatedAt           time.Time
}

// MissingFrom returns those of the stores that lack the image.
func (i *StoredImage) MissingFrom(stores []string) []string {
	return slices.DeleteFunc(slices.Clone(stores), func(store string) bool { return slices.Contains(i.Stores, store) })
}

// Lacking returns the stores of the sites that lack an image. A Glance with a single store does not name it.
func (all *ImageInventory) Lacking(image *StoredImage) []string {
	if len(all.Stores) == 1 && len(image.Stores) == 0 {
		return nil
	}
	return image.MissingFrom(all.Stores)
}

// IsShelvedToImage reports whether a server may have no other root disk than an image in Glance.
func (s *Server) IsShelvedToImage() bool { return s.State == Offloaded && s.Image != "" }
