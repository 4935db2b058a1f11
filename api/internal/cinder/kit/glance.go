package kit

import (
	"context"
	"fmt"
)

// Glance is OpenStack's image service. Each call has a user's token, so Glance decides what that
// user may see and create. An answer with a status of 4xx is a [*GlanceRefusal].
type Glance interface {
	Image(ctx context.Context, token, id string) (Image, error)

	// ImagesNamed returns the images with a name. It may stop after two.
	ImagesNamed(ctx context.Context, token, name string) ([]Image, error)

	// CreateImage creates an image without data. It fails if the ID is taken. It must drop the
	// properties that are named like Glance's own fields, such as visibility: users choose them.
	CreateImage(ctx context.Context, token string, img Image) (Image, error)

	DeleteImage(ctx context.Context, token, id string) error

	// CheckDownload and CheckUpload ask whether the user may read the data of an image, or fill a new image
	// like the given one. Members move the data in their own name, so Glance would not check that later.
	CheckDownload(ctx context.Context, token, id string) error
	CheckUpload(ctx context.Context, token string, img Image) error
}

// Image is Glance's record of an image.
type Image struct {
	ID, Name, Status            string
	DiskFormat, ContainerFormat string
	Visibility                  string // empty leaves it to Glance
	Protected                   bool
	Checksum                    string // MD5
	HashAlgorithm, Hash         string
	Size, VirtualSize           int64             // bytes; zero if unknown
	MinDisk                     int64             // GiB
	MinRAM                      int64             // MiB
	Properties                  map[string]string // the fields that not every image has
}

// GlanceRefusal is an answer of Glance that blames the request.
type GlanceRefusal struct {
	Status  int // of HTTP
	Message string
}

// Error implements error.
func (r *GlanceRefusal) Error() string {
	return fmt.Sprintf("Glance answered %d: %s", r.Status, r.Message)
}
