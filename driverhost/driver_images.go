package driverhost

import (
	"context"
)

// Image describes an image of the cloud's image service, as the log has recorded it. The image of
// an upload has only its id and its formats.
type Image struct {
	ID              string // UUID
	DiskFormat      string // such as "raw" or "qcow2"
	ContainerFormat string // such as "bare"
	Size            int64  // in bytes, as the service stores it
	HashAlgorithm   string // such as "sha512"; empty if the service has no hash
	Hash            string // in hexadecimal
	Checksum        string // MD5 in hexadecimal; may be empty

	Signature ImageSignature // for the agent's transfers from and to the image service; drivers do not get it
	Store     string         // likewise: the store of the service that gets an upload; empty: its default
}

// ImageSignature is the signature of an image, with the public key from its certificate.
type ImageSignature struct {
	Value     string // in base64; empty if the image is not signed
	Hash      string // such as SHA-256
	PublicKey string // in base64
}

// ImageCopier is a driver with the capability Images. It gets or fills a local file with the
// raw bytes of a disk, and must never guess another format from them: a user has chosen them.
// A copy may take hours. It calls [Allowed] as it goes, because a failover waits for its end.
type ImageCopier interface {
	// WriteImage gives a volume the bytes of the file at req.Path, and zeros after them. Unless
	// req.Replace is set, it creates the volume. If that exists, it may be what an interrupted
	// call has left, so the driver must not take it for complete.
	WriteImage(ctx context.Context, req ImageRequest) (VolumeUpdate, error)

	// ReadImage copies a volume into the empty file at req.Path. It may skip zeros, also those
	// at the end.
	ReadImage(ctx context.Context, req ImageRequest) error
}

// ImageCloner is a driver with the capability CloneImage.
type ImageCloner interface {
	// CloneImage is like WriteImage, but copies inside the storage from one of req.Locations. If
	// it can use none, it changes nothing and returns [errors.ErrUnsupported]. The agent then
	// downloads the image. It asks only for raw images, because it cannot inspect them here.
	CloneImage(ctx context.Context, req ImageRequest) (VolumeUpdate, error)
}

// ImageRequest are the parameters of a copy between an image and a volume.
type ImageRequest struct {
	Token     Token
	Volume    Volume
	Image     Image
	Replace   bool     // the volume exists: it keeps its snapshots, and none of its bytes
	Path      string   // absolute; the file is raw whatever the image's format, and not larger than the volume
	Locations []string // in place of Path for CloneImage: URLs, which may hold secrets
}

// ImageService moves images between the cloud's image service and local files. An error of
// [RetryAfter] says that the service is away. Any other error fails the operation. A transfer
// that makes no progress must end with an error.
type ImageService interface {
	// Locations returns the URLs at which the service stores an image, if it tells them.
	Locations(ctx context.Context, image Image) ([]string, error)

	// Download checks an image, and calls use with a raw file of at most size bytes. It then
	// removes the file, and returns the error of use.
	Download(ctx context.Context, image Image, size int64, use func(path string) error) error

	// Upload calls fill with an empty file, which then has size raw bytes, and makes them the data
	// of an image. It returns the error of fill. If the image has its data already, Upload
	// succeeds without fill.
	Upload(ctx context.Context, image Image, size int64, fill func(path string) error) error

	// Abandon deletes the image of an upload that has failed, unless it has its data.
	Abandon(ctx context.Context, image Image) error
}

// ImageStreamer is an [ImageService] that moves some images without a local file. Each call begins
// at the first byte.
type ImageStreamer interface {
	// Streams reports whether an image needs no file. Send takes no other.
	Streams(image Image) bool

	// Fetch gives a disk of size bytes the content of an image, and zeros after it. It may find
	// only at the end that those were the wrong bytes.
	Fetch(ctx context.Context, image Image, size int64, to Disk, progress Progress) error

	// Send makes size bytes of a disk the data of an image, unless that has its data already.
	Send(ctx context.Context, image Image, size int64, from Disk, progress Progress) error
}
